// Sends to several sockets by one system call: an io_uring of which nothing is under way between two calls.
#ifndef SYNOD_SEND_RING_H
#define SYNOD_SEND_RING_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { synod_send_ring_capacity = 64 };

typedef struct synod_send_ring synod_send_ring;

typedef struct {
  const void *bytes;
  uint32_t count;
  int descriptor;
  /// Set by `synod_send_ring_send`: how many bytes the kernel took. 0 also where the socket is full or broken.
  uint32_t sent;
} synod_ring_send;

/// NULL where the kernel has no io_uring, is older than 5.19, or does not allow it.
synod_send_ring *synod_send_ring_create(void);
void synod_send_ring_destroy(synod_send_ring *ring);
/// Tries each of at most `synod_send_ring_capacity` sends once, without waiting for a socket. One thread at a time.
void synod_send_ring_send(synod_send_ring *ring, synod_ring_send *sends, unsigned count);

#ifdef __cplusplus
}
#endif
#endif
