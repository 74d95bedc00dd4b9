"""Driver. Lets an observer catch up before a read that carries no state id. Enforces F5.

Clients of WebHDFS and /fsck can't send the last txid that they have seen, and an observer does not
wait for that txid in getQuotaUsage, which Hadoop does not mark as coordinated.

For these reads, the observer asks the active NameNode for its last transaction, and replays the
journal up to it. If that fails, StandbyException sends the client to the next NameNode.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence

from hdfsd.base.errors import HdfsdError, StandbyError
from hdfsd.base.ids import Address
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.methods import Category
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, Method

ROUND_MS = 3_000
"""The time limit for asking the active NameNode and replaying."""
PAUSE_MS, PAUSE_MAX_MS = 2, 100
"""The first and the longest pause between two reads of the journal."""


class CurrentReads:
    """The rounds in which an observer catches up. Reads that arrive during one round share the
    next, so the active NameNode gets one question at a time."""

    def __init__(
        self,
        state: NameNodeState,
        peers: Sequence[Address],
        connect: Callable[[Address], RpcClient],
        read_journal: Callable[[], None],
    ) -> None:
        """`connect` returns a client of ClientProtocol, and `read_journal` ends the tailer's
        pause."""
        self._state = state
        self._peers = peers
        self._connect = connect
        self._read_journal = read_journal
        self._clients: list[RpcClient] = []
        self._active: RpcClient | None = None
        """The client of the NameNode that answered in the last round."""
        self._one_round = asyncio.Lock()
        self._begun = self._finished = 0
        """The numbers of the last round that has begun, and of the last that has a result."""
        self._failure = ""

    def wait(self, method: Method) -> Awaitable[None] | None:
        """Returns an awaitable that ends once the observer has caught up, or None if the call need
        not wait. This is the stage `catch_up` of rpc.policy.Stages."""
        if self._state.ha_state is not HAState.OBSERVER:
            return None
        is_read = method.protocol == CLIENT_PROTOCOL and method.facts.category is Category.READ
        return self._catch_up() if is_read else None

    async def close(self) -> None:
        for client in self._clients:
            await client.close()

    async def _catch_up(self) -> None:
        # A round that has begun already may have missed a change that preceded this read.
        needed = self._begun + 1
        async with self._one_round:
            if self._finished < needed:
                self._begun += 1
                self._failure = await self._run_round()
                self._finished = self._begun
            if self._failure:
                raise StandbyError(
                    f"This observer may lack the newest edits, so ask the active NameNode:"
                    f" {self._failure}"
                )

    async def _run_round(self) -> str:
        """Returns why the observer has not caught up, or "" if it has."""
        state, txid, pause_ms = self._state, None, PAUSE_MS
        try:
            async with asyncio.timeout(ROUND_MS / 1000):
                txid = await self._last_txid()
                while txid is not None and state.applied_txid < txid:
                    self._read_journal()
                    await asyncio.sleep(pause_ms / 1000)
                    pause_ms = min(2 * pause_ms, PAUSE_MAX_MS)
        except TimeoutError:
            pass
        if txid is None:
            return "it reaches no active NameNode"
        if state.applied_txid < txid:
            return f"it has applied transaction {state.applied_txid} of {txid}"
        return ""

    async def _last_txid(self) -> int | None:
        """Returns the last transaction of the active NameNode, or None if there is none."""
        known, self._active = self._active, None
        if known is not None and (txid := await self._ask(known)) is not None:
            return txid
        self._clients = self._clients or [self._connect(peer) for peer in self._peers]
        questions = [asyncio.ensure_future(self._ask(client)) for client in self._clients]
        try:
            for answer in asyncio.as_completed(questions):
                if (txid := await answer) is not None:
                    return txid
            return None
        finally:
            for question in questions:
                question.cancel()
            await asyncio.gather(*questions, return_exceptions=True)

    async def _ask(self, client: RpcClient) -> int | None:
        request = client_namenode.GetCurrentEditLogTxidRequestProto()
        try:
            # msync proves that this NameNode is active; a standby may answer the second call too.
            await client.call("msync", client_namenode.MsyncRequestProto(), deadline_ms=ROUND_MS)
            answer = await client.call("getCurrentEditLogTxid", request, deadline_ms=ROUND_MS)
        except HdfsdError:
            return None
        self._active = client
        return int(answer.txid)
