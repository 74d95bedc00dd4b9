"""Adapter. The identity and the memory of processes, and free ports."""

from __future__ import annotations

import os
import random
import signal
import socket
import time
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass

import psutil

from hdfsd.base.errors import ConfigError
from hdfsd.testing.minicluster.exposure import HOST
from hdfsd.testing.minicluster.layout import PORT_MAX
from hdfsd.testing.minicluster.reservations import PortReservations

PORT_FIRST, PORT_END = 20_000, 32_768
"""The range in which free ports are searched: Linux uses 32768 and above for outgoing
connections."""
PORT_TRIES_MAX = 200
POLL_S = 0.005


@dataclass(frozen=True, slots=True)
class ProcessId:
    """The identity of a process, which stays unique even if a later process gets the same pid."""

    pid: int
    started_ticks: int
    """The start time in clock ticks since boot, which a change of the time does not move."""

    @classmethod
    def of(cls, pid: int) -> ProcessId | None:
        """Returns the identity of a running process, or None if it does not exist or is a
        zombie."""
        try:
            process = psutil.Process(pid)
            if process.status() in (psutil.STATUS_ZOMBIE, psutil.STATUS_DEAD):
                return None
            started_s = process.create_time() - psutil.boot_time()
        except psutil.Error:
            return None
        return cls(pid, round(started_s * os.sysconf("SC_CLK_TCK")))

    @property
    def is_alive(self) -> bool:
        return ProcessId.of(self.pid) == self

    @property
    def is_stopped(self) -> bool:
        """Whether SIGSTOP has frozen the process."""
        try:
            return psutil.Process(self.pid).status() == psutil.STATUS_STOPPED
        except psutil.Error:
            return False

    def send(self, number: signal.Signals) -> bool:
        """Sends a signal. Returns False if the process is gone."""
        if not self.is_alive:
            return False
        try:
            os.kill(self.pid, number)
        except ProcessLookupError:
            return False
        return True

    def wait_gone(self, seconds: float) -> bool:
        """Waits for the process to end, and returns whether it did so in time."""
        end = time.monotonic() + seconds
        while self.is_alive:
            if time.monotonic() > end:
                return False
            time.sleep(POLL_S)
        return True


def pss_kib(pid: int) -> int | None:
    """Returns the proportional set size, in which shared pages count in part for each process; None
    if it can't be read."""
    try:
        return psutil.Process(pid).memory_full_info().pss // 1024
    except psutil.Error:
        return None


def is_free(port: int, host: str = HOST) -> bool:
    """Returns whether the port can be bound now."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host, port))
        except OSError:
            return False
    return True


def is_listening(port: int, host: str = HOST) -> bool:
    """Returns whether a process accepts connections on the port."""
    with socket.socket() as probe:
        probe.settimeout(0.5)
        return probe.connect_ex((host, port)) == 0


def free_ports(count: int, held: PortReservations | None = None, host: str = HOST) -> list[int]:
    """Returns consecutive ports that are free and that no cluster has reserved. They stay reserved
    in `held`, if that is given. Raises ConfigError."""
    for _ in range(PORT_TRIES_MAX if count < PORT_END - PORT_FIRST else 0):
        first = random.randrange(PORT_FIRST, PORT_END - count)
        ports = list(range(first, first + count))
        if not unavailable_ports(ports, held, host):
            return ports
    raise ConfigError(f"no {count} free ports in a row between {PORT_FIRST} and {PORT_END}")


def unavailable_ports(
    ports: Sequence[int], held: PortReservations | None = None, host: str = HOST
) -> list[int]:
    """Returns the ports that are in use, or reserved by another cluster. If there are none, all
    ports stay reserved in `held`."""
    if held is None:
        with closing(PortReservations()) as briefly:
            return unavailable_ports(ports, briefly, host)
    added = [port for port in ports if port not in held]
    taken = [port for port in added if not (held.reserve(port) and is_free(port, host))]
    if taken:
        held.release(added)
    return taken


def require_free(
    ports: Sequence[int],
    names: Sequence[tuple[str, str]],
    advice: str,
    held: PortReservations | None = None,
    host: str = HOST,
) -> None:
    """Reserves the ports in `held`, or raises ConfigError if some are in use. `names` has the
    daemon and the port's name for each port."""
    taken = unavailable_ports(ports, held, host)
    if taken:
        listed = [f"{port} ({' '.join(name)})" for port, name in zip(ports, names) if port in taken]
        raise ConfigError(f"ports in use: {', '.join(listed)}: {advice}")


def ports_from(base: int, count: int) -> list[int]:
    """Returns the ports for `--port-base`. Raises ConfigError."""
    if not 1 <= base <= PORT_MAX - count:
        raise ConfigError(
            f"--port-base {base}: the {count} ports from there must be between 1 and {PORT_MAX}"
        )
    return list(range(base, base + count))
