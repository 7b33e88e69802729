// malloc and its kin, which count what they give (heap.h of CSynod) and leave the work to the C library's.
//
// In the program `synod` alone: a library does not replace its host's allocator. Everything but mappings (LargeMemory) is seen here, whoever asks:
// arenas, arrays, strings, syntax trees, buffers of connections, caches. It costs two or three instructions on the
// thread's own memory for each call, and an atomic addition for every 64 KiB.
//
// The size is that of the chunk as glibc lays it out: the word before the memory, without its three flag bits.
// malloc_usable_size would also read the next chunk, which is a cache miss for what is otherwise untouched.
#include "heap_counting.h"

#include "heap.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdlib.h>
#include <unistd.h>

#if defined(__GLIBC__) && !__has_feature(address_sanitizer) && !__has_feature(thread_sanitizer)

#include "spare_chunks.h"

extern void *__libc_malloc(size_t size);
extern void *__libc_calloc(size_t count, size_t size);
extern void *__libc_realloc(void *old, size_t size);
extern void *__libc_memalign(size_t alignment, size_t size);

static inline int64_t size_of(const void *memory) {
  return memory ? (int64_t)(((const size_t *)memory)[-1] & ~(size_t)7) : 0;
}

static inline void *counted(void *memory) {
  if (memory) synod_heap_count(size_of(memory));
  return memory;
}

void *malloc(size_t size) {
  void *memory = spare_take(size);
  return counted(memory ? memory : __libc_malloc(size));
}

void *calloc(size_t number, size_t size) { return counted(__libc_calloc(number, size)); }

void free(void *memory) {
  if (!memory) return;
  int64_t size = size_of(memory);
  synod_heap_count(-size);
  if (!spare_keep(memory, (size_t)size)) __libc_free(memory);
}

void *realloc(void *old, size_t size) {
  int64_t before = size_of(old);
  void *memory = __libc_realloc(old, size);
  // Without memory the old one stays, unless nothing was asked for.
  if (memory || size == 0) synod_heap_count(size_of(memory) - before);
  return memory;
}

void *memalign(size_t alignment, size_t size) { return counted(__libc_memalign(alignment, size)); }

void *aligned_alloc(size_t alignment, size_t size) { return counted(__libc_memalign(alignment, size)); }

int posix_memalign(void **result, size_t alignment, size_t size) {
  if (alignment % sizeof(void *) != 0 || (alignment & (alignment - 1)) != 0 || alignment == 0) return EINVAL;
  void *memory = counted(__libc_memalign(alignment, size));
  if (!memory) return ENOMEM;
  *result = memory;
  return 0;
}

int synod_heap_is_counted(void) { return 1; }

extern int malloc_trim(size_t pad);
void synod_heap_trim(void) { (void)malloc_trim(0); }

#else

int synod_heap_is_counted(void) { return 0; }
void synod_heap_trim(void) {}

#endif

int64_t synod_resident_bytes(void) {
  int descriptor = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return 0;
  char text[128];
  ssize_t count = read(descriptor, text, sizeof text - 1);
  close(descriptor);
  if (count <= 0) return 0;
  text[count] = 0;
  // Pages: all, then those in memory.
  char *second;
  (void)strtoll(text, &second, 10);
  return strtoll(second, NULL, 10) * sysconf(_SC_PAGESIZE);
}
