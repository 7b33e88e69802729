// A client's connection to a server on this machine.
#ifndef SYNOD_BENCH_LOOPBACK_H
#define SYNOD_BENCH_LOOPBACK_H

#include "measure.h"
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

static inline int connect_loopback(int port) {
  int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (connect(fd, (struct sockaddr *)&address, sizeof address)) die("loopback", "cannot connect");
  return fd;
}

#endif
