// Preloaded into a process, it makes each sync as many milliseconds slower as the file $SLOW_SYNCS has bytes.
// The calling thread waits, as it does for a real disk.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

static void wait_for_disk(void) {
  const char *path = getenv("SLOW_SYNCS");
  struct stat file;
  if (path == NULL || stat(path, &file) != 0) return;
  struct timespec left = {file.st_size / 1000, file.st_size % 1000 * 1000000};
  while (nanosleep(&left, &left) != 0) continue;
}

int fsync(int fd) {
  wait_for_disk();
  return REAL(fsync)(fd);
}

int fdatasync(int fd) {
  wait_for_disk();
  return REAL(fdatasync)(fd);
}

// The log is open with O_DSYNC, so each of its writes is a sync.
ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t position) {
  if (fcntl(fd, F_GETFL) & O_DSYNC) wait_for_disk();
  return REAL(pwrite64)(fd, bytes, length, position);
}
