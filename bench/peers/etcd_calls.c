// etcd's API by gRPC, as clients that coordinate use it: etcd itself, and whoever serves the same.
//
//   etcd_calls lock PORT CLIENTS SECONDS       lock and unlock a name of one's own
//   etcd_calls queue PORT CLIENTS SECONDS      the same with one name for all
//   etcd_calls swap PORT CLIENTS SECONDS       write a key of one's own if it has the revision that one knows
//   etcd_calls event PORT CLIENTS SECONDS      put a key, until a watch on another connection has told of it
//   etcd_calls previous PORT CLIENTS SECONDS   the same as Kubernetes does it: swap or else read, and a watch of a prefix with prev_kv
//   etcd_calls get PORT CLIENTS SECONDS        read one of 1,000 keys with values of 256 bytes, which are put before the time runs
//   etcd_calls list PORT CLIENTS SECONDS       read 100 of them by their prefix
//   etcd_calls page PORT CLIENTS SECONDS       read the first 10 of them, and the count of all
//   etcd_calls cycle PORT CLIENTS SECONDS      put a new key and delete it
//   etcd_calls batch PORT CLIENTS SECONDS      put 8 keys of one's own in one transaction
//   etcd_calls guard PORT CLIENTS SECONDS      put a key if another has the revision that one knows
//   etcd_calls mutex PORT CLIENTS SECONDS      lock as clients in Go do, but without a lease: create a key, read the oldest beside it; delete
//   etcd_calls late PORT CLIENTS SECONDS       try to create a key that is there, the same for all, and read it instead
//   etcd_calls missing PORT CLIENTS SECONDS    delete a key that is not there
//   etcd_calls race PORT CLIENTS SECONDS       swap one key for all or else read it, until the swap succeeds
//   etcd_calls pair PORT CLIENTS SECONDS       write two keys of one's own if both have the revision that one knows
//   etcd_calls watch PORT WATCHES SECONDS      so many watches of one key, which one client writes: events told
//   etcd_calls grant PORT LEASES               grant so many leases, by 32 clients
//   etcd_calls keep PORT LEASES SECONDS        the same, and then a sign of life for each in turn, by 32 clients
//
// HTTP/2 as far as it takes: heads are written without compression, and those of answers are not read, only whether they end a call.
#define _GNU_SOURCE
#include "loopback.h"
#include "measure.h"
#include <stdatomic.h>
#include <unistd.h>

enum { data_frame = 0, head_frame = 1, reset_frame = 3, settings_frame = 4, ping_frame = 6, goaway_frame = 7, window_frame = 8 };
enum { greatest_frame_size = 1 << 14, greatest_message_size = 1 << 15 };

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
  memset(l, 0, sizeof *l);
  l->fd = connect_loopback(port);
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
  uint8_t all[14 + greatest_message_size];
  uint8_t prefix[5] = {0, 0, 0, size >> 8, size};
  memcpy(all + 9, prefix, 5);
  memcpy(all + 14, message, size);
  // The head of a further frame takes the place of bytes that are sent.
  for (size_t at = 0, left = size + 5, part; left; at += part, left -= part) {
    part = left < greatest_frame_size ? left : greatest_frame_size;
    write_all(l, all + at, frame(all + at, data_frame, is_last && part == left, l->stream, part) + part);
  }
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

static size_t put_text(uint8_t *to, int field, const char *value) { return put_bytes(to, field, value, strlen(value)); }

/// A key and the end of a range, for all that begin so.
static size_t put_prefix(uint8_t *to, const char *prefix) {
  size_t size = put_text(to, 1, prefix);
  size += put_text(to + size, 2, prefix);
  to[size - 1]++;
  return size;
}

static size_t put_pair(uint8_t *to, const char *key, const char *value) {
  size_t size = put_text(to, 1, key);
  return size + put_text(to + size, 2, value);
}

/// A put among what a Txn does on success.
static size_t put_success(uint8_t *to, const char *key, const char *value) {
  uint8_t pair[384], operation[400];
  return put_bytes(to, 2, operation, put_bytes(operation, 2, pair, put_pair(pair, key, value)));
}

static void put(struct line *l, const char *key, const char *value) {
  uint8_t message[256];
  ask(l, "/etcdserverpb.KV/Put", message, put_pair(message, key, value));
}

/// A Txn that has to succeed, with so many operations.
static void transact(struct line *l, const uint8_t *message, size_t size, int count) {
  size = ask(l, "/etcdserverpb.KV/Txn", message, size);
  if (!find(l->message + 5, size, 2, NULL, NULL)) die("txn", "the comparison has failed");
  if (find(l->message + 5, size, 3, NULL, NULL) != count) die("txn", "a wrong number of answers");
}

/// One Txn that puts keys which a format makes of the numbers from `first` on.
static void put_many(struct line *l, const char *format, int first, int count, const char *value) {
  uint8_t message[greatest_message_size];
  size_t size = 0;
  for (int i = first; i < first + count; i++) {
    char key[32];
    snprintf(key, sizeof key, format, i);
    size += put_success(message + size, key, value);
  }
  transact(l, message, size, count);
}

/// A Range that has to give `count` keys of `total`.
static void range(struct line *l, const uint8_t *message, size_t size, int count, uint64_t total) {
  uint64_t found = 0;
  size = ask(l, "/etcdserverpb.KV/Range", message, size);
  if (find(l->message + 5, size, 2, NULL, NULL) != count) die("range", "a wrong number of keys");
  if (!find(l->message + 5, size, 4, &found, NULL) || found != total) die("range", "a wrong count");
}

static void connect_watch(struct line *l) {
  connect_line(l);
  begin_call(l, "/etcdserverpb.Watch/Watch");
}

static void say_wish(struct line *l, const uint8_t *wish, size_t size) {
  uint8_t message[160];
  say(l, message, put_bytes(message, 1, wish, size), 0);
  size = hear(l);
  if (find(l->message + 5, size, 4, NULL, NULL)) die("watch", "it was canceled");
  drop(l, size);
}

static void say_watch(struct line *l, const char *key) {
  uint8_t wish[128];
  say_wish(l, wish, put_text(wish, 1, key));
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
  size_t size = put_text(message, 1, p->name);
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

static struct participant *create_key(struct participant *p) {
  put(&p->line, p->name, "value");
  p->revision = revision(&p->line);
  return p;
}

static void *open_swapper(struct client *c) { return create_key(participate(c)); }

/// The comparison that a key was last written at a revision; 0: it is not there.
static size_t put_comparison(uint8_t *to, const char *key, uint64_t revision) {
  uint8_t part[128];
  size_t size = put_number(part, 2, 2);
  size += put_text(part + size, 3, key);
  return put_bytes(to, 1, part, size + put_number(part + size, 6, revision));
}

static size_t put_swap(uint8_t *to, const char *key, uint64_t revision, int reads_on_failure) {
  uint8_t part[128], operation[128];
  size_t size = put_comparison(to, key, revision);
  size += put_success(to + size, key, "value");
  if (reads_on_failure) size += put_bytes(to + size, 3, operation, put_bytes(operation, 1, part, put_text(part, 1, key)));
  return size;
}

static void swap_key(struct participant *p, int reads_on_failure) {
  uint8_t message[256];
  transact(&p->line, message, put_swap(message, p->name, p->revision, reads_on_failure), 1);
  p->revision = revision(&p->line);
}

/// Whether it has succeeded; either way the key's revision is known afterwards.
static int try_swap(struct participant *p, uint64_t expected) {
  uint8_t message[256];
  uint64_t size = ask(&p->line, "/etcdserverpb.KV/Txn", message, put_swap(message, p->name, expected, 1));
  const uint8_t *at = p->line.message + 5;
  p->revision = revision(&p->line);
  if (find(at, size, 2, NULL, NULL)) return 1;
  // responses, response_range, kvs, mod_revision
  if (!find(at, size, 3, &size, &at) || !find(at, size, 1, &size, &at) || !find(at, size, 2, &size, &at)
      || !find(at, size, 3, &p->revision, NULL) || p->revision == expected) die("swap", "it has failed without a reason");
  return 0;
}

static void *open_racer(struct client *c) {
  struct participant *p = participate(c);
  strcpy(p->name, "bench/raced");
  return create_key(p);
}

static void late(struct client *c) {
  if (try_swap(c->state, 0)) die("late", "the key was created twice");
}

static void race(struct client *c) {
  for (struct participant *p = c->state; !try_swap(p, p->revision);) continue;
}

static void pair(struct client *c) {
  struct participant *p = c->state;
  uint8_t message[384];
  size_t size = 0;
  for (int i = 0; i < 2; i++) {
    char key[64];
    snprintf(key, sizeof key, "%s-%d", p->name, i);
    size += p->revision ? put_swap(message + size, key, p->revision, 0) : put_success(message + size, key, "value");
  }
  transact(&p->line, message, size, 2);
  p->revision = revision(&p->line);
}

static void *open_participant(struct client *c) { return participate(c); }

static void swap(struct client *c) { swap_key(c->state, 0); }

static void guard(struct client *c) {
  struct participant *p = c->state;
  char key[64];
  uint8_t message[256];
  snprintf(key, sizeof key, "%s-guarded", p->name);
  size_t size = put_comparison(message, p->name, p->revision);
  transact(&p->line, message, size + put_success(message + size, key, "value"), 1);
}

static void *open_listener(struct client *c) {
  struct participant *p = participate(c);
  connect_watch(&p->watch);
  say_watch(&p->watch, p->name);
  return p;
}

static void tell(struct client *c) {
  struct participant *p = c->state;
  put(&p->line, p->name, "value");
  drop(&p->watch, hear(&p->watch));
}

static void *open_controller(struct client *c) {
  struct participant *p = participate(c);
  uint8_t wish[128];
  // Not below the name itself, where a key would hold the lock of that name.
  size_t size = put_prefix(wish, strcat(p->name, "-objects/"));
  strcat(p->name, "key");
  create_key(p);
  connect_watch(&p->watch);
  say_wish(&p->watch, wish, size + put_number(wish + size, 6, 1));
  return p;
}

static void tell_previous(struct client *c) {
  struct participant *p = c->state;
  swap_key(p, 1);
  size_t size = hear(&p->watch);
  const uint8_t *event;
  uint64_t length;
  if (find(p->watch.message + 5, size, 11, &length, &event) != 1) die("previous", "a wrong number of events");
  if (!find(event, length, 3, NULL, NULL)) die("previous", "no prev_kv");
  drop(&p->watch, size);
}

// Plain writes and reads: all that a client has is its line.

static void *open_line(struct client *c) { return &participate(c)->line; }

static void delete(struct line *l, const char *key, uint64_t count) {
  uint8_t message[128];
  uint64_t deleted = 0;
  size_t size = ask(l, "/etcdserverpb.KV/DeleteRange", message, put_text(message, 1, key));
  find(l->message + 5, size, 2, &deleted, NULL);
  if (deleted != count) die("delete", "a wrong number of keys was deleted");
}

static void missing(struct client *c) { delete(c->state, "bench/missing", 0); }

static void cycle(struct client *c) {
  char key[64];
  snprintf(key, sizeof key, "bench/cycle/%d/%llu", c->index, (unsigned long long)now_ns());
  put(c->state, key, "value");
  delete(c->state, key, 1);
}

static void mutex(struct client *c) {
  char key[64];
  uint8_t oldest[128], operation[160], message[384];
  snprintf(key, sizeof key, "bench/mutex/%d/", c->index);
  size_t size = put_prefix(oldest, key);
  size += put_number(oldest + size, 3, 1);
  size += put_number(oldest + size, 5, 1);
  size += put_number(oldest + size, 6, 2);
  size_t all = put_comparison(message, strcat(key, "own"), 0);
  all += put_success(message + all, key, "");
  all += put_bytes(message + all, 2, operation, put_bytes(operation, 1, oldest, size));
  transact(c->state, message, all, 2);
  delete(c->state, key, 1);
}

enum { batch_size = 8, key_count = 1000, list_size = 100, page_size = 10, value_size = 256 };

static void batch(struct client *c) { put_many(c->state, "bench/batch/%d", c->index * batch_size, batch_size, "value"); }

// A key has three digits, so the first is the prefix of a list.
#define READ_PREFIX "bench/read/"
#define READ_KEY READ_PREFIX "%03d"

static void *open_reader(struct client *c) {
  struct line *l = open_line(c);
  if (c->index) return l;
  char value[value_size + 1] = {0};
  memset(value, 'v', value_size);
  for (int i = 0; i < key_count; i += list_size) put_many(l, READ_KEY, i, list_size, value);
  return l;
}

static void get(struct client *c) {
  char key[32];
  uint8_t message[64];
  snprintf(key, sizeof key, READ_KEY, (int)(next_random(&c->seed) % key_count));
  range(c->state, message, put_text(message, 1, key), 1, 1);
}

static void list(struct client *c) {
  char prefix[32];
  uint8_t message[128];
  snprintf(prefix, sizeof prefix, READ_PREFIX "%d", (int)(next_random(&c->seed) % (key_count / list_size)));
  range(c->state, message, put_prefix(message, prefix), list_size, list_size);
}

static void page(struct client *c) {
  uint8_t message[64];
  size_t size = put_prefix(message, READ_PREFIX);
  range(c->state, message, size + put_number(message + size, 3, page_size), page_size, key_count);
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
  for (int i = 0; i < used; i++) connect_watch(&lines[i]);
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
  if (count < 4) die("etcd_calls", "KIND PORT COUNT [SECONDS]; the kinds are at the top of etcd_calls.c");
  const char *what = arguments[1];
  int amount = atoi(arguments[3]);
  double seconds = count > 4 ? atof(arguments[4]) : 1;
  port = atoi(arguments[2]);
  if (!strcmp(what, "lock")) run_clients(amount, seconds, open_locker, lock);
  else if (!strcmp(what, "queue")) run_clients(amount, seconds, open_queuer, lock);
  else if (!strcmp(what, "swap")) run_clients(amount, seconds, open_swapper, swap);
  else if (!strcmp(what, "event")) run_clients(amount, seconds, open_listener, tell);
  else if (!strcmp(what, "previous")) run_clients(amount, seconds, open_controller, tell_previous);
  else if (!strcmp(what, "get")) run_clients(amount, seconds, open_reader, get);
  else if (!strcmp(what, "list")) run_clients(amount, seconds, open_reader, list);
  else if (!strcmp(what, "page")) run_clients(amount, seconds, open_reader, page);
  else if (!strcmp(what, "cycle")) run_clients(amount, seconds, open_line, cycle);
  else if (!strcmp(what, "batch")) run_clients(amount, seconds, open_line, batch);
  else if (!strcmp(what, "guard")) run_clients(amount, seconds, open_swapper, guard);
  else if (!strcmp(what, "mutex")) run_clients(amount, seconds, open_line, mutex);
  else if (!strcmp(what, "late")) run_clients(amount, seconds, open_racer, late);
  else if (!strcmp(what, "missing")) run_clients(amount, seconds, open_line, missing);
  else if (!strcmp(what, "race")) run_clients(amount, seconds, open_racer, race);
  else if (!strcmp(what, "pair")) run_clients(amount, seconds, open_participant, pair);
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
