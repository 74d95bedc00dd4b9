"""CheckpointNodes and BackupNodes register, and BackupNodes get the durable edits."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from hdfsd.base.errors import IllegalArgument, IncorrectVersion, IOFault, UnregisteredNode
from hdfsd.base.ids import Address
from hdfsd.journal.editlog import codec
from hdfsd.namenode.edits import backup_queue, backup_stream
from hdfsd.namenode.edits.backup_nodes import Subordinate
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.server import Call, RpcServer
from hdfsd.protocol.wire.messages import hdfs_server, journal
from hdfsd.protocol.wire.services import JOURNAL_PROTOCOL
from hdfsd.protocol.wire.storage_info import storage_message
from tests.support.fakes.small_namenode import (
    INFO,
    LivingNameNode,
    Ports,
    durable,
    mkdirs,
    on_virtual_time,
)
from tests.support.waiting import until

Registration = hdfs_server.NamenodeRegistrationProto
ADDRESS = Address("bn", 50100)


def registration(role: int = Registration.BACKUP, **storage: int) -> Registration:
    message = Registration(
        rpcAddress=str(ADDRESS),
        httpAddress="bn:50105",
        storageInfo=storage_message(INFO.storage),
        role=role,  # type: ignore[arg-type]
    )
    for name, value in storage.items():
        setattr(message.storageInfo, name, value)
    return message


class BackupNode:
    """Records what the NameNode sends."""

    def __init__(self, made: LivingNameNode) -> None:
        self.ports = Ports(made.ports.world, ADDRESS.host)
        self.got: list[tuple[str, int]] = []
        self.answers = asyncio.Event()
        self.answers.set()
        self.error: Exception | None = None
        self._server: RpcServer | None = None

    async def start(self) -> None:
        self._server = RpcServer({JOURNAL_PROTOCOL: self}, clock=self.ports.clock)
        await self._server.start(self.ports.network, ADDRESS)

    async def stop(self) -> None:
        assert self._server is not None
        await self._server.stop()

    async def start_log_segment(
        self, request: journal.StartLogSegmentRequestProto, call: Call
    ) -> journal.StartLogSegmentResponseProto:
        await self._answer("start", request.txid)
        return journal.StartLogSegmentResponseProto()

    async def journal(
        self, request: journal.JournalRequestProto, call: Call
    ) -> journal.JournalResponseProto:
        txids = [txid for _, txid in codec.iter_ops(request.records)]
        assert (txids[0], len(txids)) == (request.firstTxnId, request.numTxns)
        for txid in txids:
            await self._answer("edit", txid)
        return journal.JournalResponseProto()

    async def _answer(self, kind: str, txid: int) -> None:
        await self.answers.wait()
        if self.error is not None:
            raise self.error
        self.got.append((kind, txid))


def story(play: Callable[[LivingNameNode, BackupNode], Awaitable[None]]) -> None:
    """Runs with an active NameNode and a BackupNode that listens."""

    async def run(made: LivingNameNode) -> None:
        node = BackupNode(made)
        await node.start()
        await made.lifecycle.start()
        try:
            await play(made, node)
        finally:
            await made.subordinates.close()
            await node.stop()

    on_virtual_time(run, ha=False)


def only(made: LivingNameNode) -> Subordinate:
    (node,) = made.subordinates.nodes
    return node


def test_a_backup_node_gets_every_edit_from_the_next_segment_on() -> None:
    async def play(made: LivingNameNode, node: BackupNode) -> None:
        answer = made.subordinates.register(registration())
        assert (answer.role, answer.rpcAddress) == (Registration.NAMENODE, "127.0.0.1:8020")
        mkdirs(made, "/early")
        await durable(made)
        assert node.got == []
        first = await made.lifecycle.images.roll_edits()
        mkdirs(made, "/a")
        mkdirs(made, "/b")
        last = made.state.applied_txid
        await until(lambda: node.got[-1:] == [("edit", last)])
        assert node.got == [("start", first), *(("edit", t) for t in range(first, last + 1))]
        second = await made.lifecycle.images.roll_edits()
        await until(lambda: node.got[-1:] == [("edit", second)])
        assert node.got[-3:] == [("edit", second - 1), ("start", second), ("edit", second)]
        stream = only(made).stream
        assert stream is not None
        await until(lambda: stream.acked_txid == second)
        assert (stream.is_following, stream.queued_bytes) == (True, 0)

    story(play)


def test_a_dead_one_delays_nobody_and_follows_again_from_the_next_segment() -> None:
    async def play(made: LivingNameNode, node: BackupNode) -> None:
        made.subordinates.register(registration())
        await made.lifecycle.images.roll_edits()
        await node.stop()
        stream = only(made).stream
        assert stream is not None
        mkdirs(made, "/a")
        await durable(made)
        await until(lambda: not stream.is_following)
        assert "bn:50100" in stream.reason
        await made.lifecycle.images.roll_edits()
        await stream.segment_answered()
        assert not stream.is_following
        await node.start()
        node.got.clear()
        first = await made.lifecycle.images.roll_edits()
        await until(lambda: node.got == [("start", first), ("edit", first)])
        assert stream.is_following

    story(play)


def test_a_frozen_one_is_dropped_when_too_much_is_waiting(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backup_queue, "QUEUE_BYTES_MAX", 1000)

    async def play(made: LivingNameNode, node: BackupNode) -> None:
        made.subordinates.register(registration())
        await made.lifecycle.images.roll_edits()
        node.answers.clear()
        stream = only(made).stream
        assert stream is not None
        for number in range(30):
            mkdirs(made, f"/{number}")
            await durable(made)
        assert not stream.is_following
        assert stream.queued_bytes == 0
        node.answers.set()
        first = await made.lifecycle.images.roll_edits()
        await until(lambda: node.got[-1:] == [("edit", first)])
        assert stream.is_following

    story(play)


def test_one_that_never_answers_is_given_up(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backup_stream, "CALL_MS", 5_000)

    async def play(made: LivingNameNode, node: BackupNode) -> None:
        made.subordinates.register(registration())
        node.answers.clear()
        await made.lifecycle.images.roll_edits()
        stream = only(made).stream
        assert stream is not None
        await stream.segment_answered()
        assert "no answer in 5000 ms" in stream.reason

    story(play)


def test_an_error_of_the_backup_node_ends_the_stream_too() -> None:
    async def play(made: LivingNameNode, node: BackupNode) -> None:
        made.subordinates.register(registration())
        node.error = IllegalArgument("Received txn batch starting at 9 but expected 7")
        await made.lifecycle.images.roll_edits()
        stream = only(made).stream
        assert stream is not None
        await stream.segment_answered()
        assert "expected 7" in stream.reason

    story(play)


def test_a_segment_that_starts_while_the_failed_connection_closes_is_sent(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    close = RpcClient.close

    async def close_slowly(client: RpcClient) -> None:
        await asyncio.sleep(1)
        await close(client)

    monkeypatch.setattr(RpcClient, "close", close_slowly)

    async def play(made: LivingNameNode, node: BackupNode) -> None:
        made.subordinates.register(registration())
        node.error = IllegalArgument("not now")
        await made.lifecycle.images.roll_edits()
        stream = only(made).stream
        assert stream is not None
        await stream.segment_answered()
        node.error = None
        first = await made.lifecycle.images.roll_edits()
        await until(lambda: node.got == [("start", first), ("edit", first)])

    story(play)


def test_a_checkpoint_node_gets_no_edits() -> None:
    async def play(made: LivingNameNode, node: BackupNode) -> None:
        made.subordinates.register(registration(Registration.CHECKPOINT))
        await made.lifecycle.images.roll_edits()
        mkdirs(made, "/a")
        await durable(made)
        await asyncio.sleep(1)
        assert node.got == []
        assert (only(made).role, only(made).stream) == ("Checkpoint Node", None)

    story(play)


def test_who_registers_twice_is_listed_once_and_who_leaves_is_not() -> None:
    async def play(made: LivingNameNode, node: BackupNode) -> None:
        made.subordinates.register(registration())
        first = await made.lifecycle.images.roll_edits()
        made.subordinates.register(registration())
        assert len(list(made.subordinates.nodes)) == 1
        await until(lambda: node.got == [("start", first), ("edit", first)])
        await made.subordinates.release(registration())
        await made.lifecycle.images.roll_edits()
        assert list(made.subordinates.nodes) == []
        assert len(node.got) == 2

    story(play)


@pytest.mark.parametrize(
    ("storage", "error", "text"),
    [
        ({"layoutVersion": (1 << 32) - 66}, IncorrectVersion, "Reported: -66. Expecting = -67."),
        (
            {"namespceID": 5},
            IOFault,
            "Incompatible namespaceIDs:  Namenode namespaceID = 77; Backup Node node namespaceID ="
            " 5",
        ),
    ],
)
def test_others_can_not_register(storage: Any, error: type[Exception], text: str) -> None:
    async def play(made: LivingNameNode, node: BackupNode) -> None:
        with pytest.raises(error, match=text):
            made.subordinates.register(registration(**storage))
        assert list(made.subordinates.nodes) == []

    story(play)


def test_with_ha_nobody_registers() -> None:
    async def run(made: LivingNameNode) -> None:
        for role in (Registration.BACKUP, Registration.CHECKPOINT):
            with pytest.raises(IOFault, match=r"in an HA cluster\. The Standby Namenode will"):
                made.subordinates.register(registration(role))
            assert not made.subordinates.may_checkpoint(registration(role))

    on_virtual_time(run)


def test_a_node_of_another_cluster_is_unknown() -> None:
    async def play(made: LivingNameNode, node: BackupNode) -> None:
        made.subordinates.verify(registration())
        with pytest.raises(UnregisteredNode, match=r"NamenodeRegistration\(bn:50100, role=Backup"):
            made.subordinates.verify(registration(cTime=9))

    story(play)
