"""Adapter. The limits that all transfers of a DataNode share: bandwidths and the number of moves.

Source: Hadoop's DataXceiverServer and DataTransferThrottler.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Iterator

from hdfsd.base.errors import IOFault
from hdfsd.config.settings.data_port import LimitSettings
from hdfsd.datanode.replicas.token_bucket import TokenBucket

SLEEP_S = 0.2
"""The longest sleep, after which a waiting transfer notices an interruption or a new limit."""
SLOW_BYTES_PER_S = 16 << 20
SLOW_PACKET_BYTES = 64 << 10
"""The packet size below SLOW_BYTES_PER_S, where a peer might time out waiting for a large one."""


def _carry_on() -> None:
    """Does nothing, for transfers that can't be interrupted while they wait."""


class Throttle:
    """One bandwidth limit, which any thread may use."""

    def __init__(self, rate: Callable[[], int]) -> None:
        """`rate` returns the current limit in bytes per second, or 0 if there is none."""
        self._rate = rate
        self._lock = threading.Lock()
        self._bucket = TokenBucket()

    def is_limited(self) -> bool:
        return bool(self._rate())

    def packet_bytes(self, usual: int) -> int:
        """Returns the size of packets that suits the limit."""
        return SLOW_PACKET_BYTES if 0 < self._rate() < SLOW_BYTES_PER_S else usual

    def pace(self, count: int, check: Callable[[], None] = _carry_on) -> None:
        """Waits until `count` bytes may pass. `check` is called regularly, and ends the wait by
        raising an error."""
        check()
        if not (rate := self._rate()):
            return
        with self._lock:
            ticket = self._bucket.request(count, rate, time.monotonic())
        while wait_s := self._wait_s(ticket):
            time.sleep(min(wait_s, SLEEP_S))
            check()

    def _wait_s(self, ticket: int) -> float:
        with self._lock:
            return self._bucket.wait_s(ticket, self._rate(), time.monotonic())


class Limits:
    """The limits of one DataNode. `settings` may be replaced at any time."""

    def __init__(
        self, settings: LimitSettings | None = None, balance_rate: Callable[[], int] = lambda: 0
    ) -> None:
        self.settings = settings or LimitSettings()
        self.balancing = Throttle(balance_rate)
        self.reads = Throttle(lambda: self.settings.read_bytes_per_s)
        self.writes = Throttle(lambda: self.settings.write_bytes_per_s)
        self.transfers = Throttle(lambda: self.settings.transfer_bytes_per_s)
        self.reconstruction_reads = Throttle(lambda: self.settings.reconstruction_read_bytes_per_s)
        self.reconstruction_writes = Throttle(
            lambda: self.settings.reconstruction_write_bytes_per_s
        )
        self._lock = threading.Lock()
        self._moves = 0

    @contextlib.contextmanager
    def one_move(self, what: str) -> Iterator[None]:
        """Counts a move from or to this DataNode. Raises IOFault, whose text names `what` was
        refused, if too many are running."""
        with self._lock:
            if self._moves >= (most := self.settings.moves_max):
                raise IOFault(
                    f"Not able to {what} because threads quota={most} is exceeded"
                    " (dfs.datanode.balance.max.concurrent.moves)."
                )
            self._moves += 1
        try:
            yield
        finally:
            with self._lock:
                self._moves -= 1
