/* Adds up the CPU time for which the threads of a CPython process hold the GIL. Load it with
 * LD_PRELOAD. It keeps the sum, in nanoseconds, in the 8 bytes of the file $GIL_TIME_FILE.
 *
 * CPython signals `switch_cond` whenever a thread has taken the GIL, and `cond` whenever it drops
 * it (take_gil and drop_gil). The first signal of a process is that of the first taking. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>

/* These fields follow each other in CPython's `_gil_runtime_state`. */
static struct gil {
    pthread_cond_t cond;
    pthread_mutex_t mutex;
    pthread_cond_t switch_cond;
} *gil;
static int (*real_signal)(pthread_cond_t *);
/* The GIL's mutex is locked during both signals, so it protects these two. */
static int64_t *held_ns, taken_ns;

static int64_t thread_cpu_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * 1000000000LL + now.tv_nsec;
}

int pthread_cond_signal(pthread_cond_t *cond) {
    if (!gil) {
        gil = (struct gil *)((char *)cond - offsetof(struct gil, switch_cond));
        real_signal = dlsym(RTLD_NEXT, "pthread_cond_signal");
        int file = open(getenv("GIL_TIME_FILE"), O_RDWR | O_CLOEXEC);
        held_ns = mmap(NULL, sizeof *held_ns, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    }
    if (cond == &gil->switch_cond) taken_ns = thread_cpu_ns();
    if (cond == &gil->cond) *held_ns += thread_cpu_ns() - taken_ns;
    return real_signal(cond);
}
