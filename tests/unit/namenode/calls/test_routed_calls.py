"""The calls of routers, with the extension and without it."""

from __future__ import annotations

import asyncio
import logging

import pytest

from hdfsd.base.logs.logger_names import AUDIT
from hdfsd.namenode.calls.routed_calls import RoutedCalls
from hdfsd.protocol.rpc.caller import Caller, Origin
from hdfsd.protocol.rpc.connection import Request
from hdfsd.protocol.security.sasl import AuthMethod, Identity
from hdfsd.protocol.wire.messages import acl, rpc_header
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.audit_output import RecordedAudit
from tests.support.fakes.served_namenode import ServedNameNode
from tests.support.fakes.small_namenode import HandlerRig
from tests.support.fakes.stages import set_stages
from tests.support.routed_frames import CLIENT_ID, context_of, routed

ROUTER = Caller("ann", "router", "10.0.0.1", 50000)
FIRST, SECOND = b"1" * 16, b"2" * 16
MKDIRS = c.MkdirsRequestProto(src="/a", masked=acl.FsPermissionProto(perm=0o755), createParent=True)
DELETE = c.DeleteRequestProto(src="/a", recursive=True)


def origin(text: str, separator: str = ",") -> tuple[str, bytes, int]:
    context = rpc_header.RPCCallerContextProto(context=text).SerializeToString()
    request = Request(3, FIRST, 0, None, b"", b"", context)
    found: Origin = RoutedCalls(["router"], separator).origin_of(ROUTER, request)
    assert (found.caller.user, found.caller.real_user, found.caller.port) == (
        "ann",
        "router",
        50000,
    )
    return found.caller.address, found.client_id, found.call_id


def test_only_the_user_who_has_logged_in_counts() -> None:
    includes = RoutedCalls(["router"]).includes
    assert includes(ROUTER)
    assert includes(Caller("router", None, ""))
    assert not includes(Caller("ann", None, ""))
    assert not includes(Caller("router", "ann", ""))
    assert not includes(Caller("ann", "router", "", 0, Identity(AuthMethod.TOKEN, "ann")))


def test_the_routers_fields_win_over_the_clients_own_text() -> None:
    assert origin(f"{context_of(7)},job,{context_of(8, '10.0.0.8')}") == ("10.9.8.7", CLIENT_ID, 7)
    assert origin(context_of(7).replace(",", "$"), "$") == ("10.9.8.7", CLIENT_ID, 7)
    assert origin("clientIp:fe80:0:0:0:0:0:0:1%a\tb") == ("fe80::1", FIRST, 3)


@pytest.mark.parametrize(
    "text",
    [
        "",
        "clientPort:0,clientCallId:-2",
        "myclientIp:10.9.8.7,clientCallId:7",
        f"clientIp:-x,clientId:{CLIENT_ID.hex()}",
        "clientIp:a\tb,clientId:0g,clientCallId:7",
        context_of(1 << 31, "host"),
    ],
)
def test_without_valid_fields_the_call_is_the_routers_own(text: str) -> None:
    assert origin(text) == ("10.0.0.1", FIRST, 3)


@pytest.mark.parametrize("is_native", [False, True], ids=["python", "extension"])
@pytest.mark.parametrize("is_listed", [False, True], ids=["unlisted", "listed"])
def test_calls_of_a_router(
    is_native: bool,
    is_listed: bool,
    request: pytest.FixtureRequest,
    caplog: pytest.LogCaptureFixture,
) -> None:
    if is_native:
        request.getfixturevalue("extension")
    caplog.set_level(logging.INFO, AUDIT)
    log = RecordedAudit()
    keys = {"dfs__namenode__ip_proxy_users": "hdfs" if is_listed else "other"}
    node = ServedNameNode(extension=is_native, audit=log, **keys)
    frames = [
        routed("mkdirs", MKDIRS, FIRST, 1, context_of(5, "10.0.0.5")),
        routed("mkdirs", MKDIRS, FIRST, 2, context_of(6, "10.0.0.6")),
        routed("delete", DELETE, FIRST, 3, context_of(7)),
        routed("delete", DELETE, SECOND, 4, context_of(7)),
    ]
    replies = asyncio.run(_exchange(node, frames))
    assert list(replies) == [1, 2, 3, 4]
    assert c.DeleteResponseProto.FromString(replies[4]).result
    addresses = ["/10.0.0.5", "/10.0.0.6", "/10.9.8.7"] if is_listed else ["/10.1.2.3"] * 3
    assert [line["ip"] for line in log.take()] == addresses
    assert not node.answered_natively, "the extension would log the router's ids"


async def _exchange(node: ServedNameNode, frames: list[bytes]) -> dict[int, bytes]:
    transport = await node.connect()
    replies = node.send(transport, frames)
    while node.server.unanswered() != (0, 0):  # noqa: ASYNC110
        await asyncio.sleep(0)
    await node.server.dispatcher.cancel_handlers()
    return {reply.call_id: reply.payload for reply in replies + node.send(transport, [])}


def test_a_call_waits_for_the_rack_of_its_client_and_lets_others_pass() -> None:
    node = ServedNameNode(extension=False, dfs__namenode__ip_proxy_users="hdfs")
    set_stages(
        node.server.policy,
        look_up=lambda caller: asyncio.sleep(0) if caller.address == "10.9.8.7" else None,
    )
    frames = [
        routed("delete", DELETE, FIRST, 1, context_of(7)),
        routed("mkdirs", MKDIRS, FIRST, 2, context_of(5, "10.0.0.5")),
    ]
    replies = asyncio.run(_exchange(node, frames))
    assert list(replies) == [2, 1]
    assert c.DeleteResponseProto.FromString(replies[1]).result


def test_several_calls_for_one_call_of_a_client_are_each_executed_once() -> None:
    """A router deletes each destination of a mount, and may create directories before a file."""
    active, standby = ServedNameNode(extension=False), HandlerRig(active=False)
    other = c.MkdirsRequestProto(src="/b", masked=MKDIRS.masked, createParent=True)
    parts = [("mkdirs", MKDIRS), ("mkdirs", other), ("delete", DELETE)]
    parts.append(("delete", c.DeleteRequestProto(src="/b", recursive=True)))
    frames = [routed(name, part, FIRST, n, context_of(7)) for n, (name, part) in enumerate(parts)]
    again = [routed(name, part, SECOND, n, context_of(7)) for n, (name, part) in enumerate(parts)]
    asyncio.run(_exchange(active, frames + again))
    assert [op.NAME for op in active.log.changes()] == ["OP_MKDIR"] * 2 + ["OP_DELETE"] * 2
    assert active.log.changes()[-1].client_id == CLIENT_ID, "Hadoop's NameNode needs this id"
    active.replay_into(standby)
    assert len(standby.state.retry) == len(parts)
    assert standby.state.retry.find(CLIENT_ID, 7, standby.clock.now_ms()) is None


def test_a_call_that_hadoop_has_logged_is_known_by_its_clients_id() -> None:
    node = ServedNameNode(extension=False)
    node.state.retry.add(CLIENT_ID, 7, None, node.clock.now_ms())
    replies = asyncio.run(_exchange(node, [routed("delete", DELETE, FIRST, 1, context_of(7))]))
    assert c.DeleteResponseProto.FromString(replies[1]).result
