"""Driver. Adds entries to one ledger, and replaces bookies that fail. Enforces P1, P2.

If no other bookie is left, writing goes on as long as an ack quorum of each entry answers, and the
failed bookie gets the next entries again once it is back.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from hdfsd.base.deadlines import Deadline
from hdfsd.base.errors import HdfsdError, LinkError, QuorumLost
from hdfsd.journal.bookkeeper import ledgers
from hdfsd.journal.bookkeeper.bookies import BookieError, Bookies, LedgerFenced
from hdfsd.journal.bookkeeper.ledger_client import LedgerClient
from hdfsd.journal.bookkeeper.ledgers import Ledger
from hdfsd.journal.bookkeeper.quorums import replaced
from hdfsd.journal.bookkeeper.tail import PendingEntry, Tail

log = logging.getLogger(__name__)

RETRY_S = 0.2
MOMENT_S = 0.2
"""How long a bookie may take to accept a connection if enough others have answered."""


@dataclass(slots=True)
class Addition:
    """The bookkeeping of one entry that is being added, with the future on which its caller
    waits."""

    mark: int
    """The last txid up to the end of this entry."""
    done: asyncio.Future[None]
    begun_ms: int


class LedgerWriter:
    """The writer of one ledger. With `recovering`, it writes to a ledger that a recovery has
    fenced. A change of the ensemble then reaches ZooKeeper only when the ledger is closed."""

    def __init__(
        self,
        ledger: Ledger,
        last_confirmed: int,
        client: LedgerClient,
        *,
        recovering: bool = False,
    ) -> None:
        self.ledger = ledger
        self.tail: Tail[Addition] = Tail(ledger.quorums, ledger.ensemble, last_confirmed)
        self.failed: dict[str, str] = {}
        """The members of the ensemble that failed, with the reason."""
        self.acked: dict[str, int] = {}
        """The last txid of the newest entry that each bookie has acknowledged."""
        self.confirmed_mark = 0
        """The last txid of the newest entry that is confirmed."""
        self.lost: QuorumLost | None = None
        """The error after which no entry will be confirmed any more, if there was one."""
        self._client = client
        self._bookies = client.bookies
        self._lost_ms = client.settings.lost_ms
        self._recovering = recovering
        self._repairing: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._deadline: Deadline | None = None
        self._watched: PendingEntry[Addition] | None = None
        """The oldest entry when `_deadline` was set."""

    def add(self, packet: bytes, mark: int) -> asyncio.Future[None]:
        """Sends the next entry, whose last txid is `mark`. The future is done when it is confirmed,
        or fails with QuorumLost."""
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        if self.lost is not None:
            done.set_exception(QuorumLost("write after the loss of the quorum", self.lost.reasons))
            return done
        entry = self.tail.add(packet, Addition(mark, done, self._client.clock.now_ms()))
        for bookie in self.tail.members(entry.entry_id):
            self._send(entry, bookie)
        if self._timer is None:
            self._check_deadline()
        return done

    async def close(self) -> None:
        """Stops sending entries. Cancels a change of the ensemble that has begun, and waits for it
        to end."""
        if self._timer is not None:
            self._timer.cancel()
        self._lose(
            QuorumLost("write", {self._client.store.path: "the journal is closed"}), logging.DEBUG
        )
        if self._repairing is not None:
            self._repairing.cancel()
            await asyncio.gather(self._repairing, return_exceptions=True)

    # Answers

    def _send(self, entry: PendingEntry[Addition], bookie: str) -> None:
        answer = self._bookies.add(
            bookie,
            self.ledger.ledger_id,
            entry.entry_id,
            entry.packet,
            recovering=self._recovering,
        )
        answer.add_done_callback(partial(self._answered, entry, bookie))

    def _answered(
        self, entry: PendingEntry[Addition], bookie: str, answer: asyncio.Future[None]
    ) -> None:
        error = None if answer.cancelled() else answer.exception()
        if self.lost is not None or answer.cancelled():
            return
        if error is None:
            self.acked[bookie] = max(self.acked.get(bookie, 0), entry.owner.mark)
            self._confirm(self.tail.acknowledge(entry, bookie))
        elif isinstance(error, LedgerFenced):
            self._lose(QuorumLost("write: another writer has taken over", {bookie: str(error)}))
        elif bookie in self.tail.ensemble:
            if bookie not in self.failed:
                log.warning("bookie %s failed: %s", bookie, error)
            self.failed[bookie] = str(error)
            if self._repairing is None:
                self._repairing = asyncio.get_running_loop().create_task(self._repair())

    def _confirm(self, entries: Iterable[PendingEntry[Addition]]) -> None:
        for entry in entries:
            self.confirmed_mark = entry.owner.mark
            if not entry.owner.done.done():
                entry.owner.done.set_result(None)

    # Bookies that fail

    async def _repair(self) -> None:
        """Replaces failed bookies, or waits until they are back."""
        try:
            while self.lost is None and any(b in self.failed for b in self.tail.ensemble):
                spares: list[str] = []
                with suppress(LinkError):  # Writing to the remaining bookies needs no ZooKeeper.
                    spares = await self.spares(len(self.failed))
                if spares:
                    await self._replace(spares)
                else:
                    await asyncio.sleep(RETRY_S)
                    await self._try_again()
        except Exception as error:
            # Any error ends the writer: without this task, a failed bookie would stay in the
            # ensemble.
            reasons = error.reasons if isinstance(error, QuorumLost) else None
            reasons = reasons or {self._client.store.path: str(error)}
            self._lose(QuorumLost("replacing a bookie", reasons))
            if not isinstance(error, HdfsdError):
                raise
        finally:
            self._repairing = None

    async def spares(self, count: int) -> list[str]:
        """Returns up to `count` bookies that answer and are not in the ensemble."""
        others = [b for b in await self._bookies.registered() if b not in self.tail.ensemble]
        return await reachable(self._bookies, others, count)

    async def _replace(self, spares: list[str]) -> None:
        tail = self.tail
        before, after = tail.ensemble, replaced(tail.ensemble, self.failed, spares)
        first_entry = tail.hold()
        if self._recovering:
            metadata = ledgers.with_ensemble(self.ledger.metadata, first_entry, after)
            self.ledger = Ledger(self.ledger.ledger_id, metadata, self.ledger.version)
        else:
            ledger = await self._client.store.change(
                self.ledger, lambda metadata: ledgers.with_ensemble(metadata, first_entry, after)
            )
            if not ledger.is_open:
                reason = "it is being recovered: another writer has taken over"
                raise QuorumLost("write", {f"ledger {ledger.ledger_id}": reason})
            self.ledger = ledger
        log.warning(
            "ledger %d uses bookies %s instead of %s from entry %d on",
            self.ledger.ledger_id,
            ", ".join(b for b in after if b not in before),
            ", ".join(f"{b} ({self.failed[b]})" for b in before if b not in after),
            first_entry,
        )
        self.failed = {b: reason for b, reason in self.failed.items() if b in after}
        confirmed, missing = tail.change(after)
        self._confirm(confirmed)
        for entry, bookie in missing:
            self._send(entry, bookie)

    async def _try_again(self) -> None:
        """Sends failed bookies what they missed, if they can be reached again."""
        for bookie in await reachable(self._bookies, list(self.failed), len(self.failed)):
            del self.failed[bookie]
            log.info("bookie %s is back", bookie)
            for entry in list(self.tail):
                if bookie in self.tail.members(entry.entry_id) and bookie not in entry.acked:
                    self._send(entry, bookie)

    # The loss of the quorum

    def _lose(self, error: QuorumLost, level: int = logging.ERROR) -> None:
        if self.lost is not None:
            return
        self.lost = error
        log.log(level, "%s", error)
        for entry in self.tail.drain():
            if not entry.owner.done.done():
                entry.owner.done.set_exception(QuorumLost(error.what, error.reasons))
                # There may be no waiter: keep asyncio from logging the error.
                entry.owner.done.exception()

    def _check_deadline(self) -> None:
        """Enforces the time limit of the oldest entry; runs while entries are waiting."""
        self._timer = None
        oldest = self.tail.oldest
        if oldest is None:
            self._deadline = self._watched = None
            return
        now_ms = self._client.clock.now_ms()
        if self._deadline is None or self._watched is not oldest:
            self._deadline = Deadline(now_ms, self._lost_ms)
            self._watched = oldest
        wait_ms = self._deadline.check(now_ms)
        if wait_ms == 0:
            self._lose(too_few(self.tail.quorums.ack, self.failed, self._lost_ms))
            return
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(wait_ms / 1000, self._check_deadline)


def too_few(needed: int, failed: dict[str, str], waited_ms: int) -> QuorumLost:
    return QuorumLost(
        f"Not enough non-faulty bookies available: {needed} must store each edit, but fewer"
        f" did in {waited_ms} ms",
        failed or {"bookies": "no other is registered in ZooKeeper"},
    )


async def reachable(
    bookies: Bookies, candidates: list[str], count: int, enough: int | None = None
) -> list[str]:
    """Returns the first `count` candidates that answer. Once `enough` have answered, the others get
    only MOMENT_S."""
    enough, left, found = enough or count, list(candidates), list[str]()
    asked: dict[asyncio.Future[None], str] = {}
    try:
        while len(found) < count and (left or asked):
            while left and len(found) + len(asked) < count:
                bookie = left.pop(0)
                asked[asyncio.ensure_future(bookies.reach(bookie))] = bookie
            timeout = MOMENT_S if len(found) >= enough else None
            done, _ = await asyncio.wait(
                asked, timeout=timeout, return_when=asyncio.FIRST_COMPLETED
            )
            if not done:
                break
            for answer in done:
                bookie = asked.pop(answer)
                with suppress(BookieError):
                    answer.result()
                    found.append(bookie)
    finally:
        for answer in asked:
            answer.cancel()
    return found
