"""Driver. A client that decides itself when, where and how often it sends each call."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from itertools import count
from typing import Any

from hdfsd.base.errors import HdfsdError, RemoteFault
from hdfsd.base.ids import Address
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.calling.retry import is_answer
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS, Method
from simulator.cluster import USER, Cluster
from simulator.ports.world import Process
from simulator.workload import TIMEOUT_MS

METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods
RETRY_S = 0.05


@dataclass(slots=True)
class NumberedCall:
    method: Method
    request: Any
    call_id: int
    retry_count: int = 0
    """The retry count of the next attempt."""


class Caller:
    """Each attempt has its own connection. An outcome is a reply, or an error that ends a call."""

    def __init__(self, cluster: Cluster, process: Process, *, hedges: bool) -> None:
        self._cluster = cluster
        self._process = process
        self._hedges = hedges
        self._client_id = process.dice.token(16)
        self._call_ids = count()
        self._copies: dict[asyncio.Task[Any], None] = {}
        """The attempts that are under way. Like Hadoop's client, this one withdraws none."""

    def new_call(self, method: str, **fields: Any) -> NumberedCall:
        found = METHODS[method]
        return NumberedCall(found, found.request(**fields), next(self._call_ids))

    async def outcome(self, call: NumberedCall) -> Any:
        """Sends a call until it has an outcome."""
        while (outcome := await self.attempt(call)) is None:  # noqa: ASYNC110 - a client polls
            await asyncio.sleep(RETRY_S)
        return outcome

    async def attempt(self, call: NumberedCall, retry_count: int | None = None) -> Any:
        """Sends one attempt, and returns its outcome or None. With `retry_count`, this is the
        delayed copy of an earlier attempt."""
        if retry_count is None:
            retry_count, call.retry_count = call.retry_count, call.retry_count + 1
        addresses, actives = self._cluster.addresses(), self._cluster.actives()
        if not self._hedges:
            likely = [address for address in addresses if address.host in actives]
            addresses = [self._process.dice.pick(likely or addresses)]
        pending = [asyncio.ensure_future(self._send(one, call, retry_count)) for one in addresses]
        for copy in pending:
            self._copies[copy] = None
            copy.add_done_callback(self._copies.pop)
        while pending:
            await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
            for copy in [one for one in pending if one.done()]:
                pending.remove(copy)
                if (outcome := copy.result()) is not None:
                    return outcome
        return None

    async def _send(self, address: Address, call: NumberedCall, retry_count: int) -> Any:
        network, dice = self._process.network, self._process.dice
        client = RpcClient(
            network, address, CLIENT_PROTOCOL, user=USER, dice=dice, client_id=self._client_id
        )
        try:
            return await client.send(
                call.method.name,
                call.request,
                deadline_ms=TIMEOUT_MS,
                call_id=call.call_id,
                retry_count=retry_count,
            )
        except HdfsdError as error:
            is_final = isinstance(error, RemoteFault) and is_answer(error, call.method.retry)
            return error if is_final else None
        finally:
            await client.close()

    async def close(self) -> None:
        await asyncio.gather(*self._copies)
