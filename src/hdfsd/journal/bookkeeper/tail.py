"""Core. The entries of an open ledger that are not confirmed yet. Enforces P1.

An entry is confirmed when `ack` of its bookies have it and the previous entry is confirmed. If a
bookie is replaced, the new bookie is responsible for everything that is not confirmed at that
moment. Until ZooKeeper has the new ensemble, no entry is confirmed: a recovery would look for it at
bookies that may lack it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field

from hdfsd.base.errors import ensure
from hdfsd.journal.bookkeeper.quorums import Quorums, write_set


@dataclass(slots=True)
class PendingEntry[T]:
    entry_id: int
    packet: bytes
    owner: T
    acked: set[str] = field(default_factory=set)
    """The bookies that have acknowledged the entry."""


class Tail[T]:
    def __init__(self, quorums: Quorums, ensemble: tuple[str, ...], last_confirmed: int) -> None:
        self.quorums = quorums
        self.ensemble = ensemble
        self.last_confirmed = last_confirmed
        self._pending: deque[PendingEntry[T]] = deque()
        self._held = False

    def __iter__(self) -> Iterator[PendingEntry[T]]:
        return iter(self._pending)

    @property
    def next_entry(self) -> int:
        return self.last_confirmed + len(self._pending) + 1

    @property
    def oldest(self) -> PendingEntry[T] | None:
        return self._pending[0] if self._pending else None

    def members(self, entry_id: int) -> tuple[str, ...]:
        """Returns the bookies that an entry is sent to."""
        return tuple(self.ensemble[place] for place in write_set(entry_id, self.quorums))

    def add(self, packet: bytes, owner: T) -> PendingEntry[T]:
        entry = PendingEntry(self.next_entry, packet, owner)
        self._pending.append(entry)
        return entry

    def acknowledge(self, entry: PendingEntry[T], bookie: str) -> list[PendingEntry[T]]:
        """Records that a bookie has the entry. Returns the entries that this confirms, in order."""
        entry.acked.add(bookie)
        return self._confirm()

    def hold(self) -> int:
        """Stops confirming entries before a change of the ensemble. Returns the first entry that
        the new ensemble is responsible for."""
        ensure("P1", not self._held, "the ensemble is being changed")
        self._held = True
        return self.last_confirmed + 1

    def change(
        self, ensemble: tuple[str, ...]
    ) -> tuple[list[PendingEntry[T]], list[tuple[PendingEntry[T], str]]]:
        """Switches to an ensemble that ZooKeeper has stored. Returns the entries that are confirmed
        now, and those that the new members need."""
        ensure("P1", self._held, "the change was not prepared")
        new = set(ensemble) - set(self.ensemble)
        self.ensemble, self._held = ensemble, False
        confirmed = self._confirm()
        missing = [
            (entry, bookie)
            for entry in self._pending
            for bookie in self.members(entry.entry_id)
            if bookie in new and bookie not in entry.acked
        ]
        return confirmed, missing

    def drain(self) -> list[PendingEntry[T]]:
        """Removes and returns all pending entries."""
        pending = list(self._pending)
        self._pending.clear()
        return pending

    def _confirm(self) -> list[PendingEntry[T]]:
        confirmed = []
        while self._pending and not self._held:
            entry = self._pending[0]
            if len(entry.acked.intersection(self.members(entry.entry_id))) < self.quorums.ack:
                break
            confirmed.append(self._pending.popleft())
            self.last_confirmed = entry.entry_id
        return confirmed
