"""Adapter. Connections of commands to daemons, for any protocol."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from hdfsd.base.config.proxy_providers import ProxyProvider
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.ids import Address
from hdfsd.base.tokens import Token
from hdfsd.client.namenodes.proxy import CONFIGURED, NameNodeProxy, limits_of, proxy_of
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.io.security.login import login_of
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL


def namenode_proxy(
    addresses: Sequence[Address],
    settings: ClientSettings,
    *,
    protocol: str = CLIENT_PROTOCOL,
    provider: ProxyProvider = CONFIGURED,
    user: str | None = None,
    real_user: str | None = None,
) -> NameNodeProxy:
    """Returns a proxy that finds the serving NameNode as `settings` say. The caller must close
    it."""
    login = login_of(settings.security)
    return proxy_of(
        settings,
        addresses,
        network=TcpNetwork(login),
        dice=RealDice(),
        user=user or login.user,
        real_user=real_user,
        protocol=protocol,
        provider=provider,
    )


async def ask_daemon(
    settings: ClientSettings,
    address: Address,
    protocol: str,
    method: str,
    request: Message,
    *,
    user: str | None = None,
    token: Token | None = None,
) -> Any:
    """Calls one daemon over a new connection and returns its reply. Raises RemoteFault or
    LinkError."""
    login = login_of(settings.security)
    client = RpcClient(
        TcpNetwork(login),
        address,
        protocol,
        user=user or login.user,
        dice=RealDice(),
        limits=limits_of(settings),
        token=token,
    )
    try:
        return await client.call(method, request, deadline_ms=settings.rpc_timeout_ms)
    finally:
        await client.close()
