"""Driver. Restores the retry cache for calls that were made before an image was saved (P4).

Replies are kept in memory and in the journal, but not in images. A NameNode that starts from a
recent image and takes over at once would execute a retried call twice if its first execution is in
the image; Hadoop's NameNode does so. Therefore the journal is read backwards, as far as the
lifetime of a reply reaches. The edits of a quiet cluster contain no times, so their age is
estimated from the number of rolls.

After a forward jump of the clock, only the last 5,000 edits of the image are sure to be read.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from contextlib import suppress

from hdfsd.base.config.sizes import Sizes
from hdfsd.base.errors import (
    CorruptData,
    HdfsdError,
    InvariantBroken,
    LinkError,
    QuorumLost,
    RemoteFault,
    RetriableError,
)
from hdfsd.base.ids import TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.journal import JournalReader
from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.ops import EditOp, StartLogSegmentOp, TimesOp
from hdfsd.journal.editlog.receipts import CallReader, receipt_in
from hdfsd.namenode.state.state import RETRY_ENTRIES_MAX, NameNodeState

log = logging.getLogger(__name__)

ROLL_PERIOD_MS = 120_000
UNPLANNED_ROLLS = 20
"""The allowance for the rolls of failovers, checkpoints and operators during a reply's lifetime."""


class RecentCalls:
    """Restores the retry cache when a NameNode starts. If a part of the journal is unreadable then,
    it reads that part when the NameNode takes over, after the journal's recovery."""

    def __init__(
        self, state: NameNodeState, clock: Clock, life_ms: int, roll_period_ms: int = -1
    ) -> None:
        self._state, self._clock, self._life_ms = state, clock, life_ms
        period_ms = ROLL_PERIOD_MS if roll_period_ms < 0 else max(1, roll_period_ms)
        self._rolls_max = UNPLANNED_ROLLS + 2 * life_ms // period_ms
        self._unread_txid: TxId | None = None
        self._expiry_ms: int | None = None
        """The monotonic time by which all calls in the image have expired, or None until
        `restore` has first returned. The image's date would be wrong after a jump of the clock."""

    async def restore(self, reader: JournalReader, *, is_recovered: bool) -> None:
        """Call this each time before new transactions are read. `is_recovered` says that this
        NameNode has recovered the journal to take over. Raises like `load_recent_calls`."""
        now_ms = self._clock.now_ms()
        if self._expiry_ms is None:
            await self.read(reader, self._state.applied_txid)
            self._expiry_ms = now_ms + self._life_ms
        elif is_recovered and self._unread_txid is not None and now_ms < self._expiry_ms:
            await self.read(reader, self._unread_txid)

    async def read(self, reader: JournalReader, last_txid: TxId) -> None:
        """Restores the calls up to this transaction."""
        unread: list[TxId] = []
        count = await load_recent_calls(
            self._state,
            reader,
            since_wall_ms=self._clock.wall_ms() - self._life_ms,
            now_ms=self._clock.now_ms(),
            last_txid=last_txid,
            on_unreadable=unread.append,
            rolls_max=self._rolls_max,
        )
        log.info("restored the retry cache from %d transactions before the image", count)
        self._unread_txid = max(unread, default=None)


async def load_recent_calls(
    state: NameNodeState,
    reader: JournalReader,
    *,
    since_wall_ms: int,
    now_ms: int,
    last_txid: TxId | None = None,
    on_unreadable: Callable[[TxId], None] = lambda txid: None,
    rolls_max: int = RETRY_ENTRIES_MAX,
) -> int:
    """Reads the journal backwards to `since_wall_ms`, from `last_txid` or else from the last
    transaction of the namespace. Returns the number of transactions that were read. Edits count as
    old once `rolls_max` segments without any time follow them.

    Reading ends early at a transaction that the journal does not serve. Unless the journal reports
    a lasting loss with CorruptData, `on_unreadable` gets the id, because a later read may succeed:
    a segment that a dead writer has left open may be unreadable until its recovery. Raises
    QuorumLost, LinkError or RemoteFault if the journal can't be reached.
    """
    if last_txid is None:
        last_txid = state.applied_txid
    next_txid, count, undated = (
        TxId(last_txid + 1),
        await _first_count(reader, last_txid, state.namespace.sizes),
        0,
    )
    gone_txid = 0  # The newest transaction known to be missing; bisection finds the others.
    is_asked_again = may_return = False
    while next_txid > gone_txid + 1 and last_txid - next_txid < RETRY_ENTRIES_MAX:
        half_txid = (gone_txid + next_txid) // 2 if gone_txid else 1
        first_txid = TxId(max(half_txid, next_txid - count))
        try:
            oldest_ms, rolls = await _restore_chunk(state, reader, (first_txid, next_txid), now_ms)
        except InvariantBroken:
            raise
        except HdfsdError as error:
            if not (is_asked_again or isinstance(error, CorruptData)):
                await reader.newest_txid()  # Raises unless only this part is missing.
                is_asked_again = True
                continue
            gone_txid, may_return = first_txid, not isinstance(error, CorruptData)
            log.debug("a read of the journal from transaction %d failed: %s", gone_txid, error)
            continue
        is_asked_again = False
        count, next_txid = last_txid + 1 - first_txid, first_txid
        undated = undated + rolls if oldest_ms is None else 0
        if undated >= rolls_max or (oldest_ms is not None and oldest_ms < since_wall_ms):
            return last_txid + 1 - next_txid
    if gone_txid:
        log.info("the journal does not serve the calls before transaction %d", next_txid)
    if may_return:
        on_unreadable(TxId(next_txid - 1))
    return last_txid + 1 - next_txid


async def _first_count(reader: JournalReader, last_txid: TxId, sizes: Sizes) -> int:
    """Returns the number of transactions for the first read."""
    if last_txid > sizes.probed_txns:
        with suppress(CorruptData, LinkError, QuorumLost, RemoteFault):  # The read will tell.
            found = await reader.manifest(TxId(last_txid - sizes.probed_txns))
            firsts = [one.first_txid for one in found if one.first_txid <= last_txid]
            if len(firsts) > sizes.recalled_segments:
                return last_txid + 1 - firsts[-sizes.recalled_segments]
    return sizes.recalled_txns


async def _restore_chunk(
    state: NameNodeState, reader: JournalReader, txids: tuple[TxId, TxId], now_ms: int
) -> tuple[int | None, int]:
    """Restores the calls in the transactions from `txids[0]` up to, but not including, `txids[1]`.
    Returns their earliest time, and the number of segments that begin among them."""
    next_txid, end_txid = txids
    oldest_ms: int | None = None
    rolls = 0
    # A receipt counts only with the edit after it, which may be the first one to be replayed.
    is_at_end = end_txid > state.applied_txid
    calls = state.replayed_calls if is_at_end else CallReader()
    while next_txid < end_txid or (next_txid == calls.awaited_txid and not is_at_end):
        chunk = await reader.edits(next_txid, max(1, end_txid - next_txid))
        where = f"the journal's transactions from {next_txid}"
        if not chunk.count:
            raise RetriableError(f"{where} are not known to be durable")
        for op, txid in codec.iter_ops(chunk.data, chunk.layout_version, 0, where):
            if next_txid <= txid < end_txid or (txid == calls.awaited_txid and not is_at_end):
                if (call := calls.completed_by(op, txid)) is not None:
                    state.recall(call, op, now_ms)
            if next_txid <= txid < end_txid:
                rolls += type(op) is StartLogSegmentOp
                oldest_ms = _time_of(op) if oldest_ms is None else oldest_ms
        next_txid = TxId(chunk.last_txid + 1)
    return oldest_ms, rolls


def _time_of(op: EditOp) -> int | None:
    """Returns the wall time of a call in milliseconds, or None if the edit does not contain it."""
    if isinstance(op, TimesOp):
        return None  # A client has chosen the times in this edit.
    if (receipt := receipt_in(op)) is not None:
        return receipt.wall_ms
    return getattr(op, "timestamp", None) or getattr(op, "mtime", None)
