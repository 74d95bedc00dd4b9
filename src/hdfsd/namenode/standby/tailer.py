"""Driver. Follows the journal: reads durable transactions and applies them."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable

from hdfsd.base.config.settings.namenode import TailSettings
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import LinkError, QuorumLost, RemoteFault
from hdfsd.base.ids import TxId
from hdfsd.base.logs.log_backoff import Absence
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.journal import EditsChunk, JournalReader
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.journal.rules.journal_content import EditsGone
from hdfsd.namenode.standby.replay import Apply, ApplyRun, replay

log = logging.getLogger(__name__)

STEP_MS = 50
"""The longest time for which edits are applied before other tasks get their turn. Counting edits is
not enough, because one with a deep path or a large deletion takes long."""
RETRY_MS_MAX = 500
"""The longest pause after a failed read, however long the period is."""


class Tailer:
    """The loop that keeps a namespace up to date. `applied_txid` returns the namespace's last
    transaction, and `apply` applies the next one."""

    def __init__(
        self,
        *,
        reader: JournalReader,
        apply: Apply,
        applied_txid: Callable[[], TxId],
        clock: Clock,
        settings: TailSettings,
        on_caught_up: Callable[[], None],
        prepare: Callable[[], Awaitable[None]],
        between_steps: Callable[[], Awaitable[None]] | None = None,
        apply_run: ApplyRun | None = None,
        sizes: Sizes = ORDINARY,
        wake: asyncio.Event | None = None,
        check: Callable[[EditsChunk, int], Awaitable[None]] | None = None,
    ) -> None:
        """Stores the callbacks. `on_caught_up` is called whenever the journal has nothing more.
        `prepare` is called before the journal is read, and its errors are treated like those of the
        journal. `between_steps` is called while no transaction is being applied. Setting `wake`
        ends the pause between two reads. `check` gets the result and the starting time of each
        read, before the edits are applied."""
        self._wake = wake or asyncio.Event()
        self._check = check
        self._reader = reader
        self._apply = apply
        self._step_end_ms = 0
        self._apply_run = apply_run
        self._sizes = sizes
        self._applied_txid = applied_txid
        self._clock = clock
        self._settings = settings
        self._on_caught_up = on_caught_up
        self._prepare = prepare
        self._between_steps = between_steps
        self.last_contact_ms = 0
        """Monotonic time of the last successful read of the journal; 0 before the first."""

    async def run(self) -> None:
        """Catches up every period until cancelled; a failed read is retried.

        Raises CorruptData or InvariantBroken when the transactions do not fit the namespace.
        """
        pause_ms, absence = self._settings.period_ms, None
        while True:
            try:
                applied = await self.catch_up(to_the_last=False)
                if absence is not None:
                    log.info("the journal can be read again")
                    absence = None
            except (QuorumLost, LinkError, RemoteFault) as error:
                absence = absence or Absence()
                if absence.failed(error, self._clock.now_ms()):
                    log.warning("can't read the journal: %s; trying again", error)
                applied = 0
            pause_ms = self._next_pause(pause_ms, applied)
            await self._pause(pause_ms if absence is None else min(pause_ms, RETRY_MS_MAX))

    async def _pause(self, pause_ms: int) -> None:
        timer = asyncio.get_running_loop().call_later(pause_ms / 1000, self._wake.set)
        try:
            await self._wake.wait()
        finally:
            timer.cancel()
            self._wake.clear()

    def _next_pause(self, pause_ms: int, applied: int) -> int:
        # Returns the next pause. An idle journal is read less and less often
        # (dfs.ha.tail-edits.period.backoff-max).
        if applied or self._settings.backoff_max_ms <= 0:
            return self._settings.period_ms
        return min(max(pause_ms, 1) * 2, self._settings.backoff_max_ms)

    def _apply_in_time(self, op: EditOp, txid: TxId) -> bool:
        return self._apply(op, txid) or self._clock.now_ms() >= self._step_end_ms

    async def catch_up(self, *, to_the_last: bool = True) -> int:
        """Applies all transactions that are durable now, and returns their number.

        With `to_the_last`, it reads until the journal has nothing more. Without it, it stops once a
        read has reached the end, although new edits may have arrived meanwhile. Reading those a few
        at a time would load the JournalNodes more than the writer does.
        """
        await self._prepare()
        total = 0
        while True:
            next_txid, asked_ms = TxId(self._applied_txid() + 1), self._clock.now_ms()
            try:
                chunk = await self._reader.edits(next_txid, self._settings.txns_per_call_max)
            except EditsGone as gone:
                if gone.absent:
                    reasons = dict.fromkeys(gone.absent, "no answer; it may have the only copy")
                    raise QuorumLost(gone.cause, reasons) from None
                raise
            if self._check is not None:
                await self._check(chunk, asked_ms)
            self.last_contact_ms = self._clock.now_ms()
            if not chunk.count:
                self._on_caught_up()
                return total
            where = f"the journal's transactions from {chunk.first_txid}"
            self._step_end_ms = self._clock.now_ms() + STEP_MS
            for _ in replay(
                chunk.data,
                chunk.layout_version,
                next_txid=next_txid,
                where=where,
                apply=self._apply_in_time,
                apply_run=self._apply_run,
                sizes=self._sizes,
            ):
                await asyncio.sleep(0)
                if self._between_steps is not None:
                    await self._between_steps()
                self._step_end_ms = self._clock.now_ms() + STEP_MS
            total += self._applied_txid() + 1 - next_txid
            if chunk.is_end and not to_the_last:
                self._on_caught_up()
                return total
