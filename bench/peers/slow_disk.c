// Loaded in front of the C library (LD_PRELOAD), it makes each durable write take DELAY microseconds longer, as on a disk
// behind a network. Programs that make their system calls by themselves, as etcd does, are not slowed.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

static long delayed(long result) {
  int error = errno;
  usleep(DELAY);
  errno = error;
  return result;
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
  int flags = fcntl(file, F_GETFL);
  long result = syscall(SYS_pwrite64, file, bytes, count, offset);
  return flags >= 0 && (flags & O_DSYNC) ? delayed(result) : result;
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) { return pwrite(file, bytes, count, offset); }

int fdatasync(int file) { return delayed(syscall(SYS_fdatasync, file)); }

int fsync(int file) { return delayed(syscall(SYS_fsync, file)); }
