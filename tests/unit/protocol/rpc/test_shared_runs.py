"""The single calls of many connections share runs, with the results that they would have alone."""

import asyncio
import logging
import socket
from collections.abc import Awaitable, Callable
from contextlib import closing
from functools import wraps
from itertools import product
from typing import Any
from unittest.mock import patch

import pytest
import uvloop

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AccessControl, InvariantBroken, StandbyError
from hdfsd.base.ids import Address
from hdfsd.base.logs.logger_names import AUDIT
from hdfsd.io.network import TcpNetwork
from hdfsd.namenode.services import client_files
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc import shared_runs
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.access.service_authorization import ServiceAuthorization
from hdfsd.protocol.rpc.access.service_policy import service_rules
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection, Response
from hdfsd.protocol.rpc.dispatcher import TOO_LATE
from hdfsd.protocol.rpc.frames import OLD_CONNECTION
from hdfsd.protocol.rpc.intake import DECLINED_MAX, OFFER_INTERVAL
from hdfsd.protocol.rpc.late_calls.terms import Terms
from hdfsd.protocol.rpc.outbox import Outbox
from hdfsd.protocol.rpc.scheduling import scheduler
from hdfsd.protocol.rpc.served_connection import ServedConnection
from hdfsd.protocol.rpc.server import ServerLimits
from hdfsd.protocol.wire.framing import read_delimited
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support import random_calls
from tests.support.fakes.audit_output import RecordedAudit
from tests.support.fakes.recording_transport import RecordingTransport
from tests.support.fakes.served_namenode import METHODS, ServedNameNode, frame_of
from tests.support.fakes.small_namenode import CLIENT
from tests.support.fakes.stages import set_stages
from tests.support.fixed_states import gate_for
from tests.support.random_calls import USERS, RandomCalls
from tests.support.twin_seeds import comparable, parameter_of
from tests.support.waiting import until
from tests.unit.protocol.rpc.scheduling.test_scheduler import FAIR
from tests.unit.protocol.rpc.test_runs import mkdirs
from tests.unit.protocol.rpc.test_runs_sent_elsewhere import LOCATE, OPENING, with_a_file

pytestmark = pytest.mark.usefixtures("extension")

STAT = c.GetFileInfoRequestProto(src="/f").SerializeToString()
HOSTS = ("10.0.0.1", "10.0.0.2")
TURNS = 120
CALLS_PER_TURN_MAX = 6
NO_WAITING = {"hdfsd__write__second-replica__required": "false"}
"""No DataNode returns during a turn, so addBlock must not wait for one."""


class Peer(RecordingTransport):
    """A client's connection. Only connections with a socket share runs."""

    def __init__(self, host: str, port: int, *, has_socket: bool = True) -> None:
        super().__init__()
        self.info = {"peername": (host, port), "socket": object() if has_socket else None}

    def get_extra_info(self, name: str) -> object:
        return self.info[name]

    def replies(self) -> list[Response]:
        written, self.writes = self.writes, []
        return ClientConnection(CLIENT).receive(b"".join(written))


def in_loop(test: Callable[..., Awaitable[None]]) -> Callable[..., None]:
    return wraps(test)(lambda **arguments: asyncio.run(test(**arguments)))


@pytest.fixture(autouse=True)
def _constants(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shared_runs, "UNGATHERED", 0)
    monkeypatch.setattr(shared_runs, "BUSY_MIN", 16)  # Only a Crowd has sockets to lend.
    monkeypatch.setattr(client_files, "COMPLETE_WAIT_MS", 0)  # Its call must end within its turn.


@pytest.fixture
def node() -> ServedNameNode:
    return ServedNameNode(extension=True)


async def connect(node: ServedNameNode, peer: Peer, user: str = "hdfs") -> Peer:
    """Connects and makes a first call, after which the connection shares runs."""
    await node.connect(user, peer)
    node.send(peer, [frame_of("getFileInfo", STAT, 10**6)])
    node.server.routes.find(read_delimited(METHODS["mkdirs"].request_header, 0)[0])
    return peer


async def three(node: ServedNameNode) -> list[Peer]:
    return [await connect(node, Peer(f"10.0.0.{number}", 1)) for number in range(3)]


async def turn(peers: list[Peer], frames: list[bytes]) -> list[list[Response]]:
    """Delivers one piece of data to each connection in one turn of the loop."""
    for peer, data in zip(peers, frames, strict=True):
        peer.protocol.data_received(data)
    await asyncio.sleep(0)
    return [peer.replies() for peer in peers]


def ids(replies: list[list[Response]]) -> list[list[int]]:
    return [[reply.call_id for reply in some] for some in replies]


@pytest.mark.parametrize(
    ("seed", "is_audited", "keys"),
    [
        (0, False, {}),
        (1, True, {"dfs__block__access__token__enable": "true"}),
        (
            2,
            True,
            {
                "hadoop__caller__context__enabled": "true",
                "dfs__namenode__audit__log__with__remote__port": "true",
            },
        ),
    ],
)
@in_loop
async def test_replies_edits_audit_log_and_counts_are_those_of_python(
    seed: int, is_audited: bool, keys: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, AUDIT)
    logs = RecordedAudit(), RecordedAudit()
    shared, python = twins = [
        ServedNameNode(extension=extension, audit=log if is_audited else None, **keys | NO_WAITING)
        for extension, log in zip((True, False), logs, strict=True)
    ]
    calls = RandomCalls(seed, python)
    random = calls.random
    places = [
        (user, host, port) for host, user, port in product(HOSTS, sorted({*USERS}), (1, 2, 3))
    ]
    peers = [
        [await connect(twin, Peer(*at, has_socket=twin is shared), user) for user, *at in places]
        for twin in twins
    ]
    for first_id in range(0, TURNS * CALLS_PER_TURN_MAX, CALLS_PER_TURN_MAX):
        # Neighbours are chosen in order, so that groups keep the order of their calls.
        method, event, start = calls.method(), calls.event(), random.randrange(len(places))
        chosen = range(start, min(len(places), start + random.randint(2, CALLS_PER_TURN_MAX)))
        frames = [frame_of(method, parameter_of(calls, method), first_id + n % 6) for n in chosen]
        cuts = [random.choice((0, 0, random.randrange(len(frame)))) for frame in frames]
        results = []
        for twin, own in zip(twins, peers, strict=True):
            twin.clock.ms += 1
            twin.state.blocks.locations._dice._random.seed(first_id)
            event(twin)
            random_calls.report_written(twin)
            twin.state.blocks.statistics.datanode_report(c.ALL, twin.clock.ms)
            some = [own[index] for index in chosen]
            await turn(some, [frame[:cut] for frame, cut in zip(frames, cuts, strict=True)])
            replies = await turn(some, [f[cut:] for f, cut in zip(frames, cuts, strict=True)])
            await until(lambda server=twin.server: server.unanswered() == (0, 0))
            await asyncio.sleep(0)
            replies = [early + peer.replies() for early, peer in zip(replies, some, strict=True)]
            results.append(
                [
                    [comparable(twin, method, reply, places[index][1]) for reply in received]
                    for index, received in zip(chosen, replies, strict=True)
                ]
            )
        assert results[0] == results[1], (method, frames)
    assert b"".join(shared.log.frames) == b"".join(python.log.frames)
    call_ids = range(TURNS * CALLS_PER_TURN_MAX)
    assert shared.contents(call_ids) == python.contents(call_ids)
    assert logs[0].text.splitlines() == logs[1].text.splitlines()
    assert bool(logs[0].text) == is_audited
    assert shared.longest_run > 1
    by_user = [
        {
            (user, method): (counts.calls, counts.failures)
            for user in USERS
            for method, counts in twin.server.counts.of_user(user).items()
        }
        for twin in twins
    ]
    assert by_user[0] == by_user[1]
    assert shared.server.counts.received_bytes == python.server.counts.received_bytes


@in_loop
async def test_each_host_of_a_run_finds_its_own_replica_first() -> None:
    node = with_a_file()
    node.ask("mkdirs", c.MkdirsRequestProto(src="/d", masked={"perm": 0o755}, createParent=True))
    hosts = [node.nodes[name].datanodeID.ipAddr for name in random_calls.NODES[:3]] * 2
    peers = [await connect(node, Peer(host, 1)) for host in hosts]

    async def answers(method: str, parameter: bytes) -> list[Any]:
        node.server.routes.find(read_delimited(METHODS[method].request_header, 0)[0])
        node.longest_run = 0
        replies = await turn(peers, [frame_of(method, parameter, 1)] * len(peers))
        assert node.longest_run == len(peers)
        return [METHODS[method].response.FromString(reply.payload) for (reply,) in replies]

    files = await answers("getBlockLocations", LOCATE)
    node.ask("rename", c.RenameRequestProto(src="/f", dst="/d/f"), call_id=8)
    listing = c.GetListingRequestProto(src="/d", startAfter=b"", needLocation=True)
    pages = await answers("getListing", listing.SerializeToString())
    files += [page.dirList.partialListing[0] for page in pages]
    for host, file in zip(hosts * 2, files, strict=True):
        assert {block.locs[0].id.ipAddr for block in file.locations.blocks} == {host}


@in_loop
async def test_replies_are_held_until_their_edits_are_durable(node: ServedNameNode) -> None:
    peers, held = await three(node), []
    set_stages(node.server.policy, hold=lambda call, outcome: not held.append((call, outcome)))
    node.server.limits = ServerLimits(unanswered_max=1)
    assert await turn(peers, mkdirs(1, 2, 3)) == [[], [], []]
    assert (node.server.unanswered(), peers[2].log) == ((0, 3), ["pause"])
    assert not peers[2].protocol.idle_since(2**60)
    peers[1].abort()
    ((call, outcome),) = held
    assert call.callers == 3
    call.reply(outcome)
    assert ids([peer.replies() for peer in peers]) == [[1], [], [3]]
    assert (node.server.unanswered(), peers[2].log) == ((0, 0), ["pause", "resume"])
    assert node.server.counts.methods()["mkdirs"].calls == 3


@in_loop
async def test_a_held_run_that_fails_ends_only_its_connections(node: ServedNameNode) -> None:
    peers, held = await three(node), []
    set_stages(node.server.policy, hold=lambda call, outcome: not held.append(call))
    await turn(peers, [*mkdirs(1, 2), *mkdirs(3, retry_count=1)])
    held[0].fail(StandbyError("no longer active"))
    assert [peer.log for peer in peers] == [["abort"], ["abort"], []]


@in_loop
async def test_a_declined_change_is_offered_once(node: ServedNameNode) -> None:
    peers = [*await three(node), *await three(node)]
    bad, intake = frame_of("mkdirs", b"", 9), node.server.intake
    with patch.object(intake, "offer_run", wraps=intake.offer_run) as offer:
        replies = await turn(peers, [bad, bad, *mkdirs(1), bad, *mkdirs(2, 3)])
    assert ids(replies) == [[9], [9], [1], [9], [2], [3]]
    assert [call.args[3] for call in offer.call_args_list] == [0, 1, 2, 4]
    assert ("mkdirs", 3, 3) in node.server.counts.native.methods()


@pytest.mark.parametrize("is_optional", [False, True])
@in_loop
async def test_a_method_that_is_always_declined_is_offered_seldom(
    node: ServedNameNode, is_optional: bool
) -> None:
    set_stages(node.server.policy, optional_runs={"mkdirs"} if is_optional else ())
    peer = await node.connect("hdfs", Peer(HOSTS[0], 1, has_socket=False))
    node.send(peer, [frame_of("mkdirs", b"", 99)] * (DECLINED_MAX + 1))
    for frame in mkdirs(*range(20)):
        assert [reply.fault for reply in node.send(peer, [frame])] == [None]
    assert node.answered_natively["mkdirs"] == 20 - is_optional * (OFFER_INTERVAL - 1)


@in_loop
async def test_a_standby_refuses_each_call(node: ServedNameNode) -> None:
    peers = await three(node)
    set_stages(node.server.policy, check_state=gate_for(HAState.STANDBY, allow_stale_reads=False))
    replies = await turn(peers, mkdirs(1, 2, 3))
    assert [type(reply.fault) for (reply,) in replies] == [StandbyError] * 3


@in_loop
async def test_an_observer_delays_only_the_caller_that_is_ahead(node: ServedNameNode) -> None:
    peers, txid = await three(node), node.state.applied_txid
    node.state.ha_state = HAState.OBSERVER
    caught_up = asyncio.Event()
    set_stages(
        node.server.policy, wait_for_state=lambda seen: caught_up.wait() if seen > txid else None
    )
    frames = [frame_of("getFileInfo", STAT, n, state_id=txid + n % 2) for n in range(3)]
    replies = await turn(peers, frames)
    assert [[reply.state_id for reply in some] for some in replies] == [[txid], [], [txid]]
    caught_up.set()
    await until(lambda: peers[1].writes)


@in_loop
async def test_an_attempt_after_its_retry_is_not_executed(node: ServedNameNode) -> None:
    replies = await turn(await three(node), [*mkdirs(1, retry_count=1), *mkdirs(1, 2)])
    assert [reply.fault and reply.fault.message for (reply,) in replies] == [None, TOO_LATE, None]


@in_loop
async def test_calls_wait_for_the_groups_of_their_user(node: ServedNameNode) -> None:
    peers, known = await three(node), asyncio.Event()
    set_stages(node.server.policy, look_up=lambda caller: None if known.is_set() else known.wait())
    assert await turn(peers, mkdirs(1, 2, 3)) == [[], [], []]
    assert (node.server.unanswered(), node.log.frames) == ((3, 0), [])
    known.set()
    await until(lambda: node.server.unanswered() == (0, 0))
    assert ids([peer.replies() for peer in peers]) == [[1], [2], [3]]


@in_loop
async def test_new_service_rules_apply_to_every_connection(node: ServedNameNode) -> None:
    keys: dict[str, str] = {}
    services = ServiceAuthorization(
        lambda: service_rules(Configuration.parse([], keys), lambda host: (host,))
    )
    node.server.policy.impersonation = Impersonation(services=services)
    peers = await three(node)
    assert ids(await turn(peers, mkdirs(1, 2, 3))) == [[1], [2], [3]]
    assert node.longest_run == 3
    keys["security.client.protocol.hosts"] = "10.0.0.0"
    services.reload()
    for peer, frame in zip(peers, mkdirs(4, 5, 6), strict=True):
        peer.protocol.data_received(frame)
    await asyncio.sleep(0)
    assert [peer.log for peer in peers] == [[], ["close"], ["close"]]
    assert node.server.counts.methods()["mkdirs"].calls == 4


@in_loop
async def test_few_calls_skip_an_empty_queue_and_are_charged(node: ServedNameNode) -> None:
    peers = [await connect(node, Peer(HOSTS[0], 1), user) for user in ("alice", "bob", "alice")]
    node.server.set_call_queue(node.server.read_call_queue(Configuration.parse([], FAIR)))
    assert ids(await turn(peers, [frame_of("getFileInfo", STAT, 1)] * 3)) == [[1]] * 3
    costs = node.server.scheduler.queue.priorities.costs
    assert (node.longest_run, costs["alice"].raw, costs["bob"].raw) == (3, 2, 1)


@in_loop
async def test_no_call_skips_one_that_waits_in_the_queue(node: ServedNameNode) -> None:
    peers = await three(node)
    node.server.set_call_queue(node.server.read_call_queue(Configuration.parse([], FAIR)))
    assert await turn(peers, [*mkdirs(1, 2), b"".join(mkdirs(3, 4))]) == [[], [], []]
    await until(lambda: node.server.unanswered() == (0, 0))
    assert ids([peer.replies() for peer in peers]) == [[1], [2], [3, 4]]


@in_loop
async def test_each_call_of_a_run_has_the_rights_of_its_own_user(node: ServedNameNode) -> None:
    peers = [await connect(node, Peer(HOSTS[0], 1), user) for user in ("hdfs", "hdfs", "alice")]
    node.ask("set_permission", c.SetPermissionRequestProto(src="/", permission={"perm": 0o700}))
    for frames in (mkdirs(1, 2, 3), [frame_of("getFileInfo", STAT, 4)] * 3):
        faults = [reply.fault for (reply,) in await turn(peers, frames)]
        assert [isinstance(fault, AccessControl) for fault in faults] == [False, False, True]
    assert node.longest_run == 2


@in_loop
async def test_a_call_queue_gets_many_calls(
    node: ServedNameNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scheduler, "SKIPPING_CALLS_MAX", 2)
    peers = await three(node)
    node.server.set_call_queue(node.server.read_call_queue(Configuration.parse([], FAIR)))
    assert await turn(peers, mkdirs(1, 2, 3)) == [[], [], []]
    assert node.server.unanswered() == (3, 0)
    await until(lambda: node.server.unanswered() == (0, 0))
    assert ids([peer.replies() for peer in peers]) == [[1], [2], [3]]


@in_loop
async def test_the_calls_of_a_connection_keep_their_order(node: ServedNameNode) -> None:
    first, second, _ = await three(node)
    one, two, three_, four, five = mkdirs(1, 2, 3, 4, 5)
    replies = await turn([first, second, first, first], [one, two, three_ + four, five])
    assert ids(replies)[:2] == [[1, 3, 4, 5], [2]]


@in_loop
async def test_a_peer_that_does_not_read_is_not_served_further(node: ServedNameNode) -> None:
    peers = await three(node)
    peers[1].slow = True
    await turn(peers, mkdirs(1, 2, 3))
    assert [peer.log for peer in peers] == [[], ["pause"], []]
    peers[1].slow = False
    peers[1].protocol.resume_writing()
    assert ids(await turn(peers, mkdirs(4, 5, 6))) == [[4], [5], [6]]


@in_loop
async def test_damage_and_lost_connections_do_not_affect_the_others(node: ServedNameNode) -> None:
    peers = [*await three(node), *await three(node)]
    peers[0].protocol.data_received(*mkdirs(0))
    peers[0].abort()
    one, two, three_, four = mkdirs(1, 2, 3, 4)
    replies = await turn(peers[1:], [one, b"\xff" * 8, two + b"\xff" * 8, three_, four])
    assert ids(replies) == [[1], [], [2], [3], [4]]
    assert [peer.log for peer in peers[1:]] == [[], ["close"], ["close"], [], []]
    assert node.server.counts.methods()["mkdirs"].calls == 4


@in_loop
async def test_an_unexpected_error_leaves_no_client_waiting(node: ServedNameNode) -> None:
    peers = [*await three(node), await connect(node, Peer("10.0.0.9", 1), "alice")]
    set_stages(node.server.policy, look_up=lambda caller: {"alice": None}[caller.user])
    assert ids(await turn(peers, mkdirs(1, 2, 3, 4))) == [[], [], [], [4]]
    assert [peer.log for peer in peers] == [["abort"]] * 3 + [[]]


@in_loop
async def test_a_run_that_fails_half_way_stops_the_server(node: ServedNameNode) -> None:
    peers = await three(node)
    node.log.append = None
    assert await turn(peers, mkdirs(1, 2, 3)) == [[], [], []]
    with pytest.raises(InvariantBroken, match="a run of mkdirs failed half-way"):
        await node.server.run()


@in_loop
async def test_a_server_that_is_not_busy_answers_at_once(
    node: ServedNameNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(shared_runs, "UNGATHERED", 2)
    peer, *_ = await three(node)
    await turn([peer], mkdirs(0))
    assert [len(node.send(peer, [frame])) for frame in mkdirs(1, 2, 3)] == [1, 1, 0]


CLIENTS = 50
"""Enough clients for the extension to read their sockets on two threads, and for a run whose
replies are encoded later (rpc.runs.Replies)."""


class Crowd:
    """A NameNode with clients on real sockets that have small buffers."""

    def __init__(self) -> None:
        self.node = with_a_file()
        self.sockets = [socket.socket() for _ in range(CLIENTS)]

    async def start(self) -> None:
        server = self.node.server
        await server.start(TcpNetwork(), Address("127.0.0.1", 0))
        for count, sock in enumerate(self.sockets, 1):
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            sock.connect(("127.0.0.1", server.address.port))
            sock.sendall(OPENING)
            await until(lambda count=count: server.connection_count == count)
        self.served = list(server._connections)
        for connection in self.served:
            served = connection._transport.get_extra_info("socket")
            served.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)
        for call_id in range(2):
            await self.send(frame_of("getFileInfo", STAT, call_id))
        assert self.lent() == CLIENTS

    def lent(self) -> int:
        return sum(connection.outbox.loan is not None for connection in self.served)

    async def send(self, data: bytes, start: int = 0) -> None:
        """Sends the data on the sockets from `start` on, and waits until the server has it."""
        counts = self.node.server.counts
        await until(lambda: all(connection.caller for connection in self.served))
        expected = counts.received_bytes + len(data) * (CLIENTS - start)
        for sock in self.sockets[start:]:
            sock.sendall(data)
        await until(lambda: counts.received_bytes == expected)

    async def replies(self, start: int = 0) -> list[list[Response]]:
        """Ends the input of the sockets from `start` on, and reads until the server closes them."""

        async def read_all(sock: socket.socket) -> list[Response]:
            reader, writer = await asyncio.open_connection(sock=sock)
            with closing(writer):
                writer.write_eof()
                return ClientConnection(CLIENT).receive(await reader.read())

        return await asyncio.gather(*map(read_all, self.sockets[start:]))


def in_crowd(test: Callable[[Crowd], Awaitable[None]]) -> Callable[[], None]:
    async def play() -> None:
        crowd = Crowd()
        try:
            await crowd.start()
            await test(crowd)
            await until(lambda: crowd.node.server.connection_count == 0)
            assert crowd.lent() == 0
        finally:
            await crowd.node.server.stop()
            for sock in crowd.sockets:
                sock.close()

    return lambda: uvloop.run(play())


@in_crowd
async def test_large_replies_pass_full_buffers_in_order(crowd: Crowd) -> None:
    for call_id in range(2, 10):
        await crowd.send(frame_of("getBlockLocations", LOCATE, call_id))
    assert all(connection._transport.get_write_buffer_size() for connection in crowd.served)
    replies = await crowd.replies()
    assert ids(replies) == [list(range(10))] * CLIENTS
    for reply in (reply for some in replies for reply in some[2:]):
        found = c.GetBlockLocationsResponseProto.FromString(reply.payload)
        assert len(found.locations.blocks) == 20
    assert crowd.node.longest_run == CLIENTS


@in_crowd
async def test_the_extension_reads_split_and_pipelined_frames(crowd: Crowd) -> None:
    data = b"".join(frame_of("getFileInfo", STAT, call_id) for call_id in range(2, 6))
    for piece in (data[:3], data[3:50], data[50:-1], data[-1:]):
        await crowd.send(piece)
    assert crowd.lent() == CLIENTS
    replies = await crowd.replies()
    assert ids(replies) == [list(range(6))] * CLIENTS
    assert len({reply.payload for some in replies for reply in some}) == 1


@in_crowd
async def test_the_extension_sends_no_reply_past_the_protection(crowd: Crowd) -> None:
    for connection in crowd.served:
        connection.outbox.wrap = lambda data: data * 2
    await crowd.send(frame_of("getFileInfo", STAT, 2))
    assert crowd.lent() == CLIENTS
    assert ids(await crowd.replies()) == [[0, 1, 2, 2]] * CLIENTS


@in_crowd
async def test_resets_and_damage_end_only_their_connections(crowd: Crowd) -> None:
    crowd.sockets[0].close()  # It has unread replies, so the server gets a reset.
    crowd.sockets[1].sendall(b"\xff" * 8)
    crowd.served[2].close("idle")
    await until(lambda: crowd.node.server.connection_count == CLIENTS - 3)
    await crowd.send(frame_of("getFileInfo", STAT, 2), start=3)
    assert ids(await crowd.replies(start=3)) == [[0, 1, 2]] * (CLIENTS - 3)


@in_crowd
async def test_the_extension_stops_reading_at_the_limit_of_calls(crowd: Crowd) -> None:
    server, held = crowd.node.server, []
    server.limits = ServerLimits(unanswered_max=1)
    set_stages(server.policy, hold=lambda call, outcome: not held.append((call, outcome)))
    await crowd.send(frame_of("getFileInfo", STAT, 2))
    assert (server.unanswered(), crowd.lent()) == ((0, CLIENTS), 0)
    assert not any(connection._transport.is_reading() for connection in crowd.served)
    set_stages(server.policy, hold=None)
    for call, outcome in held:
        call.reply(outcome)
    await crowd.send(frame_of("getFileInfo", STAT, 3))
    assert ids(await crowd.replies()) == [[0, 1, 2, 3]] * CLIENTS


@in_crowd
async def test_a_lone_caller_returns_to_its_transport(crowd: Crowd) -> None:
    end = 4 + shared_runs.LONE_TURNS_MAX
    for call_id in range(2, end):
        await crowd.send(frame_of("getFileInfo", STAT, call_id), start=CLIENTS - 1)
    assert crowd.lent() == CLIENTS - 1
    assert ids(await crowd.replies())[-1] == list(range(end))


async def warm_up(crowd: Crowd) -> None:
    """Makes the calls 2 and 3, after which the extension groups and sends without Python."""
    for call_id in (2, 3):
        await crowd.send(frame_of("getFileInfo", STAT, call_id))


@in_crowd
async def test_each_client_of_a_crowd_gets_its_own_reply_and_is_counted(crowd: Crowd) -> None:
    await warm_up(crowd)
    node, counts = crowd.node, crowd.node.server.counts
    missing = c.GetFileInfoRequestProto(src="/missing").SerializeToString()
    node.clock.ms += 1000
    with patch.object(ServedConnection, "take_call"), patch.object(Outbox, "send"):
        for index, sock in enumerate(crowd.sockets):
            sock.sendall(frame_of("getFileInfo", missing if index % 3 else STAT, 100 + index))
        await until(lambda: counts.methods()["getFileInfo"].calls == 5 * CLIENTS)
    assert not any(connection.idle_since(node.clock.ms) for connection in crowd.served)
    assert counts.sent_bytes == sum(len(s.recv(4096, socket.MSG_PEEK)) for s in crowd.sockets)
    for index, (first, *_, last) in enumerate(await crowd.replies()):
        assert (last.call_id, last.payload) == (100 + index, b"" if index % 3 else first.payload)


@in_crowd
async def test_the_rest_of_a_frame_is_not_taken_for_a_call(crowd: Crowd) -> None:
    await warm_up(crowd)
    inner = frame_of("getFileInfo", STAT, 9)
    await crowd.send(frame_of("getFileInfo", inner, 4).removesuffix(inner))
    await crowd.send(inner)
    assert ids(await crowd.replies()) == [list(range(5))] * CLIENTS


@in_crowd
async def test_the_extension_sends_no_held_reply(crowd: Crowd) -> None:
    await warm_up(crowd)
    server, held = crowd.node.server, []
    sent_bytes = server.counts.sent_bytes
    set_stages(server.policy, hold=lambda call, outcome: not held.append((call, outcome)))
    await crowd.send(frame_of("getFileInfo", STAT, 4))
    assert (server.counts.sent_bytes, server.unanswered()) == (sent_bytes, (0, CLIENTS))
    crowd.served[0].abort()
    for call, outcome in held:
        call.reply(outcome)
    assert ids(await crowd.replies()) == [list(range(4))] + [list(range(5))] * (CLIENTS - 1)


@in_crowd
async def test_a_new_call_queue_gets_the_calls_of_a_crowd(crowd: Crowd) -> None:
    await warm_up(crowd)
    server = crowd.node.server
    keys = {f"ipc.{server.address.port}.callqueue.impl": "org.apache.hadoop.ipc.FairCallQueue"}
    server.set_call_queue(server.read_call_queue(Configuration.parse([], keys)))
    crowd.node.longest_run = 0
    with patch.object(scheduler, "SKIPPING_CALLS_MAX", 1):
        await crowd.send(frame_of("getFileInfo", STAT, 4))
        await until(lambda: server.unanswered() == (0, 0))
    assert crowd.node.longest_run == 1
    assert ids(await crowd.replies()) == [list(range(5))] * CLIENTS


@in_crowd
async def test_a_queued_reply_is_sent_before_its_connection_closes(crowd: Crowd) -> None:
    await warm_up(crowd)
    await crowd.send(frame_of("getFileInfo", STAT, 4) + b"\xff" * 8)
    assert ids(await crowd.replies()) == [list(range(5))] * CLIENTS


@in_crowd
async def test_no_lent_socket_makes_a_change_after_its_term(crowd: Crowd) -> None:
    server = crowd.node.server
    for frame in mkdirs(2, 3):
        await crowd.send(frame)
    txid = crowd.node.state.applied_txid
    server.policy.terms.current.is_active = lambda: True
    server.policy.terms.end(0)
    server.forget_run_keys()
    await crowd.send(*mkdirs(4))
    assert crowd.node.state.applied_txid == txid
    assert {some[-1].fault.message for some in await crowd.replies()} == {OLD_CONNECTION}


@pytest.mark.parametrize("count", [1, 3])
@in_loop
async def test_no_run_takes_a_change_from_an_ended_term(node: ServedNameNode, count: int) -> None:
    def frames(path: str) -> list[bytes]:
        request = c.MkdirsRequestProto(src=path, masked={"perm": 0o755}, createParent=True)
        return [frame_of("mkdirs", request.SerializeToString(), n) for n in range(count)]

    terms = node.server.policy.terms = Terms(lambda: True)
    peers = (await three(node))[:count]
    await turn(peers, frames("/early"))
    assert node.server.counts.native.answered["mkdirs"]
    terms.end(0)
    node.server.forget_run_keys()
    replies = await turn(peers, frames("/late"))
    assert [some[-1].fault.message for some in replies] == [OLD_CONNECTION] * count
    await until(lambda: all(peer.is_closing() for peer in peers))
