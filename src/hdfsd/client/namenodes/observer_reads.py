"""Core. Decides which NameNode a read goes to if there may be observers
(ObserverReadProxyProvider).

A client must be able to read what it has written, and never older data than it has already read.
Each reply therefore carries the last transaction that its NameNode has applied, and each call the
last one that this client knows of; an observer answers once it has applied that one. So a client
must ask the active NameNode for its state before the first read (msync), and again whenever its
knowledge is too old.

`Observers` is shared by all calls of a client; an `ObserverRead` controls one read:

    reading = ObserverRead(observers, now_ms)
    while True:
        step = reading.next(now_ms)     # carry it out and report the result
        ...                             # READ_ACTIVE ends the loop
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum


class ReadAction(Enum):
    MSYNC = "msync"
    """Ask the active NameNode for its last transaction; then call `Observers.active_replied`."""
    PROBE = "probe"
    """Ask the NameNode for its state; then call `Observers.probed`."""
    READ_OBSERVER = "read from the observer"
    """Send the read to this NameNode; if it fails, call `ObserverRead.failed`."""
    READ_ACTIVE = "read from the active"


@dataclass(frozen=True, slots=True)
class ReadStep:
    action: ReadAction
    reason: str
    index: int = -1
    """The index of the NameNode, for PROBE and READ_OBSERVER."""


class Observers:
    """Which NameNode gets the reads, and how recent this client's
    knowledge of the active one is."""

    def __init__(self, order: Sequence[int], *, auto_msync_ms: int, probe_ms: int) -> None:
        """Starts without knowledge of any NameNode. `order` holds the indexes of all NameNodes, in
        the order in which they are tried."""
        self._order = tuple(order)
        self._auto_msync_ms = auto_msync_ms
        self._probe_ms = probe_ms
        self._position = 0
        self._is_observer: bool | None = None
        """Whether the current NameNode is an observer; None if unknown."""
        self._active_replied_ms: float | None = None
        self._no_observer_ms: float | None = None

    def __len__(self) -> int:
        return len(self._order)

    @property
    def current(self) -> int:
        return self._order[self._position]

    @property
    def is_observer(self) -> bool | None:
        return self._is_observer

    def may_find_observer(self, now_ms: float) -> bool:
        """Returns False if a recent search found no observer."""
        return self._no_observer_ms is None or now_ms - self._no_observer_ms >= self._probe_ms

    def must_msync(self, now_ms: float) -> bool:
        replied_ms, period_ms = self._active_replied_ms, self._auto_msync_ms
        if replied_ms is None or period_ms == 0:
            return True
        return 0 < period_ms < now_ms - replied_ms

    def active_replied(self, now_ms: float) -> None:
        """Records a reply of the active NameNode. Every reply contains its last transaction."""
        self._active_replied_ms = now_ms

    def probed(self, index: int, *, is_observer: bool) -> None:
        """Records the state of a NameNode; one that does not answer is not an observer."""
        if index == self.current:
            self._is_observer = is_observer

    def skip(self, index: int) -> None:
        """Switches to the next NameNode, unless another call has done so already."""
        if index == self.current:
            self._position = (self._position + 1) % len(self._order)
            self._is_observer = None

    def observer_found(self) -> None:
        """Records that an observer was found."""
        self._no_observer_ms = None

    def no_observer_found(self, now_ms: float) -> None:
        self._no_observer_ms = now_ms


class ObserverRead:
    """One read: it tries each NameNode once, then it goes to the active one."""

    def __init__(self, observers: Observers, now_ms: float) -> None:
        self._observers = observers
        self._tries_observers = observers.may_find_observer(now_ms)
        self._synced = not observers.must_msync(now_ms)
        self._untried = len(observers)
        self._failures = 0
        self._needs_active = False

    def next(self, now_ms: float) -> ReadStep:
        observers = self._observers
        if not self._tries_observers:
            return ReadStep(ReadAction.READ_ACTIVE, "no observer was found recently")
        if not self._synced:
            self._synced = True
            return ReadStep(ReadAction.MSYNC, "the last known transaction is too old")
        while self._untried and not self._needs_active:
            index, is_observer = observers.current, observers.is_observer
            if is_observer is None:
                return ReadStep(ReadAction.PROBE, "its HA state is unknown", index)
            self._untried -= 1
            if is_observer:
                observers.observer_found()
                return ReadStep(ReadAction.READ_OBSERVER, "it is an observer", index)
            observers.skip(index)
        return self._read_active(now_ms)

    def failed(self, index: int, *, on_active: bool = False) -> None:
        """Records that the observer did not serve the read. `on_active` means that it replied that
        the active NameNode must answer."""
        if on_active:
            self._needs_active = True
            return
        self._failures += 1
        self._observers.skip(index)

    def _read_active(self, now_ms: float) -> ReadStep:
        if self._needs_active:
            return ReadStep(ReadAction.READ_ACTIVE, "the observer can't answer this call")
        if self._failures:
            return ReadStep(ReadAction.READ_ACTIVE, f"{self._failures} observers failed")
        self._observers.no_observer_found(now_ms)
        return ReadStep(ReadAction.READ_ACTIVE, "there is no observer")
