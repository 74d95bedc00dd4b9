"""Driver. Holds the retries of clients on a standby while no NameNode is active.

The other NameNodes are asked for their state only while calls are held. The decisions are in
namenode.ha.takeover_wait.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from functools import partial

from hdfsd.base.errors import ConnectFailed, DeadlineExceeded, HdfsdError, OutcomeUnknown
from hdfsd.base.ports.clock import Clock
from hdfsd.journal.rules.members import MISSES_JOURNALS
from hdfsd.namenode.ha.takeover_wait import PeerState, TakeoverWait, Verdict
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import ha_service
from hdfsd.protocol.wire.methods import Memory

log = logging.getLogger(__name__)

ANSWER_MS = 200
"""The time in which the other NameNodes must report their state."""
POLL_MS = 10


class HeldRetries:
    """The held calls of one NameNode. `peers` are clients of HAServiceProtocol."""

    def __init__(
        self,
        wait: TakeoverWait,
        *,
        state: NameNodeState,
        peers: Sequence[RpcClient],
        clock: Clock,
        is_becoming_active: Callable[[], bool],
        is_writer_silent: Callable[[], Awaitable[bool]] | None = None,
    ) -> None:
        """`is_writer_silent` asks the JournalNodes about a NameNode that does not answer."""
        self._is_writer_silent = is_writer_silent
        self._wait = wait
        self._state = state
        self._peers = peers
        self._clock = clock
        self._is_becoming_active = is_becoming_active
        self._held: list[tuple[Call, asyncio.Future[bool]]] = []
        self._has_calls = asyncio.Event()

    def hold(self, call: Call) -> asyncio.Future[bool] | None:
        """Returns a future that says whether to serve the call, or None to refuse it now."""
        if call.method.facts.memory is Memory.LOCAL:
            return None  # The journal would not show that another NameNode has answered a copy.
        if not self._wait.admit(
            call.retry_count,
            held=len(self._held),
            is_becoming_active=self._is_becoming_active(),
            txid=self._state.applied_txid,
            now_ms=self._clock.now_ms(),
        ):
            return None
        future: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        self._held.append((call, future))
        self._has_calls.set()
        call.on_disconnect(self, partial(self._abandon, call.connection))
        return future

    def _abandon(self, connection: object) -> None:
        """Refuses the calls of a closed connection, whose client may go on elsewhere."""
        for call, future in self._held:
            if call.connection is connection and not future.done():
                future.set_result(False)

    async def run(self) -> None:
        """Ends each wait with its verdict, until cancelled."""
        while True:
            await self._has_calls.wait()
            began_ms = self._clock.now_ms()
            verdict = await self._decide()
            while verdict is Verdict.WAIT:
                await asyncio.sleep(POLL_MS / 1000)
                verdict = await self._decide()
            held, self._held = self._held, []
            self._has_calls.clear()
            for _, future in held:
                if not future.done():
                    future.set_result(verdict is Verdict.SERVE)
            log.log(
                logging.INFO if verdict in (Verdict.SERVE, Verdict.EXPIRED) else logging.DEBUG,
                "held %d retried calls for up to %d ms: %s",
                len(held),
                self._clock.now_ms() - began_ms,
                verdict.value,
            )

    async def _decide(self) -> Verdict:
        is_chosen = self._is_becoming_active() or self._state.is_active
        peers = [] if is_chosen else await self._until_chosen(self._ask_about_peers())
        return self._wait.decide(
            self._state.ha_state,
            peers,
            is_becoming_active=self._is_becoming_active(),
            txid=self._state.applied_txid,
            now_ms=self._clock.now_ms(),
        )

    async def _until_chosen(self, question: Awaitable[list[PeerState]]) -> list[PeerState]:
        """Returns the answer, or no state as soon as this NameNode is active."""
        asking = asyncio.ensure_future(question)
        try:
            while not asking.done() and not self._state.is_active:
                await asyncio.wait({asking}, timeout=POLL_MS / 1000)
            return asking.result() if asking.done() else []
        finally:
            asking.cancel()

    async def _ask_about_peers(self) -> list[PeerState]:
        peers = await self._ask_peers()
        ask = self._is_writer_silent
        if PeerState.UNKNOWN in peers and ask is not None and await ask():
            return [PeerState.GONE if peer is PeerState.UNKNOWN else peer for peer in peers]
        return peers

    async def _ask_peers(self) -> list[PeerState]:
        """Asks all other NameNodes at once, and returns early if one of them is active."""
        asking = [asyncio.ensure_future(state_of_peer(peer)) for peer in self._peers]
        found: list[PeerState] = []
        pending = set(asking)
        try:
            async with asyncio.timeout(ANSWER_MS / 1000):
                while pending and PeerState.ACTIVE not in found:
                    done, pending = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
                    found += [task.result() for task in done]
        except TimeoutError:
            found.append(PeerState.UNKNOWN)
        finally:
            for task in asking:
                task.cancel()
        return found


async def state_of_peer(peer: RpcClient) -> PeerState:
    request = ha_service.GetServiceStatusRequestProto()
    try:
        # This deadline is later than the caller's, so a connection that hangs is not taken as gone.
        status = await peer.call("getServiceStatus", request, deadline_ms=10 * ANSWER_MS)
    except DeadlineExceeded:
        return PeerState.UNKNOWN
    except ConnectFailed, OutcomeUnknown:
        return PeerState.GONE
    except HdfsdError:
        return PeerState.UNKNOWN
    if details_in(status).get(MISSES_JOURNALS):
        return PeerState.UNKNOWN
    return PeerState.ACTIVE if status.state == ha_service.ACTIVE else PeerState.NOT_ACTIVE
