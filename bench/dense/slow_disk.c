/* A library for LD_PRELOAD that adds 20 ms to calls on paths that begin with $SLOW_DISK. The file
 * that $SLOW_CALLS names has one byte, which chooses the calls and may change at any time. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { NONE, NAME_CHANGES, ALL };
static const volatile char *level;
static const char *disk;

__attribute__((constructor)) static void map_level(void) {
  int file = syscall(SYS_openat, AT_FDCWD, getenv("SLOW_CALLS"), O_RDONLY);
  disk = getenv("SLOW_DISK");
  level = mmap(NULL, 1, PROT_READ, MAP_SHARED, file, 0);
  if (!disk || level == MAP_FAILED) abort();
  close(file);
}

static void wait_for_the_disk(int least_level, int descriptor, const char *path) {
  if (!level || *level < least_level) return;
  char link[32], target[PATH_MAX];
  if (!path || *path != '/') {
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    ssize_t size = readlink(link, target, sizeof target - 1);
    if (size < 0) return;
    target[size] = 0;
    path = target;
  }
  if (!strncmp(path, disk, strlen(disk))) usleep(20000);
}

/* All these functions take at most six integers or pointers, so one signature serves them. */
#define WRAP(name, least_level, descriptor, path)                                  \
  long slow_##name(long a, long b, long c, long d, long e, long f) __asm__(#name); \
  long slow_##name(long a, long b, long c, long d, long e, long f) {               \
    static long (*real)(long, ...);                                                \
    if (!real) real = dlsym(RTLD_NEXT, #name);                                     \
    wait_for_the_disk(least_level, descriptor, (const char *)path);                \
    return real(a, b, c, d, e, f);                                                 \
  }
#define ON_FILE(name) WRAP(name, ALL, a, NULL)
#define ON_PATH(name) WRAP(name, ALL, -1, a)
#define ON_BOTH(name) WRAP(name, ALL, a, b)
#define ON_NAME(name) WRAP(name, NAME_CHANGES, -1, a)

ON_FILE(read) ON_FILE(pread) ON_FILE(pread64) ON_FILE(splice)
ON_FILE(preadv) ON_FILE(preadv64) ON_FILE(preadv2) ON_FILE(preadv64v2)
WRAP(sendfile, ALL, b, NULL) WRAP(sendfile64, ALL, b, NULL)
ON_FILE(write) ON_FILE(writev) ON_FILE(pwrite) ON_FILE(pwrite64)
ON_FILE(pwritev) ON_FILE(pwritev64) ON_FILE(pwritev2) ON_FILE(pwritev64v2)
ON_FILE(ftruncate) ON_FILE(ftruncate64) ON_FILE(fsync) ON_FILE(fdatasync)
ON_PATH(open) ON_PATH(open64) ON_BOTH(openat) ON_BOTH(openat64)
ON_PATH(stat) ON_PATH(stat64) ON_PATH(lstat64) ON_BOTH(fstatat) ON_BOTH(fstatat64) ON_BOTH(statx)
ON_NAME(rename) ON_NAME(unlink) ON_NAME(remove) ON_NAME(mkdir)
WRAP(renameat, NAME_CHANGES, a, b) WRAP(unlinkat, NAME_CHANGES, a, b)
