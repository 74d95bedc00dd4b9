"""Adapter. Delays RPC calls, fails them, or drops their replies."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from functools import partial
from typing import Any, cast

from hdfsd.base.errors import RemoteFault
from hdfsd.protocol.rpc import server
from hdfsd.protocol.rpc.connection import Caller, Request, ServerEvent
from hdfsd.protocol.rpc.intake import Intake
from hdfsd.protocol.rpc.peer import Peer
from hdfsd.testing.injection.current import CurrentFaults
from hdfsd.testing.injection.records import FaultRecord, Kind


def install(faults: CurrentFaults) -> None:
    server.Intake = partial(FaultyIntake, faults)  # type: ignore[attr-defined, assignment]


class FaultyIntake(Intake):
    def __init__(self, faults: CurrentFaults, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._faults = faults

    def admit(self, peer: Peer, caller: Caller, protocol: str) -> Awaitable[None] | None:
        if delay_s := self._faults.delay_s:
            return self._admit_later(delay_s, peer, caller, protocol)
        return super().admit(peer, caller, protocol)

    async def _admit_later(self, delay_s: float, peer: Peer, caller: Caller, protocol: str) -> None:
        await asyncio.sleep(delay_s)
        if (waiting := super().admit(peer, caller, protocol)) is not None:
            await waiting

    def take(
        self, peer: Peer, caller: Caller, events: list[ServerEvent], index: int, bytes_max: int
    ) -> int:
        if not self._faults.records:
            return super().take(peer, caller, events, index, bytes_max)
        request = cast(Request, events[index])
        fault = self._fault_of(request)
        if fault is not None and fault.kind is Kind.FAIL_CALLS:
            peer.send_failure(request, RemoteFault.of(fault.exception, fault.message))
            return 1
        if fault is not None:
            peer = cast(Peer, _LostReply(peer))
        # The call is dispatched alone, because a run would take its successors past the faults.
        return super().take(peer, caller, [request], 0, bytes_max)

    def _fault_of(self, request: Request) -> FaultRecord | None:
        try:
            return self._faults.hit(self._routes.find(request.header).method.name)
        except RemoteFault:
            return None  # The ordinary dispatch meets the same error, and replies with it.


class _LostReply:
    """A connection that breaks at the moment when the reply would be sent."""

    SENDING = ("send_success", "send_failure", "send_frames", "reply", "fail", "release")

    def __init__(self, peer: Peer) -> None:
        self._peer = peer

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._peer, name)
        return partial(self._abort_before, found) if name in self.SENDING else found

    def _abort_before(self, send: Any, *arguments: Any) -> None:
        self._peer.abort()
        send(*arguments)  # The connection sends nothing any more, but still counts the call.
