"""Adapter. Single calls to real daemons from the test's own process."""

from __future__ import annotations

from typing import Any

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.base.ports.login import Login
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.io.site import current_user
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import Message, client_namenode, ha_service
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, HA_SERVICE_PROTOCOL
from hdfsd.testing.control import run as in_own_loop

CALL_MS = 60_000
STATE_MS = 1000
"""The limit for asking a NameNode for its state. It may be frozen, and callers ask again."""


def rpc_client(
    address: Address, protocol: str, user: str = "", login: Login | None = None
) -> RpcClient:
    """Returns a client that calls as the given user, or else as the superuser."""
    user = user or (current_user() if login is None else login.user)
    return RpcClient(TcpNetwork(login), address, protocol, user=user, dice=RealDice())


def call(
    address: Address,
    protocol: str,
    method: str,
    request: Message,
    login: Login | None = None,
    user: str = "",
) -> Any:
    """Makes one call on a new connection. Raises HdfsdError."""

    async def ask() -> Any:
        client = rpc_client(address, protocol, user, login)
        try:
            return await client.call(method, request, deadline_ms=CALL_MS)
        finally:
            await client.close()

    return in_own_loop(ask())


class StateProbe:
    """Asks one NameNode for its HA state, again and again on the same connections."""

    def __init__(self, address: Address, login: Login | None = None) -> None:
        self._ha = rpc_client(address, HA_SERVICE_PROTOCOL, login=login)
        self._client = rpc_client(address, CLIENT_PROTOCOL, login=login)

    async def state(self) -> str:
        """Returns ACTIVE, STANDBY, OBSERVER, the name of an error, or STANDBY IN SAFE MODE for a
        standby that can't take over yet."""
        status = ha_service.GetServiceStatusRequestProto()
        safe_mode = client_namenode.SetSafeModeRequestProto(action="SAFEMODE_GET", checked=False)
        try:
            reply = await self._ha.call("getServiceStatus", status, deadline_ms=STATE_MS)
            state = str(ha_service.HAServiceStateProto.Name(reply.state))
            if state == "STANDBY":
                if (await self._client.call("setSafeMode", safe_mode, deadline_ms=STATE_MS)).result:
                    return f"{state} IN SAFE MODE"
            return state
        except HdfsdError as error:
            return type(error).__name__

    async def close(self) -> None:
        await self._ha.close()
        await self._client.close()


def state_at(address: Address, login: Login | None = None) -> str:
    """Asks once; see `StateProbe.state`."""

    async def ask() -> str:
        probe = StateProbe(address, login)
        try:
            return await probe.state()
        finally:
            await probe.close()

    return str(in_own_loop(ask()))
