/* A preloaded library that lets User-Mode Linux 6.1 boot on processors with AMX.
 *
 * That kernel keeps only the first part of a process's extended registers, and the host refuses to
 * set a part. This library takes the rest from the process itself. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <linux/ptrace.h>
#include <string.h>
#include <sys/uio.h>

static long (*real_ptrace)(int, int, void *, void *);

__attribute__((constructor)) static void find_ptrace(void) {
  real_ptrace = dlsym(RTLD_NEXT, "ptrace");
}

long ptrace(int request, int pid, void *address, void *data) {
  static char registers[1 << 16]; /* The guest has one processor, and small stacks. */
  struct iovec all = {registers, sizeof registers}, *part = data;
  if (request == PTRACE_SETREGSET && (long)address == NT_X86_XSTATE &&
      real_ptrace(PTRACE_GETREGSET, pid, address, &all) == 0 && part->iov_len < all.iov_len) {
    memcpy(registers, part->iov_base, part->iov_len);
    data = &all;
  }
  return real_ptrace(request, pid, address, data);
}
