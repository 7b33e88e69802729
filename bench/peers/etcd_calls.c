// etcd's API by gRPC, as clients that coordinate use it: etcd itself, and whoever serves the same.
//
//   etcd_calls lock PORT CLIENTS SECONDS       lock and unlock a name of one's own
//   etcd_calls queue PORT CLIENTS SECONDS      the same with one name for all
//   etcd_calls swap PORT CLIENTS SECONDS       write a key of one's own if it has the revision that one knows
//   etcd_calls event PORT CLIENTS SECONDS      put a key, until a watch on another connection has told of it
//   etcd_calls watch PORT WATCHES SECONDS      so many watches of one key, which one client writes: events told
//   etcd_calls grant PORT LEASES               grant so many leases, by 32 clients
//   etcd_calls keep PORT LEASES SECONDS        the same, and then a sign of life for each in turn, by 32 clients
//
// HTTP/2 as far as it takes: heads are written without compression, and those of answers are not read, only whether they end a call.
#define _GNU_SOURCE
#include "measure.h"
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>

enum { data_frame = 0, head_frame = 1, reset_frame = 3, settings_frame = 4, ping_frame = 6, goaway_frame = 7, window_frame = 8 };

struct line {
  int fd;
  uint32_t stream;
  // What came and was not taken yet.
  uint8_t *bytes;
  size_t start, end, capacity;
  // The messages of the open call.
  uint8_t *message;
  size_t size, room, unacknowledged;
  int is_over;
};

static int port;

static void write_all(struct line *l, const uint8_t *bytes, size_t count) {
  while (count) {
    ssize_t n = write(l->fd, bytes, count);
    if (n <= 0) die("etcd_calls", "cannot write");
    bytes += n;
    count -= n;
  }
}

static size_t frame(uint8_t *to, int kind, int flags, uint32_t stream, size_t size) {
  uint8_t head[9] = {size >> 16, size >> 8, size, kind, flags, stream >> 24, stream >> 16, stream >> 8, stream};
  memcpy(to, head, 9);
  return 9;
}

static size_t text(uint8_t *to, const char *value) {
  size_t size = strlen(value);
  to[0] = size;
  memcpy(to + 1, value, size);
  return size + 1;
}

static void connect_line(struct line *l) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  int on = 1;
  memset(l, 0, sizeof *l);
  l->fd = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(l->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (connect(l->fd, (struct sockaddr *)&address, sizeof address)) die("etcd_calls", "cannot connect");
  l->stream = -1;
  uint8_t hello[64];
  memcpy(hello, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 24);
  size_t at = 24;
  // Wide windows: INITIAL_WINDOW_SIZE, and that of the connection.
  at += frame(hello + at, settings_frame, 0, 0, 6);
  memcpy(hello + at, "\0\4\x3f\xff\xff\xff", 6);
  at += 6;
  at += frame(hello + at, window_frame, 0, 0, 4);
  memcpy(hello + at, "\x7f\xff\0\0", 4);
  write_all(l, hello, at + 4);
}

static void begin_call(struct line *l, const char *method) {
  uint8_t head[512];
  // POST and http by their numbers, then names by number or in full.
  size_t at = 9;
  head[at++] = 0x83;
  head[at++] = 0x86;
  head[at++] = 0x04;
  at += text(head + at, method);
  head[at++] = 0x01;
  at += text(head + at, "127.0.0.1");
  head[at++] = 0x0f;
  head[at++] = 0x10;
  at += text(head + at, "application/grpc");
  head[at++] = 0x00;
  at += text(head + at, "te");
  at += text(head + at, "trailers");
  l->stream += 2;
  l->size = l->is_over = 0;
  frame(head, head_frame, 4, l->stream, at - 9);
  write_all(l, head, at);
}

static void say(struct line *l, const uint8_t *message, size_t size, int is_last) {
  uint8_t all[1024];
  frame(all, data_frame, is_last, l->stream, size + 5);
  uint8_t prefix[5] = {0, 0, 0, size >> 8, size};
  memcpy(all + 9, prefix, 5);
  memcpy(all + 14, message, size);
  write_all(l, all, size + 14);
}

/// Takes one frame in.
static void read_frame(struct line *l) {
  while (1) {
    size_t have = l->end - l->start;
    uint8_t *at = l->bytes + l->start;
    size_t size = have >= 9 ? (size_t)at[0] << 16 | at[1] << 8 | at[2] : 0;
    if (have >= 9 && have >= size + 9) {
      l->start += size + 9;
      uint32_t stream = (uint32_t)at[5] << 24 | at[6] << 16 | at[7] << 8 | at[8];
      int flags = at[4];
      if (at[3] == goaway_frame) die("etcd_calls", "the server ends the connection");
      if ((at[3] == settings_frame || at[3] == ping_frame) && !(flags & 1)) {
        uint8_t answer[17];
        size_t length = at[3] == ping_frame ? 8 : 0;
        frame(answer, at[3], 1, 0, length);
        memcpy(answer + 9, at + 9, length);
        write_all(l, answer, 9 + length);
      }
      if (at[3] == data_frame && (l->unacknowledged += size) > 1 << 20) {
        uint8_t more[26];
        for (int i = 0; i < 2; i++) {
          frame(more + 13 * i, window_frame, 0, i ? stream : 0, 4);
          for (int b = 0; b < 4; b++) more[13 * i + 9 + b] = l->unacknowledged >> (24 - 8 * b);
        }
        write_all(l, more, 26);
        l->unacknowledged = 0;
      }
      if (stream != l->stream) return;
      if (at[3] == data_frame) {
        if (l->size + size > l->room) l->message = realloc(l->message, l->room = 2 * (l->size + size));
        memcpy(l->message + l->size, at + 9, size);
        l->size += size;
      }
      if (at[3] == reset_frame || ((at[3] == data_frame || at[3] == head_frame) && flags & 1)) l->is_over = 1;
      return;
    }
    if (l->start) memmove(l->bytes, at, have);
    l->start = 0;
    l->end = have;
    if (l->capacity - have < 1 << 16) l->bytes = realloc(l->bytes, l->capacity = 2 * l->capacity + (1 << 17));
    ssize_t n = read(l->fd, l->bytes + have, l->capacity - have);
    if (n <= 0) die("etcd_calls", "the server closed the connection");
    l->end += n;
  }
}

/// Waits for a message of the open call; returns its size, and takes it with `drop`.
static size_t hear(struct line *l) {
  while (1) {
    if (l->size >= 5) {
      size_t size = (size_t)l->message[1] << 24 | l->message[2] << 16 | l->message[3] << 8 | l->message[4];
      if (l->size >= size + 5) return size;
    }
    if (l->is_over) die("etcd_calls", "a call was refused");
    read_frame(l);
  }
}

static void drop(struct line *l, size_t size) {
  l->size -= size + 5;
  memmove(l->message, l->message + size + 5, l->size);
}

/// A call of one message and one answer, which stays in `message` until the next.
static size_t ask(struct line *l, const char *method, const uint8_t *message, size_t size) {
  begin_call(l, method);
  say(l, message, size, 1);
  size = hear(l);
  while (!l->is_over) read_frame(l);
  return size;
}

// Protobuf.

static size_t number(uint8_t *to, uint64_t value) {
  size_t count = 0;
  for (; value >= 0x80; value >>= 7) to[count++] = value | 0x80;
  to[count] = value;
  return count + 1;
}

static size_t put_number(uint8_t *to, int field, uint64_t value) {
  to[0] = field << 3;
  return 1 + number(to + 1, value);
}

static size_t put_bytes(uint8_t *to, int field, const void *bytes, size_t size) {
  to[0] = field << 3 | 2;
  size_t count = 1 + number(to + 1, size);
  memcpy(to + count, bytes, size);
  return count + size;
}

static uint64_t take_number(const uint8_t **at) {
  uint64_t value = 0;
  for (int shift = 0;; shift += 7) {
    value |= (uint64_t)(**at & 0x7f) << shift;
    if (*(*at)++ < 0x80) return value;
  }
}

/// How often a field is in a message; its last number or length, and where it begins.
static int find(const uint8_t *message, size_t size, int field, uint64_t *value, const uint8_t **bytes) {
  const uint8_t *at = message, *end = message + size;
  int count = 0;
  while (at < end) {
    uint64_t tag = take_number(&at), found = take_number(&at);
    if ((int)(tag >> 3) == field) {
      count++;
      if (value) *value = found;
      if (bytes) *bytes = at;
    }
    if ((tag & 7) == 2) at += found;
  }
  return count;
}

static uint64_t grant(struct line *l) {
  uint8_t message[32];
  size_t size = ask(l, "/etcdserverpb.Lease/LeaseGrant", message, put_number(message, 1, 600));
  uint64_t id = 0;
  if (!find(l->message + 5, size, 2, &id, NULL)) die("grant", "no lease");
  return id;
}

static void put(struct line *l, const char *key, const char *value) {
  uint8_t message[256];
  size_t size = put_bytes(message, 1, key, strlen(key));
  size += put_bytes(message + size, 2, value, strlen(value));
  ask(l, "/etcdserverpb.KV/Put", message, size);
}

static void say_watch(struct line *l, const char *key) {
  uint8_t wish[128], message[160];
  say(l, message, put_bytes(message, 1, wish, put_bytes(wish, 1, key, strlen(key))), 0);
  drop(l, hear(l));
}

// What is measured.

struct participant {
  struct line line, watch;
  char name[32];
  uint64_t lease, *leases, revision;
};

static struct participant *participate(struct client *c) {
  struct participant *p = calloc(1, sizeof *p);
  connect_line(&p->line);
  snprintf(p->name, sizeof p->name, "bench/%d", c->index);
  return p;
}

static void *open_locker(struct client *c) {
  struct participant *p = participate(c);
  p->lease = grant(&p->line);
  return p;
}

static void *open_queuer(struct client *c) {
  struct participant *p = open_locker(c);
  strcpy(p->name, "bench/all");
  return p;
}

static void lock(struct client *c) {
  struct participant *p = c->state;
  uint8_t message[256];
  size_t size = put_bytes(message, 1, p->name, strlen(p->name));
  size = ask(&p->line, "/v3lockpb.Lock/Lock", message, size + put_number(message + size, 2, p->lease));
  const uint8_t *key;
  uint64_t length;
  if (!find(p->line.message + 5, size, 2, &length, &key)) die("lock", "no key");
  ask(&p->line, "/v3lockpb.Lock/Unlock", message, put_bytes(message, 1, key, length));
}

/// Of the header of the last answer.
static uint64_t revision(struct line *l) {
  const uint8_t *header;
  uint64_t length, found = 0;
  if (find(l->message + 5, hear(l), 1, &length, &header)) find(header, length, 3, &found, NULL);
  return found;
}

static void *open_swapper(struct client *c) {
  struct participant *p = participate(c);
  put(&p->line, p->name, "value");
  p->revision = revision(&p->line);
  return p;
}

static void swap(struct client *c) {
  struct participant *p = c->state;
  uint8_t part[128], operation[128], message[256];
  size_t size = put_number(part, 2, 2);
  size += put_bytes(part + size, 3, p->name, strlen(p->name));
  size += put_number(part + size, 6, p->revision);
  size_t all = put_bytes(message, 1, part, size);
  size = put_bytes(part, 1, p->name, strlen(p->name));
  size += put_bytes(part + size, 2, "value", 5);
  all += put_bytes(message + all, 2, operation, put_bytes(operation, 2, part, size));
  size = ask(&p->line, "/etcdserverpb.KV/Txn", message, all);
  if (!find(p->line.message + 5, size, 2, NULL, NULL)) die("swap", "the comparison has failed");
  p->revision = revision(&p->line);
}

static void *open_listener(struct client *c) {
  struct participant *p = participate(c);
  connect_line(&p->watch);
  begin_call(&p->watch, "/etcdserverpb.Watch/Watch");
  say_watch(&p->watch, p->name);
  return p;
}

static void tell(struct client *c) {
  struct participant *p = c->state;
  put(&p->line, p->name, "value");
  drop(&p->watch, hear(&p->watch));
}

// Many watches.

enum { greatest_line_count = 10 };
static atomic_ullong events;

static void *count_events(void *argument) {
  struct line *l = argument;
  for (size_t size; (size = hear(l)); drop(l, size)) atomic_fetch_add(&events, find(l->message + 5, size, 11, NULL, NULL));
  return NULL;
}

static void watch(int count, double seconds) {
  struct line lines[greatest_line_count], writer;
  int used = count < greatest_line_count ? count : greatest_line_count;
  uint64_t begun = now_ns();
  for (int i = 0; i < used; i++) {
    connect_line(&lines[i]);
    begin_call(&lines[i], "/etcdserverpb.Watch/Watch");
  }
  for (int i = 0; i < count; i++) say_watch(&lines[i % used], "bench/watched");
  double setup = (now_ns() - begun) / 1e9;
  for (int i = 0; i < used; i++) {
    pthread_t thread;
    pthread_create(&thread, NULL, count_events, &lines[i]);
  }
  connect_line(&writer);
  uint64_t start = now_ns(), end = start + (uint64_t)(seconds * 1e9), puts = 0;
  double cpu = cpu_us();
  for (; now_ns() < end; puts++) put(&writer, "bench/watched", "value");
  // Until all have heard everything.
  uint64_t wanted = puts * count, limit = now_ns() + 60000000000u;
  while (atomic_load(&events) < wanted && now_ns() < limit) usleep(200);
  double took = (now_ns() - start) / 1e9;
  if (atomic_load(&events) != wanted) die("watch", "events are missing");
  printf(
    "{\"operations\": %llu, \"per_second\": %.1f, \"puts_per_second\": %.1f, \"cpu_us\": %.2f, \"setup_seconds\": %.3f}\n",
    (unsigned long long)wanted, wanted / took, puts / took, (cpu_us() - cpu) / (wanted ? wanted : 1), setup);
}

// Many leases.

enum { keeper_count = 32 };
static int lease_count;

static void *open_keeper(struct client *c) {
  struct participant *p = participate(c);
  int own = lease_count / keeper_count + (c->index < lease_count % keeper_count);
  uint64_t *leases = calloc(own + 1, sizeof *leases);
  for (int i = 0; i < own; i++) leases[i] = grant(&p->line);
  p->leases = leases;
  begin_call(&p->line, "/etcdserverpb.Lease/LeaseKeepAlive");
  return p;
}

static void keep(struct client *c) {
  struct participant *p = c->state;
  uint64_t left = 0;
  uint8_t message[16];
  say(&p->line, message, put_number(message, 1, p->leases[c->count % (lease_count / keeper_count)]), 0);
  size_t size = hear(&p->line);
  if (!find(p->line.message + 5, size, 3, &left, NULL)) die("keep", "a lease has ended");
  drop(&p->line, size);
}

static void *grant_all(void *argument) { return open_keeper(argument); }

static struct client *granted;
static void *take_keeper(struct client *c) { return granted[c->index].state; }

int main(int count, char **arguments) {
  if (count < 4) die("etcd_calls", "lock|queue|swap|event|watch|grant|keep PORT COUNT [SECONDS]");
  const char *what = arguments[1];
  int amount = atoi(arguments[3]);
  double seconds = count > 4 ? atof(arguments[4]) : 1;
  port = atoi(arguments[2]);
  if (!strcmp(what, "lock")) run_clients(amount, seconds, open_locker, lock);
  else if (!strcmp(what, "queue")) run_clients(amount, seconds, open_queuer, lock);
  else if (!strcmp(what, "swap")) run_clients(amount, seconds, open_swapper, swap);
  else if (!strcmp(what, "event")) run_clients(amount, seconds, open_listener, tell);
  else if (!strcmp(what, "watch")) watch(amount, seconds);
  else {
    lease_count = amount < keeper_count ? keeper_count : amount;
    struct client keepers[keeper_count] = {0};
    pthread_t threads[keeper_count];
    uint64_t start = now_ns();
    for (int i = 0; i < keeper_count; i++) {
      keepers[i].index = i;
      pthread_create(&threads[i], NULL, grant_all, &keepers[i]);
    }
    for (int i = 0; i < keeper_count; i++) pthread_join(threads[i], &keepers[i].state);
    double took = (now_ns() - start) / 1e9;
    if (!strcmp(what, "grant")) {
      printf("{\"operations\": %d, \"seconds\": %.3f, \"per_second\": %.1f}\n", lease_count, took, lease_count / took);
      return 0;
    }
    granted = keepers;
    run_clients(keeper_count, seconds, take_keeper, keep);
  }
  return 0;
}
