"""An RPC server and its clients in one process, with a real KDC."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import wraps
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import Protection, Role, SecuritySettings
from hdfsd.base.errors import (
    AccessControl,
    AuthorizationFailed,
    InvalidToken,
    KerberosFailed,
    SaslFailed,
    StandbyError,
)
from hdfsd.base.ids import Address
from hdfsd.base.tokens import Token
from hdfsd.io.clock import RealClock
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.io.security.login import RealLogin
from hdfsd.io.site import impersonation_rules
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.frames import SASL_OPENING
from hdfsd.protocol.rpc.policy import CallPolicy, Stages
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.security.sasl import TokenOwner
from hdfsd.protocol.wire.framing import LENGTH
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from hdfsd.testing.minicluster.realm import Realm
from tests.support.real.kdc import login_as
from tests.support.waiting import PATIENCE_S

pytestmark = pytest.mark.system

TOKEN = Token(b"identifier", b"password")
PROXY_RULES = {"hadoop.proxyuser.bob.users": "alice", "hadoop.proxyuser.bob.hosts": "*"}


def in_loop(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    @wraps(test)
    def run(*arguments: Any, **options: Any) -> None:
        asyncio.run(test(*arguments, **options))

    return run


class Echo:
    def get_link_target(self, request: Any, call: Call) -> Any:
        text = call.caller.described() + request.path
        return client_namenode.GetLinkTargetResponseProto(targetPath=text)


def verify_token(identifier: bytes) -> TokenOwner:
    if identifier == b"standby":
        raise StandbyError("not active")
    if identifier != TOKEN.identifier:
        raise InvalidToken("unknown token")
    return TokenOwner(TOKEN.password, "alice@HDFSD.TEST")


@asynccontextmanager
async def serving(login: RealLogin) -> AsyncIterator[Address]:
    conf = Configuration.defaults().with_overrides(PROXY_RULES)
    impersonation = Impersonation(lambda: impersonation_rules(conf))
    policy = CallPolicy(impersonation, Stages(verify_token=verify_token))
    server = RpcServer({CLIENT_PROTOCOL: Echo()}, clock=RealClock(), policy=policy)
    await server.start(TcpNetwork(login), Address("127.0.0.1", 0))
    try:
        yield server.address
    finally:
        await server.stop()


async def echo(address: Address, login: RealLogin | None, text: str = "", **options: Any) -> str:
    options.setdefault("user", "nobody" if login is None else login.user)
    client = RpcClient(TcpNetwork(login), address, CLIENT_PROTOCOL, dice=RealDice(), **options)
    request = client_namenode.GetLinkTargetRequestProto(path=text)
    try:
        reply = await client.call("getLinkTarget", request, deadline_ms=int(PATIENCE_S * 1000))
    finally:
        await client.close()
    return str(reply.targetPath)


@pytest.mark.parametrize("level", Protection)
@in_loop
async def test_tickets_and_tokens_work_at_each_level(realm: Realm, level: Protection) -> None:
    alice, long = login_as(realm, "alice", rpc_protection=(level,)), "x" * 1_500_000
    async with serving(login_as(realm, "nn", rpc_protection=tuple(Protection))) as address:
        assert await echo(address, alice, long) == f"alice@HDFSD.TEST (auth:KERBEROS){long}"
        assert (
            await echo(address, alice, long, token=TOKEN) == f"alice@HDFSD.TEST (auth:TOKEN){long}"
        )


@in_loop
async def test_a_caller_without_credentials_is_refused(realm: Realm) -> None:
    nobody = login_as(realm, "alice", keytab=None, ticket_cache=str(realm.ticket_cache("nobody")))
    async with serving(login_as(realm, "nn")) as address:
        with pytest.raises(AccessControl, match=r"not enabled.  Available:\[TOKEN, KERBEROS\]"):
            await echo(address, None)
        with pytest.raises(KerberosFailed, match="there is no Kerberos ticket: run kinit"):
            await echo(address, nobody)
        with pytest.raises(InvalidToken):
            await echo(address, nobody, token=replace(TOKEN, identifier=b"other"))
        with pytest.raises(SaslFailed, match="Mismatched response"):
            await echo(address, nobody, token=replace(TOKEN, password=b"guessed"))
        with pytest.raises(StandbyError):
            await echo(address, nobody, token=replace(TOKEN, identifier=b"standby"))


@in_loop
async def test_a_ticket_cache_names_the_user(realm: Realm) -> None:
    bob = login_as(realm, "bob", keytab=None, ticket_cache=str(realm.kinit("bob")))
    async with serving(login_as(realm, "nn")) as address:
        assert (bob.user, await echo(address, bob)) == ("bob", "bob@HDFSD.TEST (auth:KERBEROS)")


@in_loop
async def test_only_a_proxy_user_may_name_another_user(realm: Realm) -> None:
    async with serving(login_as(realm, "nn")) as address:
        seen = await echo(address, login_as(realm, "bob"), user="alice")
        assert seen == "alice (auth:PROXY) via bob@HDFSD.TEST (auth:KERBEROS)"
        with pytest.raises(AuthorizationFailed, match="is not allowed to impersonate hdfs"):
            await echo(address, login_as(realm, "alice"), user="hdfs")


@in_loop
async def test_the_levels_of_both_ends_must_overlap(realm: Realm) -> None:
    async with serving(login_as(realm, "nn", rpc_protection=(Protection.PRIVACY,))) as address:
        for token in (None, TOKEN):
            with pytest.raises(SaslFailed, match="has authentication and the server privacy"):
                await echo(address, login_as(realm, "alice"), token=token)


@in_loop
async def test_a_client_refuses_a_server_with_another_principal(realm: Realm) -> None:
    async with serving(login_as(realm, "dn")) as address:
        with pytest.raises(KerberosFailed, match="invalid Kerberos principal: dn/localhost"):
            await echo(address, login_as(realm, "alice"))
        assert await echo(address, login_as(realm, "alice", patterns=((Role.NAMENODE, "?n/*"),)))


@in_loop
async def test_a_client_falls_back_to_no_security_only_if_allowed(realm: Realm) -> None:
    async with serving(RealLogin(SecuritySettings())) as address:
        with pytest.raises(AccessControl, match="fall back to SIMPLE"):
            await echo(address, login_as(realm, "alice"))
        lenient = login_as(realm, "alice", falls_back=True)
        assert await echo(address, lenient) == "alice (auth:SIMPLE)"
        seen = await echo(address, RealLogin(SecuritySettings()), token=TOKEN)
        assert seen == "alice@HDFSD.TEST (auth:TOKEN)"


@pytest.mark.parametrize(
    ("sent", "answer"),
    [(b"", b"not authenticated in time"), (LENGTH.pack(1 << 20), b"is not within 0..65536")],
    ids=["silent", "large"],
)
@in_loop
async def test_a_stranger_gets_little_time_and_memory(
    realm: Realm, sent: bytes, answer: bytes
) -> None:
    server = login_as(realm, "nn", handshake_ms=60_000 if sent else 50)
    async with serving(server) as address:
        reader, writer = await asyncio.open_connection(address.host, address.port)
        if sent:
            writer.write(SASL_OPENING + sent)
        assert answer in await reader.read()
        writer.close()
        await writer.wait_closed()
