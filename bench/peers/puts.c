// Puts under random keys by one thread, in PostgreSQL's protocol or in Redis's. Where clients share the processors with the
// server, what pgbench costs more than redis-benchmark counts against the server; this client is the same for both.
//
//   puts PORT CLIENTS SECONDS SEED [USER DATABASE]     with these a prepared INSERT into `put`, else a SET
#include "loopback.h"
#include "measure.h"
#include <sys/epoll.h>

enum { KEY_DIGITS = 18, VALUE_BYTES = 100 };

struct bytes {
  int size;
  char data[4096];
};

struct connection {
  int socket;
  uint64_t sent;
  struct bytes answer;
};

static int speaks_sql;
/// The same for every put but for the digits at `key`.
static struct bytes request;
static char *key;

static void add(struct bytes *to, const void *data, int size) {
  if (size > (int)sizeof to->data - to->size) die("puts", "a message is too long");
  memcpy(to->data + to->size, data, size);
  to->size += size;
}

/// One of PostgreSQL's messages; a session's first has no kind.
static void add_message(struct bytes *to, char kind, const void *body, int size) {
  uint32_t length = htonl(size + 4);
  if (kind) add(to, &kind, 1);
  add(to, &length, 4);
  add(to, body, size);
}

static void send_bytes(struct connection *to, const struct bytes *bytes) {
  if (send(to->socket, bytes->data, bytes->size, MSG_NOSIGNAL) != bytes->size) die("puts", "cannot send");
}

/// Whether all of an answer is there. Ends the program on one that is not a success.
static int is_whole(const struct bytes *answer) {
  if (!speaks_sql) {
    if (memcmp(answer->data, "+OK\r\n", answer->size < 5 ? answer->size : 5)) die("puts", answer->data);
    return answer->size == 5;
  }
  for (const char *at = answer->data, *end = at + answer->size; end - at >= 5;) {
    uint32_t length;
    memcpy(&length, at + 1, 4);
    if (ntohl(length) >= end - at) return 0;
    if (*at == 'Z') return 1;
    if (*at == 'R' && at[8]) die("puts", "the server wants a password");
    if (*at == 'E') {
      for (at += 5; *at && *at != 'M';) at += strlen(at) + 1;
      die("puts", at + 1);
    }
    at += 1 + ntohl(length);
  }
  return 0;
}

/// Reads once; true where that ends an answer.
static int receive(struct connection *from) {
  struct bytes *answer = &from->answer;
  int count = recv(from->socket, answer->data + answer->size, sizeof answer->data - 1 - answer->size, 0);
  if (count <= 0) die("puts", "the server closed the connection");
  answer->size += count;
  answer->data[answer->size] = 0;
  if (!is_whole(answer)) return 0;
  answer->size = 0;
  return 1;
}

static void begin_session(struct connection *connection, const char *user, const char *database, const char *value) {
  struct bytes body = {0}, startup = {0}, parse = {0};
  add(&body, "\0\3\0\0", 4);
  const char *words[] = {"user", user, "database", database, ""};
  for (int i = 0; i < 5; i++) add(&body, words[i], strlen(words[i]) + 1);
  add_message(&startup, 0, body.data, body.size);
  send_bytes(connection, &startup);
  while (!receive(connection)) {}
  body.size = sprintf(body.data, "p%cINSERT INTO put VALUES ($1, '%s')%c%c%c", 0, value, 0, 0, 0);
  add_message(&parse, 'P', body.data, body.size);
  add_message(&parse, 'S', "", 0);
  send_bytes(connection, &parse);
  while (!receive(connection)) {}
}

static void make_request(const char *value) {
  char digits[KEY_DIGITS + 1] = {0};
  memset(digits, '#', KEY_DIGITS);
  if (speaks_sql) {
    // What libpq sends for a prepared statement, with its parameter as text.
    struct bytes bind = {0};
    uint32_t length = htonl(KEY_DIGITS);
    add(&bind, "\0p\0\0\0\0\1", 7);
    add(&bind, &length, 4);
    add(&bind, digits, KEY_DIGITS);
    add(&bind, "\0\1\0\0", 4);
    add_message(&request, 'B', bind.data, bind.size);
    add_message(&request, 'D', "P", 2);
    add_message(&request, 'E', "\0\0\0\0", 5);
    add_message(&request, 'S', "", 0);
  } else {
    request.size = sprintf(request.data, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", KEY_DIGITS, digits, VALUE_BYTES, value);
  }
  for (key = request.data; memcmp(key, digits, KEY_DIGITS);) key++;
}

static void put(struct connection *to, uint64_t *seed) {
  uint64_t number = next_random(seed);
  for (int i = 0; i < KEY_DIGITS; i++, number /= 10) key[i] = '0' + number % 10;
  to->sent = now_ns();
  send_bytes(to, &request);
}

int main(int argument_count, char **arguments) {
  speaks_sql = argument_count == 7;
  int count = speaks_sql || argument_count == 5 ? atoi(arguments[2]) : 0;
  if (count <= 0) die("puts", "PORT CLIENTS SECONDS SEED [USER DATABASE]");
  uint64_t seed = 0x9e3779b97f4a7c15u * strtoull(arguments[4], NULL, 10) | 1;
  char value[VALUE_BYTES + 1] = {0};
  memset(value, 'v', VALUE_BYTES);
  make_request(value);

  struct client *clients = calloc(count, sizeof *clients);
  struct connection *connections = calloc(count, sizeof *connections);
  struct epoll_event *events = calloc(count, sizeof *events);
  if (!clients || !connections || !events) die("memory", "none left");
  int poller = epoll_create1(0);
  for (int i = 0; i < count; i++) {
    connections[i].socket = connect_loopback(atoi(arguments[1]));
    if (speaks_sql) begin_session(&connections[i], arguments[5], arguments[6], value);
    // A new session of PostgreSQL's fills its caches first, and plans five times before it keeps a plan.
    for (int warming = 0; warming < 6; warming++) {
      put(&connections[i], &seed);
      while (!receive(&connections[i])) {}
    }
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = i};
    if (epoll_ctl(poller, EPOLL_CTL_ADD, connections[i].socket, &event)) die("puts", "cannot watch a connection");
  }

  uint64_t start = now_ns(), end = start + (uint64_t)(atof(arguments[3]) * 1e9);
  double cpu = cpu_us();
  for (int i = 0; i < count; i++) put(&connections[i], &seed);
  for (int waiting = count; waiting > 0;) {
    int ready = epoll_wait(poller, events, count, 60000);
    if (ready == 0) die("puts", "no answer for a minute");
    for (int event = 0; event < ready; event++) {
      int i = events[event].data.u32;
      if (!receive(&connections[i])) continue;
      uint64_t now = now_ns();
      note_latency(&clients[i], now - connections[i].sent);
      if (now < end) put(&connections[i], &seed);
      else waiting--;
    }
  }
  print_result(clients, count, (now_ns() - start) / 1e9, cpu_us() - cpu);
  return 0;
}
