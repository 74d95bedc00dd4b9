"""Core. Finds the client for which a router makes a call.

A router names its client in the caller context: `clientIp:IP,clientPort:PORT,clientId:HEX,
clientCallId:NUMBER`. The client's ids stay the same when it repeats a call through another router,
so the retry cache needs them (P4). Every caller may name them, because it chooses its ids anyway.
Only the users in dfs.namenode.ip-proxy-users may name the address. Source: Hadoop's
NameNode.getClientIdAndCallId and getClientMachine.

A router may make several calls for one call of its client, such as `mkdirs` before `create`, or one
for each destination of a mount. A checksum of the request in the client id tells them apart.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import replace
from functools import lru_cache
from ipaddress import ip_address
from zlib import crc32

from hdfsd.namenode.state.retry_cache import PART_BYTES
from hdfsd.protocol.rpc.caller import Caller, Origin
from hdfsd.protocol.rpc.connection import Request
from hdfsd.protocol.rpc.frames import CALL_ID_MAX
from hdfsd.protocol.security.sasl import AuthMethod
from hdfsd.protocol.wire.messages import rpc_header

CONTEXT_CHARS_MAX = 1024
"""The length of the searched part of a context. A router puts its fields first."""
_CLIENT_ID = re.compile("[0-9a-fA-F]{32}")
_CALL_ID = re.compile("[0-9]{1,10}")


class RoutedCalls:
    """The stage of the dispatcher that reads the contexts of routers (rpc.policy.Routers)."""

    def __init__(self, users: Collection[str], separator: str = ",") -> None:
        self._users = frozenset(users)
        self._separator = separator

    def includes(self, caller: Caller) -> bool:
        """Returns whether the user who has logged in is listed. The real user in a token has only
        fetched it, and is not the one who calls."""
        if caller.real_user is None or caller.auth is AuthMethod.TOKEN:
            return caller.user in self._users
        return caller.real_user in self._users

    def origin_of(self, router: Caller, request: Request) -> Origin:
        """Returns the client of a router's call. The router's own address or ids remain where the
        context has no valid ones, as in the calls that a router makes for itself."""
        fields = self._fields(request.context)
        address = fields.get("clientIp", "") if self.includes(router) else ""
        caller = _calling_from(router, router.port, address) if address else router
        client_id, call_id = fields.get("clientId", ""), fields.get("clientCallId", "")
        # One id of the client with one of the router could match the entry of another call.
        has_ids = _CLIENT_ID.fullmatch(client_id) and _CALL_ID.fullmatch(call_id)
        if has_ids and int(call_id) <= CALL_ID_MAX:
            own_id = bytes.fromhex(client_id)
            part = crc32(request.parameter or b"", crc32(request.header)).to_bytes(PART_BYTES)
            return Origin(caller, own_id, int(call_id), part + own_id[PART_BYTES:])
        return Origin(caller, request.client_id, request.call_id)

    def _fields(self, context: bytes) -> dict[str, str]:
        """Returns the first value of each name, because the client's own text follows the
        router's."""
        text = rpc_header.RPCCallerContextProto.FromString(context).context
        parts = text[:CONTEXT_CHARS_MAX].replace(self._separator, ",").split(",")
        pairs = (part.partition(":") for part in reversed(parts))
        return {name: value for name, _, value in pairs}


@lru_cache(4096)
def _calling_from(router: Caller, port: int, address: str) -> Caller:
    """Returns the caller with the client's address. The audit log caches its texts by the identity
    of this object. `port` is an argument because it does not count in the equality of callers."""
    try:
        return replace(router, address=str(ip_address(address.partition("%")[0])), port=port)
    except ValueError:
        return router
