"""Driver. Consistent reads of an observer: each waits for the transactions that its caller has
seen.

The state id of a caller is the last transaction in any reply that it got from a NameNode; that of
the observer is the last one that it has applied. Source: Hadoop's GlobalStateIdContext, and the
requeueing of calls in its Server.

An observer answers a request without a state id with StandbyException, and with RetriableException
if it is too far behind.
"""

from __future__ import annotations

import asyncio
from heapq import heapify, heappop, heappush

from hdfsd.base.errors import RetriableError, StandbyError
from hdfsd.base.ids import TxId

WAIT_MS = 20_000
"""How long a caller is assumed to wait: twice ipc.client.connection.maxidletime."""
TXNS_PER_S = 10_000
"""The number of transactions that Hadoop expects an observer to replay in a second."""
SERVER_SHARE = 0.8
"""The server's part of that time; the rest is for the network."""
BEHIND_TXNS_MAX = int(SERVER_SHARE * TXNS_PER_S * WAIT_MS / 1000)


def txns_to_wait_for(state_id: int | None, applied_txid: int) -> int:
    """Returns how many transactions a caller is ahead of this observer. If this is 0, the read can
    be answered at once.

    Raises StandbyError for a caller that sends no state id (its proxy provider does not support
    observers), and RetriableError for one that is too far ahead.
    """
    if state_id is None:
        raise StandbyError(
            "Observer Node received request without stateId. This mostly likely is because client"
            " is not configured with ObserverReadProxyProvider"
        )
    ahead = state_id - applied_txid
    if ahead > BEHIND_TXNS_MAX:
        raise _too_far_behind(state_id, applied_txid)
    return max(ahead, 0)


def _too_far_behind(state_id: int, applied_txid: int) -> RetriableError:
    return RetriableError(
        f"Observer Node is too far behind: serverStateId = {applied_txid}"
        f" clientStateId = {state_id}"
    )


class ObserverReads:
    """Reads that wait for transactions, in the order of their state ids."""

    def __init__(self) -> None:
        self.applied_txid = TxId(0)
        self._waiting: list[tuple[int, int, asyncio.Future[None]]] = []
        self._count = 0

    def __len__(self) -> int:
        return len(self._waiting)

    def wait_for(self, state_id: int | None, applied_txid: TxId) -> asyncio.Future[None] | None:
        """Returns None if the read can be answered now, otherwise a future to wait for, which may
        fail as `txns_to_wait_for` does."""
        if not txns_to_wait_for(state_id, applied_txid):
            return None
        assert state_id is not None
        loop = asyncio.get_running_loop()
        future: asyncio.Future[None] = loop.create_future()
        self.applied_txid = applied_txid
        self._count += 1
        heappush(self._waiting, (state_id, self._count, future))
        timer = loop.call_later(WAIT_MS / 1000, self._give_up, state_id, future)
        future.add_done_callback(lambda _: timer.cancel())
        return future

    def reached(self, applied_txid: TxId) -> None:
        """Releases the reads that waited for transactions up to `applied_txid`."""
        self.applied_txid = applied_txid
        while self._waiting and self._waiting[0][0] <= applied_txid:
            future = heappop(self._waiting)[2]
            if not future.done():
                future.set_result(None)

    def fail_all(self, error: StandbyError) -> None:
        """Fails all waiting reads: this NameNode is no longer an observer."""
        waiting, self._waiting = self._waiting, []
        for _, _, future in waiting:
            if not future.done():
                future.set_exception(error)

    def _give_up(self, state_id: int, future: asyncio.Future[None]) -> None:
        if not future.done():
            future.set_exception(_too_far_behind(state_id, self.applied_txid))
        # The transaction may never come: remove all reads that have ended.
        self._waiting = [waiting for waiting in self._waiting if not waiting[2].done()]
        heapify(self._waiting)
