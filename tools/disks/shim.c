// Preloaded into a process, it sees the file calls of all threads, those of SQLite too. It writes them to a journal,
// or fails one. disk.ts sets $DISKS_PLAN, and journal.ts has the type of a line.
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/sendfile.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define REAL(name) ({ static void *real; (__typeof__(&name))(real ?: (real = dlsym(RTLD_NEXT, #name))); })
#define PATH 512
// In place of an error number: the call writes no byte, and reports no error.
#define NO_PROGRESS -1

typedef struct {
  const char *name, *path, *to;
  int fd, truncates, error;
  long offset;
  const unsigned char *bytes;
  char found[PATH], site[PATH];
} Call;

// Without a fault, `nth` is 0.
static struct {
  char text[3 * PATH], home[PATH], lasts[PATH], site[PATH];
  int journal, error, ms, nth, seen;
  long hit_at;
} plan;

// Held during each watched call, so that the journal has the order of the effects.
static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;

// A thread of JavaScript has an event loop, and a thread of Node's pool has none.
static __thread int has_loop;
int epoll_create1(int flags) { return has_loop = 1, REAL(epoll_create1)(flags); }

static long now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static int starts(const char *text, const char *start) { return strncmp(text, start, strlen(start)) == 0; }

static int has_plan(void) {
  const char *text = getenv("DISKS_PLAN");
  if (text == NULL || *text == 0) return 0;
  if (strcmp(text, plan.text) == 0) return 1;
  memset(&plan, 0, sizeof plan);
  strcpy(plan.text, text);
  sscanf(text, "%d\t%[^\t]\t%d\t%d\t%d\t%[^\t]\t%[^\t]", &plan.journal, plan.home, &plan.nth, &plan.error, &plan.ms, plan.lasts, plan.site);
  return 1;
}

// A lock and SQLite also open these, and so they too can lack a descriptor.
static int is_of_system(const Call *call) {
  return strcmp(call->name, "open") == 0 && *(getenv("DISKS_SYSTEM") ?: "") &&
         (starts(call->path, "/proc/net/") || starts(call->path, "/proc/sys/") || starts(call->path, "/dev/null"));
}

static int is_watched(Call *call) {
  if (!has_plan()) return 0;
  if (call->path == NULL) {
    char link[32];
    sprintf(link, "/proc/self/fd/%d", call->fd);
    if (readlink(link, call->found, PATH - 1) < 0) return 0;
    call->path = call->found;
  }
  if (is_of_system(call)) return 1;
  if (!starts(call->path, plan.home)) return 0;
  call->path += strlen(plan.home);
  return starts(call->path, "own") || starts(call->path, "peer");
}

// The call, and its path with N for each number. SQLite's calls also have a hash of their nearest frames.
static __attribute__((noinline)) void name_site(Call *call, void *caller) {
  char *end = call->site + sprintf(call->site, "%s ", call->name);
  for (const char *at = call->path; *at;) {
    size_t hex = *at == '-' ? 0 : strspn(at, "0123456789abcdef-"), digits = hex >= 12 ? hex : strspn(at, "0123456789");
    *end++ = digits > 0 ? 'N' : *at;
    at += digits ?: 1;
  }
  Dl_info from;
  if (!dladdr(caller, &from) || !(strstr(from.dli_fname, ".node") || strstr(from.dli_fname, "libsqlite3"))) return;
  void *frames[7];
  unsigned hash = 0;
  for (int i = backtrace(frames, 7) - 1; i >= 3; i--) hash = hash * 31 + ((unsigned long)frames[i] & 4095);
  sprintf(end, " sqlite-%x", hash);
}

static int error_of(const Call *call) {
  if (plan.nth == 0 || starts(call->path, "peer")) return 0;
  if (plan.hit_at > 0) return now() < plan.hit_at + plan.ms && strstr(plan.lasts, call->name) ? plan.error : 0;
  if (strcmp(call->site, plan.site) != 0 || ++plan.seen < plan.nth) return 0;
  plan.hit_at = now();
  return plan.error;
}

static __attribute__((noinline)) int begin(Call *call, void *caller) {
  pthread_mutex_lock(&turn);
  if (!is_watched(call)) return pthread_mutex_unlock(&turn), 0;
  name_site(call, caller);
  call->error = error_of(call);
  return 1;
}

static void write_down(const Call *call, long result) {
  long length = call->bytes != NULL && result > 0 ? result : 0;
  long offset = call->offset >= 0 ? call->offset : lseek(call->fd, 0, SEEK_CUR) - length;
  char *line = malloc(4 * PATH + 2 * length), *end = line;
  end += sprintf(end,
    "{\"type\":\"call\",\"name\":\"%s\",\"site\":\"%s\",\"thread\":\"%s\",\"path\":\"%s\",\"to\":\"%s\",\"fd\":%d,"
    "\"result\":%ld,\"offset\":%ld,\"truncates\":%d,\"isDurable\":%d,\"hex\":\"",
    call->name, call->site, REAL(syscall)(SYS_gettid) == getpid() ? "main" : has_loop ? "worker" : "pool", call->path,
    call->to ? call->to + strlen(plan.home) : "", call->fd, result, offset, call->truncates,
    length > 0 && (fcntl(call->fd, F_GETFL) & O_DSYNC) != 0);
  for (long i = 0; i < 2 * length; i++) *end++ = "0123456789abcdef"[call->bytes[i / 2] >> (i % 2 ? 0 : 4) & 15];
  end += sprintf(end, "\"}\n");
  if (REAL(write)(plan.journal, line, end - line) != end - line) abort();
  free(line);
}

// With a fault, the journal gets only the calls that it fails.
static long finish(const Call *call, long result) {
  int error = call->error ?: errno;
  if (call->error) result = call->error == NO_PROGRESS ? 0 : -1;
  if (plan.nth == 0 || call->error) write_down(call, result);
  pthread_mutex_unlock(&turn);
  errno = error;
  return result;
}

#define WATCHED(real, ...) ({ \
  Call call = {__VA_ARGS__}; \
  begin(&call, __builtin_return_address(0)) ? finish(&call, call.error ? -1 : (real)) : (real); })

#define SHIM(type, symbol, parameters, arguments, ...) \
  type symbol parameters { return WATCHED(REAL(symbol) arguments, __VA_ARGS__); }

#define OPEN(symbol) \
  int symbol(const char *p, int flags, ...) { \
    va_list rest; \
    va_start(rest, flags); \
    int mode = va_arg(rest, int), creates = (flags & O_CREAT) && REAL(access)(p, F_OK) != 0; \
    va_end(rest); \
    return WATCHED(REAL(symbol)(p, flags, mode), creates ? "create" : "open", p, .truncates = (flags & O_TRUNC) != 0); \
  }

OPEN(open)
OPEN(open64)
SHIM(ssize_t, read, (int d, void *b, size_t n), (d, b, n), "read", .fd = d)
SHIM(ssize_t, pread64, (int d, void *b, size_t n, off64_t o), (d, b, n, o), "read", .fd = d)
SHIM(ssize_t, write, (int d, const void *b, size_t n), (d, b, n), "write", .fd = d, .bytes = b, .offset = -1)
SHIM(ssize_t, pwrite64, (int d, const void *b, size_t n, off64_t o), (d, b, n, o), "write", .fd = d, .bytes = b, .offset = o)
SHIM(int, ftruncate64, (int d, off64_t o), (d, o), "truncate", .fd = d, .offset = o)
SHIM(int, fsync, (int d), (d), "sync", .fd = d)
SHIM(int, fdatasync, (int d), (d), "sync", .fd = d)
SHIM(int, mkdir, (const char *p, mode_t m), (p, m), "mkdir", p)
SHIM(int, rename, (const char *p, const char *to), (p, to), "rename", p, to)
SHIM(int, link, (const char *p, const char *to), (p, to), "link", p, to)
SHIM(int, unlink, (const char *p), (p), "remove", p)
SHIM(int, rmdir, (const char *p), (p), "remove", p)
SHIM(int, access, (const char *p, int m), (p, m), "stat", p)
SHIM(int, statfs64, (const char *p, struct statfs64 *s), (p, s), "statfs", p)
SHIM(int, scandir64,
  (const char *p, struct dirent64 ***all, int (*keep)(const struct dirent64 *), int (*order)(const struct dirent64 **, const struct dirent64 **)),
  (p, all, keep, order), "list", p)

// The Node.js of conda-forge calls these names instead.
int __open_2(const char *p, int flags) { return open(p, flags); }
SHIM(ssize_t, pread, (int d, void *b, size_t n, off_t o), (d, b, n, o), "read", .fd = d)
SHIM(ssize_t, pwrite, (int d, const void *b, size_t n, off_t o), (d, b, n, o), "write", .fd = d, .bytes = b, .offset = o)
SHIM(int, ftruncate, (int d, off_t o), (d, o), "truncate", .fd = d, .offset = o)
SHIM(int, statfs, (const char *p, struct statfs *s), (p, s), "statfs", p)
SHIM(int, scandir,
  (const char *p, struct dirent ***all, int (*keep)(const struct dirent *), int (*order)(const struct dirent **, const struct dirent **)),
  (p, all, keep, order), "list", p)

// Where the kernel cannot copy, Node.js reads and writes, and the journal gets the bytes.
ssize_t sendfile(int to, int from, off_t *offset, size_t length) { return errno = EINVAL, -1; }
ssize_t sendfile64(int to, int from, off64_t *offset, size_t length) { return errno = EINVAL, -1; }
ssize_t copy_file_range(int from, off64_t *at, int to, off64_t *to_at, size_t length, unsigned flags) { return errno = ENOSYS, -1; }

// Node.js makes these calls without their functions in the C library.
long syscall(long number, ...) {
  long a[6];
  va_list rest;
  va_start(rest, number);
  for (int i = 0; i < 6; i++) a[i] = va_arg(rest, long);
  va_end(rest);
#define PASS REAL(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5])
  if (number == SYS_copy_file_range) return errno = ENOSYS, -1;
  if (number == SYS_statx) return WATCHED(PASS, "stat", *(char *)a[1] ? (char *)a[1] : NULL, .fd = a[0]);
  if (number != SYS_close) return PASS;
  // The descriptor is gone after an error too.
  Call call = {"close", .fd = a[0]};
  return begin(&call, __builtin_return_address(0)) ? finish(&call, PASS) : PASS;
}
