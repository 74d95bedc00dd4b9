"""Core. Decides who holds a lease, from what one controller has read and when.

Expiry. A lease has expired when the controller has seen it unchanged for its whole duration, by its
own monotonic clock. Times that other machines wrote are never compared, so wall clocks do not
matter. The count starts again after a long gap between two reads: the store may have been down, and
then the holder could not renew either.

Restored backups. Every write gives the record a new random id, its stamp. A store that shows a
stamp which was already replaced, or no record at all, has lost writes. The last record before that
loss stays valid, so its holder keeps the lock and its breadcrumb still names the NameNode to fence.
A controller that never saw the backup's stamp takes it for a new write; then only the journal's
epochs exclude a second writer (P2).
"""

from __future__ import annotations

from collections import deque
from dataclasses import replace

from hdfsd.base.errors import OutcomeUnknown
from hdfsd.base.ports.coordination import Breadcrumb
from hdfsd.base.ports.lease_store import Holder, Record, Stored

READS_PER_LEASE = 4
"""The number of reads, and of renewals, in the duration of a lease."""
STAMPS_MAX = 4096
"""The number of replaced stamps that are remembered. A failover replaces about three."""


class LeaseObserver:
    """One controller's knowledge of the election. It outlasts the controller's sessions."""

    def __init__(self, duration_ms: int) -> None:
        self._duration_ms = duration_ms
        self.record: Record | None = None
        """The valid record, or None if there has never been one."""
        self.is_restored = False
        """Whether the store has an older record than the valid one."""
        self._replaced: deque[str] = deque(maxlen=STAMPS_MAX)
        self._stored: Stored | None = None
        self._read_ms = 0
        self._unchanged_since_ms = 0

    def observe(self, stored: Stored, now_ms: int) -> None:
        """Takes the store's answer. Answers must come in the order in which the store gave them."""
        if stored != self._stored or self._was_away(now_ms):
            self._unchanged_since_ms = now_ms
        self._stored, self._read_ms = stored, now_ms
        self.is_restored = self._is_from_the_past(stored.record)
        if stored.record is None or self.is_restored:
            return
        if self.record is not None and self.record.stamp != stored.record.stamp:
            self._replaced.append(self.record.stamp)
        self.record = stored.record

    @property
    def _named_holder(self) -> Holder | None:
        return None if self.record is None else self.record.holder

    def _was_away(self, now_ms: int) -> bool:
        return now_ms - self._read_ms > self._lease_ms() / 2

    def _is_from_the_past(self, found: Record | None) -> bool:
        return self.record is not None and (found is None or found.stamp in self._replaced)

    def _lease_ms(self) -> int:
        holder = self._named_holder
        return holder.duration_ms if holder and holder.duration_ms else self._duration_ms

    def _left_ms(self) -> int | None:
        """Returns how much of the lease was left at the last read. Returns None if there is no
        holder, or if the store ends the lease by itself."""
        holder = self._named_holder
        if holder is None or (holder.duration_ms is None and not self.is_restored):
            return None
        return self._unchanged_since_ms + self._lease_ms() - self._read_ms

    def holder(self, session: str) -> Holder | None:
        """Returns the holder of the lock, or None if `session` may take it. A session's own lease
        is valid until it is replaced, because its renewal and a takeover can't both succeed."""
        holder, left_ms = self._named_holder, self._left_ms()
        if holder is None or holder.session == session or left_ms is None or left_ms > 0:
            return holder
        return None

    def is_held_by(self, session: str) -> bool:
        holder = self.holder(session)
        return holder is not None and holder.session == session

    def breadcrumb(self) -> Breadcrumb | None:
        if self.record is None or self.record.breadcrumb is None:
            return None
        return Breadcrumb(self.record.breadcrumb, self.record.breadcrumb_version)

    def pause_ms(self) -> int:
        """Returns the time until the next read, which is no later than the end of the lease."""
        usual_ms = min(self._lease_ms(), self._duration_ms) // READS_PER_LEASE
        left_ms = self._left_ms()
        return left_ms if left_ms is not None and 0 < left_ms < usual_ms else usual_ms

    # Each of these methods returns the record to write, or None if nothing is to be written. The
    # write must be a compare-and-swap against the last answer.

    def formatted(self, *, keep: bool) -> Record | None:
        if self.record is None:
            return Record("")
        return None if keep else Record("", breadcrumb_version=self.record.breadcrumb_version + 1)

    def locked(self, session: str, data: bytes) -> Record | None:
        if self.record is None or self.holder(session) is not None:
            return None
        return replace(self.record, holder=Holder(session, data, self._duration_ms))

    def seized(self, session: str, holder: bytes, data: bytes) -> Record | None:
        record, named = self.record, self._named_holder
        if record is None or named is None or not named.data == record.breadcrumb == holder:
            return None
        own = Holder(session, data, self._duration_ms)
        return replace(record, holder=own, breadcrumb_version=record.breadcrumb_version + 1)

    def unlocked(self, session: str) -> Record | None:
        if self.record is None or not self.is_held_by(session):
            return None
        return replace(self.record, holder=None)

    def repaired(self, session: str) -> Record | None:
        """Returns the record that the holder writes back into a restored store."""
        return self.record if self.is_restored and self.is_held_by(session) else None

    def with_breadcrumb(self, session: str, data: bytes | None, version: int | None) -> Record:
        """Replaces that version of the breadcrumb. If `data` is None, the breadcrumb is deleted and
        the lock with it. Raises OutcomeUnknown unless the session holds the lock (F1)."""
        if self.record is None or not self.is_held_by(session):
            raise OutcomeUnknown("the breadcrumb can't be changed without the lock")
        found = self.breadcrumb()
        if (found and found.version) != version:
            raise OutcomeUnknown("the breadcrumb was changed by another process")
        holder = None if data is None else self.record.holder
        return Record("", holder, data, self.record.breadcrumb_version + 1)
