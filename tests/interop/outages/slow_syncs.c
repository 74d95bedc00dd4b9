/* A library for LD_PRELOAD that makes a disk slow. While the file that $SLOW_SYNCS names exists,
 * each sync first waits for as many milliseconds as that file has bytes. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static void wait_for_the_disk(void) {
  const char *path = getenv("SLOW_SYNCS");
  struct stat file;
  for (long ms = 0; path && !stat(path, &file) && ms < file.st_size; ms += 50) usleep(50000);
}

int fsync(int descriptor) {
  wait_for_the_disk();
  return syscall(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
  wait_for_the_disk();
  return syscall(SYS_fdatasync, descriptor);
}
