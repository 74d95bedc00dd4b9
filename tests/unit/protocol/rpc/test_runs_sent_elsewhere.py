"""Large replies that another core sends arrive whole and in order, over real sockets."""

import asyncio
import socket
from collections.abc import Awaitable, Callable
from contextlib import closing

import pytest
import uvloop

from hdfsd.base.ids import Address
from hdfsd.io.network import TcpNetwork
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection
from hdfsd.protocol.wire.messages import acl
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.support.fakes.served_namenode import ServedNameNode, frame_of
from tests.support.fakes.small_namenode import CLIENT, block_of, extended
from tests.support.fakes.stages import set_stages
from tests.support.random_calls import NODES
from tests.support.waiting import until

pytestmark = pytest.mark.usefixtures("extension")

BLOCKS = 20
LOCATE = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=1000).SerializeToString()
STAT = c.GetFileInfoRequestProto(src="/f").SerializeToString()
OPENING = ClientConnection(CLIENT).opening(CLIENT_PROTOCOL, "hdfs", None)
Story = Callable[[ServedNameNode], Awaitable[None]]
Play = Callable[[Story], None]


def with_a_file() -> ServedNameNode:
    node, last = ServedNameNode(extension=True), None
    create = c.CreateRequestProto(
        src="/f",
        masked=acl.FsPermissionProto(perm=0o644),
        clientName="c",
        createFlag=1,
        replication=3,
        blockSize=9,
    )
    node.ask("create", create)
    for _ in range(BLOCKS):
        added = node.ask(
            "add_block", c.AddBlockRequestProto(src="/f", clientName="c", previous=last)
        )
        block = block_of(added.block, 9)
        node.received(block, *NODES[:3])
        last = extended(block)
    node.ask("complete", c.CompleteRequestProto(src="/f", clientName="c", last=last))
    return node


@pytest.fixture(params=[asyncio.run, uvloop.run], ids=["asyncio", "uvloop"])
def play(request: pytest.FixtureRequest) -> Play:
    async def serve(story: Story) -> None:
        node = with_a_file()
        await node.server.start(TcpNetwork(), Address("127.0.0.1", 0))
        try:
            await story(node)
        finally:
            await node.server.stop()

    return lambda story: request.param(serve(story))


def calls(count: int) -> bytes:
    """Large runs, with a small one between each two."""
    kinds = [("getFileInfo", STAT), *[("getBlockLocations", LOCATE)] * 49]
    return b"".join(frame_of(*kinds[number % len(kinds)], number) for number in range(count))


async def connect(node: ServedNameNode) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    sock = socket.socket()
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
    sock.connect(("127.0.0.1", node.server.address.port))
    return await asyncio.open_connection(sock=sock)


async def check_replies(reader: asyncio.StreamReader, count: int) -> int:
    """Returns their size."""
    core, replies, size = ClientConnection(CLIENT), [], 0
    while len(replies) < count:
        data = await reader.read(1 << 20)
        assert data, f"closed after {len(replies)} replies"
        replies += core.receive(data)
        size += len(data)
    assert [(reply.call_id, reply.fault) for reply in replies] == [(n, None) for n in range(count)]
    for reply in replies:
        if reply.call_id % 50:
            found = c.GetBlockLocationsResponseProto.FromString(reply.payload).locations
            assert [len(block.locs) for block in found.blocks] == [3] * BLOCKS
    return size


def test_several_clients_get_their_own_replies(play: Play) -> None:
    async def client(node: ServedNameNode, count: int) -> int:
        reader, writer = await connect(node)
        with closing(writer):
            writer.write(OPENING + calls(count))
            return await check_replies(reader, count)

    async def story(node: ServedNameNode) -> None:
        sizes = await asyncio.gather(*(client(node, count) for count in (100, 200, 1500)))
        assert node.answered_natively["getBlockLocations"] == 1800 * 49 // 50
        await until(lambda: node.server.counts.sent_bytes == sum(sizes))

    play(story)


def test_a_client_that_does_not_read_is_not_served_further(play: Play) -> None:
    async def story(node: ServedNameNode) -> None:
        reader, writer = await connect(node)
        with closing(writer):
            writer.write(OPENING + calls(3000))
            await until(lambda: node.server.unanswered()[0] > 0)
            assert node.answered_natively["getBlockLocations"] < 2000
            await check_replies(reader, 3000)

    play(story)


@pytest.mark.parametrize("last", [b"", b"\xff" * 8], ids=["end of input", "damaged frame"])
def test_replies_come_before_the_end_of_the_connection(play: Play, last: bytes) -> None:
    async def story(node: ServedNameNode) -> None:
        reader, writer = await connect(node)
        with closing(writer):
            writer.write(OPENING + calls(50) + last)
            writer.write_eof()
            await check_replies(reader, 50)
            assert await reader.read() == b""

    play(story)


def test_held_replies_wait_and_show_the_state_of_their_run(play: Play) -> None:
    async def story(node: ServedNameNode) -> None:
        held = []
        set_stages(node.server.policy, hold=lambda call, outcome: not held.append((call, outcome)))
        reader, writer = await connect(node)
        with closing(writer):
            writer.write(OPENING + calls(100))
            await until(lambda: node.server.unanswered() == (0, 100))
            node.ask("delete", c.DeleteRequestProto(src="/f", recursive=False), call_id=99)
            assert node.server.counts.sent_bytes == 0
            for call, outcome in held:
                call.reply(outcome)
            await check_replies(reader, 100)

    play(story)


def test_a_client_that_leaves_is_forgotten(play: Play) -> None:
    async def story(node: ServedNameNode) -> None:
        for _ in range(20):
            reader, writer = await connect(node)
            writer.write(OPENING + calls(200))
            await reader.read(1)
            writer.transport.abort()
        await until(lambda: node.server.connection_count == 0)

    play(story)
