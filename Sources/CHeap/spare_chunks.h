// Small chunks that a thread has freed, kept for its next requests of their size.
//
// glibc keeps seven of a size for each thread, and has no call to ask for more. A loop that serves a round of clients frees some
// dozen of each and takes them again; all beyond the seventh go through its arena, with a lock, and are joined and split again.
//
// 1. A list holds at most 8 KiB or 32 chunks, so a thread at most 1.1 MiB; and only 64 threads at a time have lists.
// 2. What is in a list is free for the count of the heap, and taken for glibc. A thread gives it back when it ends.
#ifndef SYNOD_SPARE_CHUNKS_H
#define SYNOD_SPARE_CHUNKS_H

#include <pthread.h>
#include <stddef.h>

extern void __libc_free(void *memory);

enum { spare_step = 16, spare_list_count = 65, spare_list_bytes = 8 << 10, spare_list_chunks = 32, spare_thread_count = 64 };

/// By the size of their chunks, in steps. Each begins with the address of the next.
static _Thread_local struct spare_list {
  void *first;
  /// How many more bytes it takes.
  size_t room;
} spare_lists[spare_list_count];
static _Thread_local int spare_has_asked;
static int spare_threads;
static pthread_key_t spare_key;
static int spare_has_key;

static void spare_close(void *unused) {
  (void)unused;
  for (struct spare_list *list = spare_lists; list < spare_lists + spare_list_count; list++) {
    for (void *memory; (memory = list->first); __libc_free(memory)) list->first = *(void **)memory;
    list->room = 0;
  }
  __atomic_fetch_sub(&spare_threads, 1, __ATOMIC_RELAXED);
}

__attribute__((constructor)) static void spare_begin(void) { spare_has_key = !pthread_key_create(&spare_key, spare_close); }

/// Gives the thread its lists, if it may have some.
__attribute__((noinline)) static void spare_open(void) {
  if (!spare_has_key) return;
  spare_has_asked = 1;
  if (__atomic_fetch_add(&spare_threads, 1, __ATOMIC_RELAXED) >= spare_thread_count || pthread_setspecific(spare_key, spare_lists)) {
    __atomic_fetch_sub(&spare_threads, 1, __ATOMIC_RELAXED);
    return;
  }
  for (int i = 0; i < spare_list_count; i++) {
    size_t room = (size_t)i * spare_step * spare_list_chunks;
    spare_lists[i].room = room > spare_list_bytes ? room : spare_list_bytes;
  }
}

/// Memory for so many bytes; null where none is kept.
static inline void *spare_take(size_t size) {
  // A chunk is a word longer than what it holds, and two steps at least.
  if (size > (spare_list_count - 1) * spare_step - sizeof(size_t)) return NULL;
  size_t steps = (size + sizeof(size_t) + spare_step - 1) / spare_step;
  if (steps < 2) steps = 2;
  struct spare_list *list = &spare_lists[steps];
  void *memory = list->first;
  if (!memory) return NULL;
  list->first = *(void **)memory;
  list->room += steps * spare_step;
  return memory;
}

/// Keeps memory whose chunk has `size` bytes; 0 where it is to be freed.
static inline int spare_keep(void *memory, size_t size) {
  if (size >= spare_list_count * spare_step) return 0;
  struct spare_list *list = &spare_lists[size / spare_step];
  if (list->room < size) {
    if (!spare_has_asked) spare_open();
    return 0;
  }
  *(void **)memory = list->first;
  list->first = memory;
  list->room -= size;
  return 1;
}

#endif
