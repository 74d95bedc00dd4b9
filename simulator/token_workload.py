"""Driver. A client that fetches, renews, cancels and uses delegation tokens, and checks the
answers.

A token whose issue was acknowledged must never be called invalid, neither by the writer nor by an
observer that is behind (P1). After an acknowledged cancellation, the writer must refuse it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from hdfsd.base.errors import (
    AccessControl,
    InvalidToken,
    LinkError,
    PeerError,
    RetriableError,
    SafeModeFault,
    StandbyError,
)
from hdfsd.base.ids import Address
from hdfsd.base.tokens import Token
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.security.tokens.delegation import TokenLifetimes, TokenRules
from hdfsd.protocol.security.tokens.encoding import (
    HDFS_KIND,
    from_proto,
    parse_identifier,
    to_proto,
)
from hdfsd.protocol.wire.messages import Message, client_namenode, security
from simulator.cluster import RPC_PORT, USER, Cluster
from simulator.drawn_sizes import some_choices
from simulator.ports.world import Process
from simulator.workload import BACKOFF, TIMEOUT_MS, OperationCounts, proxy_of

TOKEN_OPTIONS = {
    "dfs.namenode.delegation.token.always-use": "true",
    "dfs.namenode.delegation.key.update-interval": "200",
    # No jump of a clock lets a token expire.
    "dfs.namenode.delegation.token.renew-interval": str(1 << 40),
    "dfs.namenode.delegation.token.max-lifetime": str(1 << 41),
}
_NO_ANSWER = (LinkError, PeerError, StandbyError, RetriableError, SafeModeFault)


class TokenClient:
    """One client, which runs one operation at a time."""

    def __init__(self, cluster: Cluster, counts: OperationCounts, *, pause_ms: float) -> None:
        self._cluster = cluster
        self._counts = counts
        self._pause_ms = pause_ms
        self._stopping = False
        self._valid: list[Token] = []
        self._cancelled: list[Token] = []
        self._process: Process
        self._proxy: NameNodeProxy

    def stop(self) -> None:
        self._stopping = True

    async def run(self, process: Process) -> None:
        self._process, self._proxy = process, proxy_of(self._cluster, process)
        dice = process.dice
        others = (self._renew, self._use_valid, self._cancel, self._use_cancelled)
        kinds = [self._fetch, *some_choices(others, dice.fork("kinds"))]
        while not self._stopping:
            choices: list[Callable[[], Awaitable[None]]] = [self._fetch]
            if self._valid:
                choices += [self._renew, self._use_valid]
            if len(self._valid) > 1:
                choices += [self._cancel]
            if self._cancelled:
                choices += [self._use_cancelled]
            await dice.pick([one for one in choices if one in kinds])()
            await asyncio.sleep(self._pause_ms * 2 * dice.fraction() / 1000)
        await self._proxy.close()

    async def _fetch(self) -> None:
        request = security.GetDelegationTokenRequestProto(renewer=USER)
        reply = await self._call(self._proxy, "getDelegationToken", request)
        if isinstance(reply, Message):
            assert isinstance(reply, security.GetDelegationTokenResponseProto)
            self._valid.append(from_proto(reply.token))
            await self._use(self._valid[-1], is_valid=True)

    async def _renew(self) -> None:
        token = self._process.dice.pick(self._valid)
        request = security.RenewDelegationTokenRequestProto(token=to_proto(token))
        reply = await self._call(self._proxy, "renewDelegationToken", request)
        if isinstance(reply, Exception) and self._is_writer(self._proxy.address):
            self._report(self._proxy.address, f"does not renew {_named(token)}: {reply}")

    async def _cancel(self) -> None:
        token = self._valid.pop(self._process.dice.below(len(self._valid)))
        request = security.CancelDelegationTokenRequestProto(token=to_proto(token))
        if isinstance(await self._call(self._proxy, "cancelDelegationToken", request), Message):
            self._cancelled.append(token)

    async def _use_valid(self) -> None:
        await self._use(self._process.dice.pick(self._valid), is_valid=True)

    async def _use_cancelled(self) -> None:
        await self._use(self._process.dice.pick(self._cancelled), is_valid=False)

    async def _use(self, token: Token, *, is_valid: bool) -> None:
        """Logs in with a token, beginning at any NameNode. Only the active one serves the call."""
        process, layout = self._process, self._cluster.layout
        addresses = [Address(name, RPC_PORT) for name in layout.namenodes]
        process.dice.shuffle(addresses)
        proxy = NameNodeProxy(
            addresses,
            network=process.network,
            dice=process.dice,
            user=USER,
            backoff=BACKOFF,
            timeout_ms=TIMEOUT_MS,
            token=token,
        )
        reply = await self._call(proxy, "msync", client_namenode.MsyncRequestProto())
        await proxy.close()
        is_binding = self._is_writer(proxy.address) or proxy.address.host in layout.observers
        if is_binding and is_valid and isinstance(reply, Exception):
            self._report(proxy.address, f"refuses {_named(token)}: {reply}")
        elif is_binding and not is_valid and isinstance(reply, Message):
            self._report(proxy.address, f"accepts {_named(token)}, which was cancelled")

    async def _call(self, proxy: NameNodeProxy, method: str, request: Message) -> Any:
        """Returns the reply or the refusal, or None if the outcome is unknown."""
        try:
            reply = await proxy.call(method, request)
        except _NO_ANSWER:
            self._counts.unknown += 1
            return None
        except (InvalidToken, AccessControl) as refusal:
            reply = refusal
        self._counts.known += 1
        return reply

    def _is_writer(self, address: Address) -> bool:
        """Returns False for a NameNode that was replaced, which may lack the last changes."""
        return self._cluster.checker.writer == self._cluster.machines[address.host].host.ip

    def _report(self, address: Address, what: str) -> None:
        self._cluster.checker.report_violation("P1", f"{address.host} {what}")

    def missing(self, namespace: Namespace) -> list[str]:
        """Returns the acknowledged changes that this namespace does not show."""
        rules = TokenRules(namespace.retained, TokenLifetimes(), HDFS_KIND)

        def is_accepted(token: Token) -> bool:
            try:
                rules.verify(token, 0)
            except InvalidToken:
                return False
            return True

        lost = [f"{_named(token)} is lost" for token in self._valid if not is_accepted(token)]
        return lost + [
            f"{_named(one)} has come back" for one in self._cancelled if is_accepted(one)
        ]


def _named(token: Token) -> str:
    return f"token {parse_identifier(token.identifier).sequence_number}"
