// Without liburing: every program that embeds the library would need it, for one kind of request that never waits.
#define _GNU_SOURCE
#include "send_ring.h"

#if __has_include(<linux/io_uring.h>)
#include <linux/io_uring.h>
#endif

#ifdef IORING_SETUP_COOP_TASKRUN

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

struct synod_send_ring {
  int descriptor;
  struct io_uring_params layout;
  /// Both queues' counters, and the completions.
  char *queues;
  size_t queues_size;
  struct io_uring_sqe *requests;
  size_t requests_size;
};

static unsigned *word(const synod_send_ring *ring, unsigned offset) { return (unsigned *)(ring->queues + offset); }

static void *map(int descriptor, size_t size, off_t offset) {
  void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, offset);
  return memory == MAP_FAILED ? NULL : memory;
}

synod_send_ring *synod_send_ring_create(void) {
  synod_send_ring *ring = calloc(1, sizeof *ring);
  if (!ring) return NULL;
  struct io_uring_params *layout = &ring->layout;
  // A kernel that knows these also has one mapping for both queues, and ends a send with MSG_DONTWAIT at once.
  layout->flags = IORING_SETUP_SUBMIT_ALL | IORING_SETUP_COOP_TASKRUN;
  ring->descriptor = (int)syscall(SYS_io_uring_setup, synod_send_ring_capacity, layout);
  if (ring->descriptor >= 0) {
    size_t submitted = layout->sq_off.array + layout->sq_entries * sizeof(unsigned);
    size_t completed = layout->cq_off.cqes + layout->cq_entries * sizeof(struct io_uring_cqe);
    ring->queues_size = submitted > completed ? submitted : completed;
    ring->queues = map(ring->descriptor, ring->queues_size, IORING_OFF_SQ_RING);
    ring->requests_size = layout->sq_entries * sizeof(struct io_uring_sqe);
    ring->requests = map(ring->descriptor, ring->requests_size, IORING_OFF_SQES);
  }
  if (!ring->queues || !ring->requests) {
    synod_send_ring_destroy(ring);
    return NULL;
  }
  for (unsigned place = 0; place < layout->sq_entries; place++) word(ring, layout->sq_off.array)[place] = place;
  return ring;
}

void synod_send_ring_destroy(synod_send_ring *ring) {
  if (ring->queues) munmap(ring->queues, ring->queues_size);
  if (ring->requests) munmap(ring->requests, ring->requests_size);
  if (ring->descriptor >= 0) close(ring->descriptor);
  free(ring);
}

void synod_send_ring_send(synod_send_ring *ring, synod_ring_send *sends, unsigned count) {
  const struct io_uring_params *layout = &ring->layout;
  unsigned *tail = word(ring, layout->sq_off.tail), first = *tail;
  for (unsigned place = 0; place < count; place++) {
    sends[place].sent = 0;
    ring->requests[(first + place) & (layout->sq_entries - 1)] = (struct io_uring_sqe){
        .opcode = IORING_OP_SEND,
        .fd = sends[place].descriptor,
        .addr = (uintptr_t)sends[place].bytes,
        .len = sends[place].count,
        .msg_flags = MSG_NOSIGNAL | MSG_DONTWAIT,
        .user_data = place};
  }
  __atomic_store_n(tail, first + count, __ATOMIC_RELEASE);
  (void)syscall(SYS_io_uring_enter, ring->descriptor, count, count, IORING_ENTER_GETEVENTS, NULL, 0);
  // What the kernel has not taken, for lack of memory, is taken back. It reads the queue only within that call.
  unsigned end = __atomic_load_n(word(ring, layout->sq_off.head), __ATOMIC_ACQUIRE);
  __atomic_store_n(tail, end, __ATOMIC_RELEASE);

  const struct io_uring_cqe *completions = (const struct io_uring_cqe *)(ring->queues + layout->cq_off.cqes);
  unsigned *head = word(ring, layout->cq_off.head);
  for (unsigned left = end - first; left > 0; left--) {
    // The bytes are the kernel's until it has told of them, whatever signal comes between.
    while (__atomic_load_n(word(ring, layout->cq_off.tail), __ATOMIC_ACQUIRE) == *head) {
      (void)syscall(SYS_io_uring_enter, ring->descriptor, 0, left, IORING_ENTER_GETEVENTS, NULL, 0);
    }
    const struct io_uring_cqe *completion = &completions[*head & (layout->cq_entries - 1)];
    if (completion->res > 0) sends[completion->user_data].sent = (uint32_t)completion->res;
    __atomic_store_n(head, *head + 1, __ATOMIC_RELEASE);
  }
}

#else

synod_send_ring *synod_send_ring_create(void) { return NULL; }
void synod_send_ring_destroy(synod_send_ring *ring) {}
void synod_send_ring_send(synod_send_ring *ring, synod_ring_send *sends, unsigned count) {}

#endif
