// A server that fails itself is back by itself.
//
// A handler of the signals that a fault raises notes what the thread was doing and where, and calls execve(2) with the
// program that runs and its arguments. To everybody else it is what kill -9 and a start are: clients see the connection
// close, what was acknowledged is in the log, and recovery reads it.
//
// Why no parent that waits for a child, as PostgreSQL has one: there would be two processes where users, supervisors and
// limits know one. SIGSTOP, kill -9, memory and open files by process id would be the parent's, the child would outlive a
// parent that is killed, and signals would have to be handed on. PostgreSQL's parent is worth it because it has a child
// for each client; this server is one process. What is given up: a core dump (--no-restart leaves one), and a restart
// after SIGKILL, which is what a supervisor is for.
//
// 1. The handler allocates nothing, takes no lock, and calls only what signal-safety(7) lists, and poll.
// 2. execve ends the other threads before the new program begins, and closes what is close-on-exec. The handler makes
//    everything so but what the process was started with: locks and ports are free.
// 3. The signal mask is put back as it was found: it survives execve, as do signals that wait.
// 4. One thread reports; others that fail meanwhile wait for their end. A fault within the handler goes on without the rest
//    of the report. If execve fails the process ends by the signal, as if there were no handler.
#define _GNU_SOURCE
#include "synod.h"

#include <dirent.h>
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

_Thread_local synod_work synod_current_work;

static const int fault_signals[] = {SIGILL, SIGTRAP, SIGSEGV, SIGBUS, SIGFPE, SIGABRT};
enum {
  fault_count = sizeof fault_signals / sizeof *fault_signals,
  /// Descriptors below this that the process was started with stay open.
  inherited_limit = 65536,
  frame_limit = 24,
  stack_size = 64 << 10,
  /// A fault within this time after clients can connect is early: 10 s.
  early_milliseconds = 10000,
};

static struct {
  atomic_int is_armed;
  atomic_int owner; // The thread that reports.
  char *const *arguments;
  char **environment; // What the process was started with; at the end room for the two variables and NULL.
  size_t variables;
  sigset_t mask;
  unsigned char inherited[inherited_limit];
  int probe[2]; // A pipe: write(2) says whether memory can be read.
  uintptr_t base, low, high;
  unsigned early;
  _Atomic uint64_t ready; // When clients could connect, in nanoseconds; 0 before.
  char report[4096], places[1200];
  size_t report_count;
} restart;

// ---- the report -------------------------------------------------------------------------------------

static void add(const char *text, size_t count) {
  size_t room = sizeof restart.report - 1 - restart.report_count;
  if (count > room) count = room;
  for (size_t i = 0; i < count; i++) {
    char byte = text[i];
    restart.report[restart.report_count++] = byte ? byte : ' '; // A variable ends at its first zero.
  }
}

static void add_text(const char *text) {
  size_t count = 0;
  while (text[count]) count++;
  add(text, count);
}

static void add_number(uint64_t number, unsigned base) {
  char digits[20];
  size_t at = sizeof digits;
  do digits[--at] = "0123456789abcdef"[number % base];
  while (number /= base);
  add(digits + at, sizeof digits - at);
}

static void add_field(uint64_t number) {
  add_number(number, 10);
  add(" ", 1);
}

/// Reads two words, if they can be read.
static int read_words(uintptr_t address, uintptr_t words[2]) {
  if (address % sizeof(uintptr_t) != 0) return 0;
  if (write(restart.probe[1], (const void *)address, 2 * sizeof *words) != 2 * sizeof *words) return 0;
  return read(restart.probe[0], words, 2 * sizeof *words) == 2 * sizeof *words;
}

/// The places in this program, innermost first, by the chain of frame pointers; those in libraries are left out.
static void add_places(const ucontext_t *context) {
#if defined(__x86_64__)
  uintptr_t place = (uintptr_t)context->uc_mcontext.gregs[REG_RIP];
  uintptr_t frame = (uintptr_t)context->uc_mcontext.gregs[REG_RBP];
#elif defined(__aarch64__)
  uintptr_t place = (uintptr_t)context->uc_mcontext.pc, frame = (uintptr_t)context->uc_mcontext.regs[29];
#else
  uintptr_t place = 0, frame = 0;
#endif
  int shown = 0;
  for (int i = 0; i < 256 && shown < frame_limit; i++) {
    if (place >= restart.low && place < restart.high) {
      if (shown++ > 0) add(",", 1);
      add_number(place - restart.base, 16);
    }
    uintptr_t words[2];
    if (!read_words(frame, words) || words[0] <= frame) break;
    frame = words[0];
    // The call, not what comes after it.
    place = words[1] - 1;
  }
  if (shown == 0) add("-", 1);
}

/// `early signal milliseconds is-ready places thread`, a line each for the thread's name and its work.
static void add_report(int signal, const ucontext_t *context) {
  uint64_t now = synod_boot_nanoseconds(), ready = atomic_load(&restart.ready);
  uint64_t lived = ready ? (now - ready) / 1000000 : 0;
  add_field(!ready || lived < early_milliseconds ? restart.early + 1 : 1);
  add_field((uint64_t)signal);
  add_field(synod_wall_nanoseconds() / 1000000);
  add_field(ready != 0);
  add_places(context);
  char name[17] = {0};
  (void)prctl(PR_GET_NAME, name);
  add("\n", 1);
  add_text(name);
  add("\n", 1);
  uint32_t count = synod_current_work.count;
  if (count <= sizeof synod_current_work.text) add(synod_current_work.text, count);
}

// ---- the next process -----------------------------------------------------------------------------------

/// Leaves the next process what this one was started with, and nothing else.
static void close_on_exec(void) {
  int closed = -1;
#ifdef SYS_close_range
  closed = (int)syscall(SYS_close_range, 3u, ~0u, 4u /* CLOSE_RANGE_CLOEXEC */);
#endif
  for (int descriptor = 3; descriptor < inherited_limit; descriptor++) {
    int stays = restart.inherited[descriptor];
    if (stays || closed != 0) (void)fcntl(descriptor, F_SETFD, stays ? 0 : FD_CLOEXEC);
  }
}

static void say(const char *text) {
  size_t count = 0;
  while (text[count]) count++;
  // Whoever does not read what we say must not hold us up.
  struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};
  if (poll(&output, 1, 100) == 1 && write(STDERR_FILENO, text, count) < 0) {}
}

static void start_again(int signal, siginfo_t *info, void *context) {
  (void)info;
  int me = (int)syscall(SYS_gettid), nobody = 0;
  if (atomic_compare_exchange_strong(&restart.owner, &nobody, me)) {
    add_text(SYNOD_FAULT_VARIABLE "=");
    add_report(signal, context);
  } else if (nobody != me) {
    for (;;) pause();
  }
  close_on_exec();
  (void)pthread_sigmask(SIG_SETMASK, &restart.mask, NULL);
  // The file that runs, also where another one has taken its name since.
  execve("/proc/self/exe", restart.arguments, restart.environment);
  execve((const char *)getauxval(AT_EXECFN), restart.arguments, restart.environment);
  say("synod: the server failed and cannot start itself again\n");
  synod_restart_disarm();
  (void)syscall(SYS_tgkill, getpid(), me, signal);
  _exit(128 + signal);
}

// ---- before ------------------------------------------------------------------------------------------

static int note_program(struct dl_phdr_info *info, size_t size, void *unused) {
  (void)size, (void)unused;
  restart.base = info->dlpi_addr;
  restart.low = UINTPTR_MAX;
  for (int i = 0; i < info->dlpi_phnum; i++) {
    const ElfW(Phdr) *part = &info->dlpi_phdr[i];
    if (part->p_type != PT_LOAD || !(part->p_flags & PF_X)) continue;
    uintptr_t start = info->dlpi_addr + part->p_vaddr;
    if (start < restart.low) restart.low = start;
    if (start + part->p_memsz > restart.high) restart.high = start + part->p_memsz;
  }
  return 1; // The first is the program.
}

/// The environment as it was found, without what the last process added to it, but where that listened.
static int keep_environment(void) {
  size_t count = 0;
  while (environ[count]) count++;
  restart.environment = calloc(count + 3, sizeof *restart.environment);
  if (!restart.environment) return ENOMEM;
  char *places = NULL;
  for (size_t i = 0; i < count; i++) {
    if (strncmp(environ[i], SYNOD_PLACES_VARIABLE "=", sizeof SYNOD_PLACES_VARIABLE) == 0)
      places = environ[i];
    else if (strncmp(environ[i], SYNOD_FAULT_VARIABLE "=", sizeof SYNOD_FAULT_VARIABLE) != 0)
      restart.environment[restart.variables++] = environ[i];
  }
  restart.environment[restart.variables] = restart.report;
  restart.environment[restart.variables + 1] = places;
  return 0;
}

static void note_descriptor(int descriptor) {
  if (descriptor < 3 || descriptor >= inherited_limit) return;
  int flags = fcntl(descriptor, F_GETFD);
  restart.inherited[descriptor] = flags >= 0 && !(flags & FD_CLOEXEC);
}

/// A parent may take the closing of one for the end of the process, and a busy one hands down high numbers.
static void note_descriptors(void) {
  DIR *list = opendir("/proc/self/fd");
  if (!list) {
    for (int descriptor = 3; descriptor < inherited_limit; descriptor++) note_descriptor(descriptor);
    return;
  }
  for (struct dirent *entry; (entry = readdir(list));) note_descriptor(atoi(entry->d_name));
  closedir(list);
}

int synod_restart_arm(int count, char *const *arguments, unsigned early) {
  if (atomic_load(&restart.is_armed) || count < 1) return EINVAL;
  int code = keep_environment();
  if (code == 0) code = synod_pipe(restart.probe);
  if (code != 0) return code;
  restart.arguments = arguments;
  restart.early = early;
  note_descriptors();
  dl_iterate_phdr(note_program, NULL);
  // Whoever started the process may have held them back, as threads of a pool do: a signal that is sent would wait for ever.
  sigset_t faults;
  sigemptyset(&faults);
  for (int i = 0; i < fault_count; i++) sigaddset(&faults, fault_signals[i]);
  (void)pthread_sigmask(SIG_UNBLOCK, &faults, &restart.mask);
  atomic_store(&restart.is_armed, 1);
  synod_restart_thread();
  // Started as /proc/self/exe the process would be called "exe".
  synod_name_thread(program_invocation_short_name);
  // A fault in the handler comes again at once, hence no signal is held back.
  struct sigaction action = {.sa_sigaction = start_again, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
  sigemptyset(&action.sa_mask);
  for (int i = 0; i < fault_count; i++)
    if (sigaction(fault_signals[i], &action, NULL) != 0) return errno;
  return 0;
}

void synod_restart_ready(const char *places) {
  if (!atomic_load(&restart.is_armed)) return;
  size_t count = strlen(places), name = sizeof SYNOD_PLACES_VARIABLE;
  if (count > 0 && name + count < sizeof restart.places) {
    memcpy(restart.places, SYNOD_PLACES_VARIABLE "=", name);
    memcpy(restart.places + name, places, count + 1);
    restart.environment[restart.variables + 1] = restart.places;
  }
  atomic_store(&restart.ready, synod_boot_nanoseconds());
}

void synod_restart_disarm(void) {
  if (!atomic_exchange(&restart.is_armed, 0)) return;
  for (int i = 0; i < fault_count; i++) {
    struct sigaction action = {.sa_handler = SIG_DFL};
    (void)sigaction(fault_signals[i], &action, NULL);
  }
}

// ---- a thread's second stack ------------------------------------------------------------------------------

static pthread_key_t stack_key;
static pthread_once_t stack_once = PTHREAD_ONCE_INIT;

static void free_stack(void *stack) {
  stack_t none = {.ss_flags = SS_DISABLE};
  if (sigaltstack(&none, NULL) == 0) munmap(stack, stack_size);
}
static void make_stack_key(void) { (void)pthread_key_create(&stack_key, free_stack); }

void synod_restart_thread(void) {
  if (!atomic_load(&restart.is_armed)) return;
  (void)pthread_once(&stack_once, make_stack_key);
  if (pthread_getspecific(stack_key)) return;
  void *stack = mmap(NULL, stack_size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (stack == MAP_FAILED) return;
  stack_t second = {.ss_sp = stack, .ss_size = stack_size};
  if (pthread_setspecific(stack_key, stack) != 0 || sigaltstack(&second, NULL) != 0) munmap(stack, stack_size);
}

// ---- names, after the restart --------------------------------------------------------------------------------

/// Whether `count` things of `size` bytes from `offset` on are within the file.
static int fits(uint64_t offset, uint64_t count, uint64_t size, uint64_t whole) {
  return offset <= whole && count <= (whole - offset) / size;
}

static int find_function(const char *file, uint64_t size, uint64_t offset, char *name, size_t capacity,
                         uint64_t *distance) {
  const ElfW(Ehdr) *head = (const void *)file;
  if (size < sizeof *head || memcmp(head->e_ident, ELFMAG, SELFMAG) != 0) return ENOEXEC;
  const ElfW(Shdr) *sections = (const void *)(file + head->e_shoff);
  if (!fits(head->e_shoff, head->e_shnum, sizeof *sections, size)) return ENOEXEC;
  for (int i = 0; i < head->e_shnum; i++) {
    const ElfW(Shdr) *table = &sections[i];
    if (table->sh_type != SHT_SYMTAB || table->sh_link >= head->e_shnum) continue;
    const ElfW(Shdr) *names = &sections[table->sh_link];
    if (!fits(table->sh_offset, table->sh_size, 1, size) || !fits(names->sh_offset, names->sh_size, 1, size))
      return ENOEXEC;
    const ElfW(Sym) *symbols = (const void *)(file + table->sh_offset);
    for (uint64_t at = 0; at < table->sh_size / sizeof *symbols; at++) {
      const ElfW(Sym) *symbol = &symbols[at];
      if ((symbol->st_info & 15) != STT_FUNC || offset < symbol->st_value) continue;
      if (offset - symbol->st_value >= symbol->st_size || symbol->st_name >= names->sh_size) continue;
      const char *text = file + names->sh_offset + symbol->st_name;
      size_t count = strnlen(text, names->sh_size - symbol->st_name);
      if (count >= capacity) count = capacity - 1;
      memcpy(name, text, count);
      name[count] = 0;
      *distance = offset - symbol->st_value;
      return 0;
    }
  }
  return ENOENT;
}

int synod_function_at(uint64_t offset, char *name, size_t capacity, uint64_t *distance) {
  int descriptor = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return errno;
  struct stat status;
  int code = fstat(descriptor, &status) == 0 ? 0 : errno;
  void *file = code ? MAP_FAILED : mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, descriptor, 0);
  if (!code && file == MAP_FAILED) code = errno;
  close(descriptor);
  if (code) return code;
  code = find_function(file, (uint64_t)status.st_size, offset, name, capacity, distance);
  munmap(file, (size_t)status.st_size);
  return code;
}

// Of the Swift runtime, which has no header for it.
extern char *swift_demangle(const char *name, size_t count, char *output, size_t *capacity, uint32_t flags);

char *synod_demangle(const char *name) { return swift_demangle(name, strlen(name), NULL, NULL, 0); }
