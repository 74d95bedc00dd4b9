"""The extension's run for a whole block, compared with Python's path under faults."""

from __future__ import annotations

import asyncio
import os
import random
import socket
from collections.abc import Callable
from contextlib import closing, nullcontext
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.errors import DeadlineExceeded, InvalidToken, LinkError
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.namenodes.messages import extended_block_message
from hdfsd.datanode.transfer.op_rights import check_request
from hdfsd.datanode.transfer.peers import op_reply
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.writes import native_relay, native_write
from hdfsd.datanode.writes.block_write import BlockWrite
from hdfsd.datanode.writes.receiver import BlockReceiver
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys, NameNodeKeys, key_ids
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.security.tokens.encoding import to_proto
from hdfsd.protocol.wire import framing
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import (
    NOTICE_SEQNO,
    OP_PREFIX_BYTES,
    Op,
    Stage,
    Status,
    ack_message,
    delimited,
    operation,
    packet_header,
    parse,
)
from tests.support.waiting import wait_for

pytestmark = pytest.mark.usefixtures("extension")
DATA = bytes(range(250)) * 4
PATIENT_MS = 600_000
NOW_MS = 1_700_000_000_000
TOKENS = BlockTokenSettings(enabled=True)


def packet(seqno: int, offset: int, data: bytes, *, last: bool, sync: bool = False) -> bytes:
    crcs = ChunkChecksum().crcs(data)
    header = packet_header(
        offset=offset, seqno=seqno, data_bytes=len(data), crcs_bytes=len(crcs), last=last, sync=sync
    )
    return header + crcs + data


def reply(status: int, text: str = "", bad_link: str = "") -> bytes:
    message = op_reply(status, text)
    message.firstBadLink = bad_link
    return delimited(message)


class Scene:
    """A DataNode between a client and a next node, both of which the test plays."""

    def __init__(self, lab: Any, *, is_tail: bool) -> None:
        self.node = node = lab.start(timeout_ms=PATIENT_MS)
        self.block, self.seen = lab.block(), list[object]()
        self.mirror: Any = None
        request = data_transfer.OpWriteBlockProto(
            header={"baseHeader": lab.base_header(self.block), "clientName": "client"},
            stage=Stage.PIPELINE_SETUP_CREATE.name,
            pipelineSize=2,
            minBytesRcvd=0,
            maxBytesRcvd=0,
            latestGenerationStamp=0,
            requestedChecksum={"type": "CHECKSUM_CRC32C", "bytesPerChecksum": 512},
        )
        self.client = node.connect()
        with socket.create_server(("127.0.0.1", 0)) as listener:
            if not is_tail:
                request.targets.append(node.target)
                request.targets[0].id.xferPort = listener.getsockname()[1]
            self.client.send(operation(Op.WRITE_BLOCK, request))
            if not is_tail:
                self.mirror = ReplicaStream(listener.accept()[0], "the node", PATIENT_MS)
                node.connections.append(self.mirror)
                self.mirror.take(OP_PREFIX_BYTES)
                self.seen.append(self.mirror.message(data_transfer.OpWriteBlockProto))

    @property
    def opened(self) -> Any:
        return self.node.opened(self.block)

    def send(self, data: bytes) -> None:
        self.client.send(data)
        if self.mirror:
            assert self.mirror.take(len(data)) == data

    def answer(self, data: bytes) -> None:
        if self.mirror:
            self.mirror.send(data)

    def hear(self, kind: Any = data_transfer.PipelineAckProto) -> None:
        try:
            message = self.client.message(kind)
        except DeadlineExceeded:
            raise
        except LinkError:
            message = "closed"
        if getattr(message, "firstBadLink", "").startswith("127."):
            is_own = message.firstBadLink == self.node.peers.own_link
            message.firstBadLink = "this node" if is_own else "the next node"
        self.seen.append(message)

    def obstruct(self, name: str) -> None:
        """Puts a directory in the place of one of the finalized files."""
        (self.node.files("current/finalized")[0] / "subdir0/subdir0" / name).mkdir(parents=True)

    def break_file(self) -> None:
        with open(self.opened.files.path, "rb") as read_only:
            os.dup2(read_only.fileno(), self.opened.files.data)

    def result(self) -> list[object]:
        """Returns all that the client, the NameNodes and the disk have got."""
        node = self.node
        self.client.close()
        wait_for("the writer's end", lambda: node.server.transfers_running == 1)
        assert not node.volumes[0].reservations
        replica = node.store.find(self.block.block_id)
        paths = [path for path in node.files("**/blk_*") if path.is_file()]
        return [
            *self.seen,
            replica and (replica.state, replica.block, replica.acked),
            [(change.status, change.block) for change in node.listener.changes],
            {path.relative_to(node.root): path.read_bytes() for path in paths},
            node.volumes[0].used_bytes,
            node.peers.activity.count("BytesWritten"),
        ]


FIRST, LAST = packet(0, 0, DATA, last=False), packet(1, len(DATA), b"", last=True)
STEPS: dict[str, Callable[[Scene], object]] = {
    "agree": lambda s: s.answer(reply(Status.SUCCESS)),
    "refuse": lambda s: s.answer(reply(Status.ERROR, "no space", "third:1")),
    "agree+notice": lambda s: s.answer(
        reply(Status.SUCCESS) + ack_message(NOTICE_SEQNO, [Status.OOB_RESTART])
    ),
    "garbage": lambda s: s.answer(b"\x02\xff\xff"),
    "reply": lambda s: s.hear(data_transfer.BlockOpResponseProto),
    "hear": Scene.hear,
    "data": lambda s: s.send(FIRST),
    "damage": lambda s: s.send(FIRST[:-1] + b"!"),
    "last": lambda s: s.send(LAST),
    "both": lambda s: s.send(FIRST + LAST),
    "last+sync": lambda s: s.send(packet(1, len(DATA), b"", last=True, sync=True)),
    "last+data": lambda s: s.send(packet(1, 512, DATA, last=True)),
    "last+gap": lambda s: s.send(packet(1, 2048, b"", last=True)),
    "empty": lambda s: s.send(packet(0, 0, b"", last=True)),
    "ack0": lambda s: s.answer(ack_message(0, [Status.SUCCESS])),
    "ack1": lambda s: s.answer(ack_message(1, [Status.SUCCESS])),
    "fail1": lambda s: s.answer(ack_message(1, [Status.SUCCESS, Status.ERROR])),
    "lose": lambda s: s.mirror.close(),
    "half-close": lambda s: s.client.sock.shutdown(socket.SHUT_WR),
    "restart": lambda s: s.opened.writer.announce_restart(),
    "recover": lambda s: asyncio.run(s.node.store.start_recovery(s.block, GenStamp(1002))),
    "break-file": Scene.break_file,
    "obstruct-data": lambda s: s.obstruct(s.block.name),
    "obstruct-meta": lambda s: s.obstruct(f"{s.block}.meta"),
}
WRITTEN = "agree reply data ack0 hear"
ON_ANY_NODE = [
    f"{WRITTEN} last ack1 hear hear",
    f"{WRITTEN} last half-close ack1 hear",
    f"{WRITTEN} last+sync ack1 hear",
    f"{WRITTEN} last+data ack1 hear",
    f"{WRITTEN} last+gap hear",
    f"{WRITTEN} half-close hear",
    f"{WRITTEN} restart hear",
    f"{WRITTEN} recover hear",
    f"{WRITTEN} obstruct-data last ack1 hear",
    f"{WRITTEN} obstruct-meta last ack1 hear",
    "agree reply both ack0 ack1 hear hear",
    "agree reply empty ack0 hear",
    "agree reply damage ack0 hear",
    "agree reply break-file data hear",
]
WITH_NEXT_NODE = [
    "refuse reply",
    "garbage reply",
    "lose reply",
    "recover reply",
    "restart agree reply hear",
    "agree+notice lose reply hear",
    "agree reply data lose hear",
    "agree reply both ack1 hear",
    f"{WRITTEN} last fail1 hear",
    f"{WRITTEN} last lose hear",
    f"{WRITTEN} last recover hear",
]


@pytest.mark.parametrize(
    ("script", "is_tail"),
    [(one, True) for one in ON_ANY_NODE] + [(one, False) for one in ON_ANY_NODE + WITH_NEXT_NODE],
)
def test_both_paths_have_the_same_effects(
    lab: Any, monkeypatch: pytest.MonkeyPatch, script: str, is_tail: bool
) -> None:
    begun, ended = list[None](), list[None]()

    def make_run(*arguments: Any, **options: Any) -> Any:
        begun.append(None)
        outcome = native_relay.make_run(*arguments, **options)
        ended.append(None)
        return outcome

    def play() -> list[object]:
        scene = Scene(lab, is_tail=is_tail)
        wait_for("the run", lambda: begun or not native.AVAILABLE)
        for step in script.split():
            if native_relay.RUN_MS_MAX < PATIENT_MS and step in ("ack1", "fail1"):
                wait_for("the end of the run", lambda: ended)
            STEPS[step](scene)
        return scene.result()

    monkeypatch.setattr(native_write, "make_run", make_run)
    monkeypatch.setattr(native_relay, "RUN_MS_MAX", PATIENT_MS)
    with monkeypatch.context() as patch:
        patch.setattr(native, "AVAILABLE", False)
        expected = play()
    for run_ms in (PATIENT_MS, 50):  # The short run hands the last packet over to Python.
        begun.clear()
        ended.clear()
        monkeypatch.setattr(native_relay, "RUN_MS_MAX", run_ms)
        assert play() == expected


@pytest.mark.parametrize("syncs", [False, True])
def test_an_ordinary_block_needs_no_receiver(
    lab: Any, monkeypatch: pytest.MonkeyPatch, syncs: bool
) -> None:
    nodes = [lab.start(timeout_ms=PATIENT_MS, sync_on_close=syncs) for _ in range(3)]
    sync, synced = ReplicaFiles.sync, []
    monkeypatch.setattr(native_relay, "RUN_MS_MAX", PATIENT_MS)
    monkeypatch.delattr(BlockReceiver, "run")
    monkeypatch.setattr(
        ReplicaFiles, "sync", lambda one: sync(one) or synced.append(one.kept_bytes)
    )
    writing = lab.Writing(nodes, lab.block())
    writing.send(0, DATA)
    writing.finish(len(DATA))
    assert synced == [len(DATA)] * 3 * syncs
    for node in nodes:
        assert node.files("current/finalized/*/*/blk_*")[0].read_bytes() == DATA


def test_a_run_shows_the_event_loop_when_it_waits_for_the_next_node(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(native_relay, "RUN_MS_MAX", PATIENT_MS)
    scene = Scene(lab, is_tail=False)
    (successor,) = scene.node.peers.successors._open
    with closing(scene.client):
        for steps, is_waiting in [
            ("", True),
            ("agree reply data", True),
            ("ack0 hear", False),
            ("last", True),
        ]:
            for step in steps.split():
                STEPS[step](scene)
            assert (successor.waiting_since_s() is not None) == is_waiting


def test_a_request_in_pieces_takes_the_short_way(lab: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    def fill(stream: ReplicaStream) -> None:
        stream.end += stream.sock.recv_into(stream.view[stream.end :], 10)

    monkeypatch.setattr(ReplicaStream, "fill", fill)
    monkeypatch.delattr(BlockWrite, "_write")
    lab.write([lab.start()], lab.block(), DATA)


def test_a_next_node_that_accepts_no_connection_is_named_after_the_timeout(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = lab.start()
    monkeypatch.setattr(type(node.settings), "extended", lambda *_: 50)
    with (
        socket.create_server(("127.0.0.1", 0), backlog=0) as full,
        socket.create_connection(full.getsockname()),
    ):
        target = node.target
        target.id.xferPort = full.getsockname()[1]
        answer = lab.Writing([node], lab.block(), targets=[target]).reply
    assert (answer.status, answer.firstBadLink) == (Status.ERROR, f"127.0.0.1:{target.id.xferPort}")


def random_request(dice: random.Random, issuer: NameNodeKeys, target: Any) -> bytes:
    """Returns a request whose token may lack a right, and which may have a damaged byte."""

    def mostly(usual: Any, *others: Any) -> Any:
        return usual if dice.random() < 0.93 else dice.choice(others)

    count, block_id = dice.randrange(3), dice.choice([7, 1 << 30, -(1 << 62)])
    types, ids = dice.choices([1, 2, 3], k=count + 1), ["a", "b", "c"][: count + 1]
    token = issuer.signer("BP").token(
        "alice",
        mostly(block_id, 8),
        mostly(AccessMode.WRITE, AccessMode.READ),
        now_ms=NOW_MS - TOKENS.token_lifetime_ms - mostly(0, 1),
        storage_types=mostly(types, [], types[1:], [1]),
        storage_ids=mostly(ids, [], ids[1:], ["a", "a"]),
    )
    token = replace(token, password=mostly(token.password, b"", token.password[:10]))
    block = extended_block_message(Block(BlockId(block_id), 5, GenStamp(9)), mostly("BP", "other"))
    message = data_transfer.OpWriteBlockProto(
        header={
            "baseHeader": {"block": block, "token": to_proto(token)},
            "clientName": mostly("DFSClient_1", "other", ""),
        },
        targets=[target] * count,
        stage=mostly(Stage.PIPELINE_SETUP_CREATE, *Stage).name,
        pipelineSize=mostly(count + 1, count),
        minBytesRcvd=mostly(0, None),
        maxBytesRcvd=0,
        latestGenerationStamp=mostly(0, 9, 10),
        requestedChecksum={"type": "CHECKSUM_CRC32C", "bytesPerChecksum": mostly(512, 100)},
        storageType=mostly(types[0], None, 4),
        targetStorageTypes=mostly(types[1:], []),
        targetPinnings=mostly([False] * count, [], [True]),
        storageId=mostly(ids[0], None, ""),
        targetStorageIds=mostly(ids[1:], [], ["a"]),
    ).SerializePartialToString()
    at = dice.randrange(len(message))
    return dice.choice([message, message, message[:at] + dice.randbytes(1) + message[at + 1 :]])


def test_the_extension_reads_requests_and_tokens_as_python_does(lab: Any) -> None:
    dice, keys, node = random.Random(1), DataNodeKeys(TOKENS), lab.start()
    issuer = NameNodeKeys(TOKENS, key_ids(0, 2), dice.randbytes, now_ms=NOW_MS)
    keys.merge("nn1", "BP", issuer.exported(), now_ms=NOW_MS)
    assert keys.checks is not None
    stream, target, verdicts = node.connect(), node.target, []
    target.id.datanodeUuid, target.id.xferPort = "uuid", 9866
    for _ in range(2000):
        message = random_request(dice, issuer, target)
        if (new := native.extension.NewBlock.parse(framing.delimited(message))) is None:
            continue
        request = parse(data_transfer.OpWriteBlockProto, message)
        write = BlockWrite(node.store.open_replicas, node.peers, stream, request)
        assert (write._stage, write._sent) == (Stage.PIPELINE_SETUP_CREATE, ChunkChecksum())
        assert write._answers
        assert write._new_stamp <= write.block.gen_stamp
        assert new.targets == [(one.id.ipAddr, one.id.xferPort) for one in request.targets]
        assert not new.targets or new.for_mirror == write._for_mirror()
        verdicts.append(new.is_allowed(keys.checks, NOW_MS))
        with nullcontext() if verdicts[-1] else pytest.raises(InvalidToken):
            check_request(keys, Op.WRITE_BLOCK, request, now_ms=NOW_MS)
    assert min(verdicts.count(True), verdicts.count(False)) > 300
