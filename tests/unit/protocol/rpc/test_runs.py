"""The server's rules apply to a run as they do to single calls."""

import asyncio
from random import Random

import pytest

from hdfsd.base import native
from hdfsd.base.errors import InvariantBroken, StandbyError
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection
from hdfsd.protocol.rpc.connection import ServerConnection
from hdfsd.protocol.rpc.dispatcher import TOO_LATE
from hdfsd.protocol.rpc.server import ServerLimits
from hdfsd.protocol.wire.messages import acl, client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.support.fakes.served_namenode import ServedNameNode, frame_of
from tests.support.fakes.stages import set_stages
from tests.support.fixed_states import gate_for
from tests.support.random_calls import damaged

pytestmark = pytest.mark.usefixtures("extension")


def mkdirs(*call_ids: int, **header: int) -> list[bytes]:
    def parameter(number: int) -> bytes:
        return client_namenode.MkdirsRequestProto(
            src=f"/{number}", masked=acl.FsPermissionProto(perm=0o755), createParent=True
        ).SerializeToString()

    return [frame_of("mkdirs", parameter(number), number, **header) for number in call_ids]


@pytest.fixture
def node() -> ServedNameNode:
    return ServedNameNode(extension=True)


def test_replies_are_held_together_and_counted_singly(node: ServedNameNode) -> None:
    async def play() -> None:
        held = []
        set_stages(node.server.policy, hold=lambda call, outcome: not held.append((call, outcome)))
        node.server.limits = ServerLimits(unanswered_max=3)
        transport = await node.connect()
        assert node.send(transport, mkdirs(1, 2, 3)) == []
        assert (node.server.unanswered(), transport.log) == ((0, 3), ["pause"])
        ((call, outcome),) = held
        call.reply(outcome)
        assert [reply.call_id for reply in node.send(transport, [])] == [1, 2, 3]
        assert (node.server.unanswered(), transport.log) == ((0, 0), ["pause", "resume"])
        assert node.server.counts.methods()["mkdirs"].calls == 3

    asyncio.run(play())


def test_the_gate_refuses_each_call(node: ServedNameNode) -> None:
    set_stages(node.server.policy, check_state=gate_for(HAState.STANDBY, allow_stale_reads=False))
    replies = node.send(asyncio.run(node.connect()), mkdirs(1, 2))
    assert [type(reply.fault) for reply in replies] == [StandbyError] * 2


def test_a_late_call_within_a_run_is_not_executed(node: ServedNameNode) -> None:
    frames = [*mkdirs(0), *mkdirs(2, retry_count=1), *mkdirs(1, 2, 3)]
    replies = node.send(asyncio.run(node.connect()), frames)
    assert [reply.fault and reply.fault.message for reply in replies[2:]] == [None, TOO_LATE, None]


def test_a_run_pauses_for_a_peer_that_does_not_read(node: ServedNameNode) -> None:
    node.server.limits = ServerLimits(output_bytes_max=50)
    transport = asyncio.run(node.connect())
    transport.slow = True
    assert len(node.send(transport, mkdirs(*range(9)))) == 2
    transport.slow = False
    transport.protocol.resume_writing()
    assert [reply.call_id for reply in node.send(transport, [])] == list(range(2, 9))


def test_a_run_that_fails_half_way_stops_the_server(node: ServedNameNode) -> None:
    node.log.append = None
    assert node.send(asyncio.run(node.connect()), mkdirs(1, 2)) == []
    with pytest.raises(InvariantBroken, match="a run of mkdirs failed half-way"):
        asyncio.run(node.server.run())


def test_damaged_bytes_are_split_as_python_does(monkeypatch: pytest.MonkeyPatch) -> None:
    calls = b"".join([*mkdirs(1, 2**31 - 1), *mkdirs(3, retry_count=-1, state_id=-5)])
    for seed in range(2000):
        random, events = Random(seed), []
        data, cut = damaged(calls, random), random.randrange(2 * len(calls))
        for extension in (True, False):
            monkeypatch.setattr(native, "AVAILABLE", extension)
            connection = ServerConnection("")
            connection.receive(ClientConnection(b"").opening(CLIENT_PROTOCOL, "ann", None))
            events.append(connection.receive(data[:cut]) + connection.receive(data[cut:]))
        assert events[0] == events[1], seed
