/* `delay_line DEVICE DELAY_US` returns each IPv4 packet of a tun device after the delay, with its
 * two addresses exchanged. A network namespace then reaches itself over a long link. Unlike with a
 * proxy, TCP's windows and slow start take effect, and the kernel needs no netem. */
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { SLOTS = 8192, BATCH = 64, MTU = 9000, HEADER_BYTES = 20, SOURCE = 12, TARGET = 16 };

static struct packet {
  long due_us, size;
  unsigned char data[MTU];
} ring[SLOTS];
static long first, end;

static long now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void receive_batch(int tun, long delay_us) {
  for (int count = 0; count < BATCH && end - first < SLOTS; count++) {
    struct packet *packet = &ring[end % SLOTS];
    packet->size = read(tun, packet->data, MTU);
    if (packet->size < HEADER_BYTES) return;
    if (packet->data[0] >> 4 != 4) continue;
    /* The exchange changes no checksum. */
    unsigned char source[4];
    memcpy(source, packet->data + SOURCE, 4);
    memcpy(packet->data + SOURCE, packet->data + TARGET, 4);
    memcpy(packet->data + TARGET, source, 4);
    packet->due_us = now_us() + delay_us;
    end++;
  }
}

static void send_due(int tun) {
  for (long now = now_us(); first < end && ring[first % SLOTS].due_us <= now; first++) {
    struct packet *packet = &ring[first % SLOTS];
    if (write(tun, packet->data, packet->size) < 0) warn("a packet is lost");
  }
}

int main(int count, char **words) {
  if (count != 3) errx(2, "usage: delay_line DEVICE DELAY_US");
  struct ifreq device = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  strncpy(device.ifr_name, words[1], IFNAMSIZ - 1);
  struct pollfd tun = {.fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK), .events = POLLIN};
  if (ioctl(tun.fd, TUNSETIFF, &device)) err(1, "can't attach to %s", words[1]);
  for (long delay_us = atol(words[2]);;) {
    receive_batch(tun.fd, delay_us);
    send_due(tun.fd);
    long wait_us = first < end ? ring[first % SLOTS].due_us - now_us() : 1000000;
    struct timespec limit = {wait_us / 1000000, wait_us % 1000000 * 1000};
    int has_room = end - first < SLOTS;
    if (wait_us > 0) ppoll(&tun, has_room, &limit, NULL);
  }
}
