"""Adapter. The limits that all transfers of a DataNode share: bandwidths, the number of moves, and
the pace of repairs.

Source: Hadoop's DataXceiverServer and DataTransferThrottler.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Iterator

from hdfsd.base.config.replicas.data_port import LimitSettings
from hdfsd.base.errors import IOFault
from hdfsd.datanode.replicas.activity import CLIENT_LATENCIES, Activity
from hdfsd.datanode.replicas.repair_pace import BLOCK_COST_BYTES, RepairPace, repair_room
from hdfsd.datanode.replicas.token_bucket import BURST_S, TokenBucket
from hdfsd.protocol.wire.repair_room import RepairRoom

SLEEP_S = 0.2
"""The longest sleep, after which a waiting transfer notices an interruption or a new limit."""
SLOW_BYTES_PER_S = 16 << 20
SLOW_PACKET_BYTES = 64 << 10
"""The batch size below SLOW_BYTES_PER_S, where a peer might time out waiting for a large one."""
REPAIR_BURST_S = 0.02
"""The unused time that repairs save up. A longer burst would delay clients."""


def _carry_on() -> None:
    """Does nothing, for transfers that can't be interrupted while they wait."""


class Throttle:
    """One bandwidth limit, which any thread may use."""

    def __init__(
        self, rate: Callable[[], int], then: RepairLoad | None = None, burst_s: float = BURST_S
    ) -> None:
        """`rate` returns the current limit in bytes per second, or 0 if there is none. The bytes of
        repairs must `then` pass a second limit."""
        self._rate = rate
        self._then = then
        self._lock = threading.Lock()
        self._bucket = TokenBucket(burst_s=burst_s)

    def is_limited(self) -> bool:
        return bool(self._rate())

    def is_free(self) -> bool:
        """Returns whether a transfer may skip `pace` for now."""
        return self._then is None and not self.is_limited()

    def packet_bytes(self, usual: int) -> int:
        """Returns the size of a batch of packets that suits the limit."""
        return SLOW_PACKET_BYTES if 0 < self._rate() < SLOW_BYTES_PER_S else usual

    def pace(self, count: int, check: Callable[[], None] = _carry_on) -> None:
        """Waits until `count` bytes may pass. `check` is called regularly, and ends the wait by
        raising an error."""
        check()
        if rate := self._rate():
            with self._lock:
                ticket = self._bucket.request(count, rate, time.monotonic())
            while wait_s := self._wait_s(ticket):
                time.sleep(min(wait_s, SLEEP_S))
                check()
        if self._then is not None:
            self._then.pace(count, check)

    def _wait_s(self, ticket: int) -> float:
        with self._lock:
            return self._bucket.wait_s(ticket, self._rate(), time.monotonic())


class RepairLoad:
    """The copies and reconstructions of one DataNode. It counts them, and slows them down for the
    clients. Any thread may use it."""

    def __init__(self, settings: Callable[[], LimitSettings]) -> None:
        self.activity = Activity()
        """The counters with the clients' latencies."""
        self.running = self.finished = 0
        """The numbers of this DataNode's own orders."""
        self.receiving = 0
        """The number of copies that other DataNodes are sending."""
        self._settings = settings
        self._lock = threading.Lock()
        self._running_bytes = self._passed_bytes = 0
        self._pace = RepairPace(time.monotonic())
        self._throttle = Throttle(lambda: self._pace.rate, burst_s=REPAIR_BURST_S)

    def begin(self, size_bytes: int) -> None:
        """Counts an order that will read so many bytes, until `end` is called."""
        with self._lock:
            self.running += 1
            self._running_bytes += size_bytes

    def end(self, size_bytes: int) -> None:
        with self._lock:
            self.running -= 1
            self.finished += 1
            self._running_bytes -= size_bytes

    @contextlib.contextmanager
    def one_arrival(self, check: Callable[[], None]) -> Iterator[None]:
        """Counts a copy that arrives, and waits for its turn."""
        with self._lock:
            self.receiving += 1
        try:
            self.pace(BLOCK_COST_BYTES, check)
            yield
        finally:
            with self._lock:
                self.receiving -= 1

    def pace(self, count: int, check: Callable[[], None] = _carry_on) -> None:
        """Works like `Throttle.pace`."""
        self._throttle.pace(count, check)
        self._observe(count)

    def room(self, volumes: int) -> RepairRoom:
        """Returns the work to ask for. Each heartbeat calls this, so the clients' usual latency is
        known when repairs begin."""
        self._observe(0)
        settings = self._settings()
        rates = (
            self._pace.rate,
            settings.transfer_bytes_per_s,
            settings.reconstruction_read_bytes_per_s,
            settings.reconstruction_write_bytes_per_s,
        )
        rate = min(filter(None, rates), default=0)
        return repair_room(self.running, self._running_bytes, rate, volumes)

    def _observe(self, passed_bytes: int) -> None:
        with self._lock:
            self._passed_bytes += passed_bytes
            if self._pace.is_due(now_s := time.monotonic()):
                totals = self.activity.totals(CLIENT_LATENCIES)
                self._pace.observe(now_s, self._passed_bytes, totals)


class Limits:
    """The limits of one DataNode. `settings` may be replaced at any time."""

    def __init__(
        self, settings: LimitSettings | None = None, balance_rate: Callable[[], int] = lambda: 0
    ) -> None:
        self.settings = settings or LimitSettings()
        self.balancing = Throttle(balance_rate)
        self.reads = Throttle(lambda: self.settings.read_bytes_per_s)
        self.writes = Throttle(lambda: self.settings.write_bytes_per_s)
        self.repairs = repairs = RepairLoad(lambda: self.settings)
        self.transfers = Throttle(lambda: self.settings.transfer_bytes_per_s, repairs)
        self.reconstruction_reads = Throttle(
            lambda: self.settings.reconstruction_read_bytes_per_s, repairs
        )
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
