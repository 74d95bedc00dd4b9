"""Adapter. Reports a daemon's state to systemd, in the protocol of sd_notify(3).

A running daemon's messages come from the event loop, so they end when the loop hangs. Without
$NOTIFY_SOCKET nothing runs.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import time
from collections.abc import Awaitable, Callable, Iterator, MutableMapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar

from hdfsd.base.errors import ConfigError, HdfsdError, RefusedKeytab
from hdfsd.daemons.readiness import Readiness

log = logging.getLogger(__name__)

Probe = Callable[[], Awaitable[Readiness]]

POLL_S = 0.2
BEAT_S = 5.0
KEYTAB_POLL_S = 2
EXTENSION_US = 300_000_000
"""The time for which each message before readiness postpones the time-out of the start."""
BLOCKED_US = 6 * 3_600_000_000
"""The limit for work that blocks the event loop on purpose."""
STATUS_CHARACTERS_MAX = 500


class ServiceManager:
    """The connection of this process to its service manager."""

    def __init__(self, environment: MutableMapping[str, str]) -> None:
        """Removes its variables from `environment`, because children must not use them."""
        address = environment.pop("NOTIFY_SOCKET", "")
        period = environment.pop("WATCHDOG_USEC", "")
        is_watched = environment.pop("WATCHDOG_PID", str(os.getpid())) == str(os.getpid())
        self._address = f"\0{address[1:]}" if address.startswith("@") else address
        self._watchdog_us = int(period) if is_watched and period.isdecimal() else 0
        self._status = ""
        self._has_warned = False
        self.is_ready = False
        self.probe: Probe = _fixed(Readiness(False, "starting"))

    async def run(self) -> None:
        """Reports until it is cancelled. A probe that waits does not delay the watchdog's beats."""
        if self._address:
            await asyncio.gather(self._beat(), self._report())

    async def _beat(self) -> None:
        pause_s = min(BEAT_S, self._watchdog_us / 4e6) if self._watchdog_us else BEAT_S
        while True:
            # A beat before readiness would arm the watchdog while an image is still loaded.
            if not self.is_ready:
                self._send(f"EXTEND_TIMEOUT_USEC={EXTENSION_US}")
            elif self._watchdog_us:
                self._send("WATCHDOG=1")
            await asyncio.sleep(pause_s)

    async def _report(self) -> None:
        while True:
            found = await self.probe()
            # A line break in an error from a peer would begin another message.
            status = " ".join(found.status.split())[:STATUS_CHARACTERS_MAX]
            if status != self._status and self._send(f"STATUS={status}"):
                self._status = status
            has_started = found.is_ready or found.awaits_operator
            if has_started and not self.is_ready and self._send("READY=1"):
                self.is_ready = True
                log.info("ready: %s", status)
            await asyncio.sleep(1 if self.is_ready else POLL_S)

    def stopping(self) -> None:
        self._send("STOPPING=1\nSTATUS=stopping")

    @contextmanager
    def blocked(self) -> Iterator[None]:
        """Suspends the time limits for work that does not yield to the event loop."""
        is_armed = self.is_ready and self._watchdog_us
        self._send(f"{'WATCHDOG_USEC' if is_armed else 'EXTEND_TIMEOUT_USEC'}={BLOCKED_US}")
        try:
            yield
        finally:
            if is_armed:
                self._send(f"WATCHDOG_USEC={self._watchdog_us}")

    def await_keytab(self, refusal: RefusedKeytab) -> None:
        """Blocks until the daemon can log in, and then raises ConfigError. If the daemon ended at
        once, the manager would restart it every few seconds, which would lock its account. Without
        a manager, this returns at once."""
        if not self._send(f"STATUS={' '.join(str(refusal).split())[:STATUS_CHARACTERS_MAX]}"):
            return
        log.error("waiting for a new keytab: %s", refusal)
        while True:
            self._send(f"EXTEND_TIMEOUT_USEC={EXTENSION_US}")
            time.sleep(KEYTAB_POLL_S)
            with suppress(HdfsdError):
                refusal.try_again()
                break
        raise ConfigError("the keytab is accepted now, so the daemon ends to be restarted")

    def _send(self, message: str) -> bool:
        if not self._address:
            return False
        try:
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
                sender.sendto(message.encode(errors="replace"), socket.MSG_DONTWAIT, self._address)
        except OSError as error:
            if not self._has_warned:
                log.warning("can't notify the service manager at %r: %s", self._address, error)
            self._has_warned = True
            return False
        return True


def _fixed(readiness: Readiness) -> Probe:
    async def probe() -> Readiness:
        return readiness

    return probe


MANAGER: ContextVar[ServiceManager] = ContextVar("service manager")
"""The manager of the running daemon, which `run_daemon` sets."""


def service_manager() -> ServiceManager:
    """Returns the daemon's manager, or a silent one if the daemon runs inside another program."""
    return MANAGER.get(None) or ServiceManager({})


async def readiness_now() -> tuple[bool, str]:
    found = await service_manager().probe()
    return found.is_ready, found.status


def report_status(status: str, *, is_ready: bool) -> None:
    service_manager().probe = _fixed(Readiness(is_ready, status))
