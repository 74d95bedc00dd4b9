"""A new check of a DataNode's writes, reads or files can't be missed by the extension (base.twins).

The test's thread serves each connection, so that the tracer sees it. The sockets keep the bounds of
messages, so both twins receive the same pieces.
"""

from __future__ import annotations

import os
import re
import socket
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch

import pytest

from hdfsd.base import native
from hdfsd.base.config.replicas.data_port import DataPortSecurity
from hdfsd.base.errors import HdfsdError
from hdfsd.datanode.data_port.native_reads import Grants
from hdfsd.datanode.data_port.xceiver import Xceiver
from hdfsd.datanode.disk.replica_loader import load_finalized
from hdfsd.datanode.short_circuit.operations import DomainOperations, DomainStream
from hdfsd.datanode.short_circuit.segments import Segments
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.datanode.writes import native_relay
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import data_transfer as pb
from hdfsd.protocol.wire.packets import (
    NOTICE_SEQNO,
    Op,
    Status,
    ack_message,
    delimited,
    operation,
    packet_header,
)
from tests.support.fakes.token_cluster import TokenCluster
from tests.support.restated_checks import damaged, require_agreement
from tests.support.write_requests import new_block_request
from tests.unit.datanode.disk.test_replica_loader import lay
from tests.unit.datanode.writes.test_native_write import (
    DATA,
    FIRST,
    LAST,
    PATIENT_MS,
    packet,
    reply,
)

pytestmark = [pytest.mark.sim, pytest.mark.usefixtures("extension")]

MESSAGE_BYTES_MAX = 1 << 17
HEADER_BYTES = 31
EXEMPT = {
    # These functions raise the errors of sockets and disks, which end a run of the extension too.
    *("Stream.fill", "Stream.await_message", "_reports_errors.<locals>.reporting"),
    # This encoder refuses only a negative number.
    "varint",
    # Each comparison has its own operations.
    "if op == Op.WRITE_BLOCK and native.AVAILABLE and self._write_natively():",
    "if op == Op.REQUEST_SHORT_CIRCUIT_SHM:",
    # Python looks up the block pool for the extension too.
    "pool = self._pools.find(pool_id) or self._pools.wait_for(pool_id, self._stream)",
    "self._store, self._peers = pool or self._pools.all[0]",
    "_dispatch: if pool is None:",
}
EXEMPT_IN_WRITES = EXEMPT | {
    # The comparison of reads takes the other way.
    "if op == Op.RELEASE_SHORT_CIRCUIT_FDS:",
    "if (right := RIGHTS.get(op)) is None:",
    # These refusals need a failed disk, a timeout, a restart or a recovery in another thread. The
    # files test_native_*.py in tests/unit/datanode/writes have such events.
    *("WatchedFiles.sync", "_rename_together", "BlockReceiver.run", "BlockReceiver._receive_next"),
    *("OpenReplicas._check_owner", "ReplicaStream.check_interrupted"),
    "_set_up: if self._restarts:",
    # The extension gets only replicas that store the checksums of their packets.
    "write: if len(crcs):",
    "sent is not stored and sent != stored",
    # These conditions concern only speed and the page cache.
    "if self._pace is not None:",
    "if (step_end := at - at % WRITEBACK_BYTES) > offset:",
    "if self.expects_sync or self.syncs_behind:",
    "if self.drops_behind:",
    # An acknowledgement for which no packet waits would race with the client's next packet.
    "if not self.waiting or self.waiting[0].seqno != ack.seqno:",
    'expected = self.waiting[0].seqno if self.waiting else "none"',
}
EXEMPT_IN_READS = EXEMPT | {
    # `_dispatch` has refused an unknown operation.
    "assert right is not None",
    # The other way needs a replica that changes during the read.
    *("ReplicaFiles.read", "ReplicaFiles.crcs"),
    "if self._replicas.get(block.block_id) is replica:",
    "if (reason := _too_many_checksums(files, replica)) and self.corrupt_replicas.mark(",
    # A run gets no replica that has a writer, and no long read.
    "if replica.visible < 0:",
    "if opened is not None and opened.beside is not None:",
    'last_crc = opened.last_crc if opened else b""',
    "if opened is None and (reason := _too_short(files, replica)):",
    "if request.header.clientName and span.length > SHORT_READ_BYTES:",
    "is_long = self._settings.drops_read_pages and span.length > LONG_READ_BYTES",
}
EXEMPT_IN_DIRECTORIES = {
    # The other way needs an unreadable inode, at which the extension declines.
    "_size_of",
    "found[block_id] = BlockFiles(size, files.gen_stamp, files.meta_bytes, error or files.error)",
    "found[block_id] = BlockFiles(files.data_bytes, stamp, size, error or files.error)",
    "corrupt = files.error or _mismatch(meta_path, length, files.meta_bytes)",
    # The file system decides the order of two meta files.
    "if files.gen_stamp is None or files.gen_stamp < stamp:",
    # The extension lists only finalized replicas.
    'if skims and not files.error and _ends_well(*(f"{directory}/{name}" for name in names)):',
    "if state is ReplicaState.RWR:",
    # `replicas_in` has skipped a file without its partner.
    "assert files.data_bytes is not None",
    "assert files.gen_stamp is not None",
}


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[TokenCluster]:
    monkeypatch.setattr(native_relay, "RUN_MS_MAX", PATIENT_MS)
    started = TokenCluster(
        tmp_path, 1, DataPortSecurity(), timeout_ms=PATIENT_MS, packet_bytes_max=2000
    )
    yield started
    started.stop()


@contextmanager
def connection() -> Iterator[tuple[socket.socket, DomainStream]]:
    """Yields the test's end and the DataNode's end of a connection."""
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with ours, closing(DomainStream(theirs, "peer", PATIENT_MS)) as stream:
        yield ours, stream


def serve(
    cluster: TokenCluster, messages: Sequence[bytes], segments: Segments | None = None
) -> tuple[bytes, str]:
    """Returns all that the DataNode sends, and the class of the error that ends the connection."""
    node, ending = cluster.nodes[0], ""
    with connection() as (client, stream):
        for message in messages:
            client.send(message)
        client.shutdown(socket.SHUT_WR)
        local = DomainOperations(stream, segments, node.peers.activity)
        grants = Grants(node.store, node.peers) if native.AVAILABLE else None
        try:
            Xceiver(node.store, node.peers, stream, local=local, grants=grants).run()
        except HdfsdError as error:
            ending = type(error).__name__
        stream.sock.shutdown(socket.SHUT_WR)
        sent = b"".join(iter(lambda: client.recv(MESSAGE_BYTES_MAX), b""))
    return without_names(cluster, sent), ending


def without_names(cluster: TokenCluster, sent: bytes) -> bytes:
    """Removes the block's id and the token's expiry date, which differ for each observation."""
    return re.sub(rb"%d|expiryDate=\d+" % cluster.block.blockId, b"", sent)


def paths_of(cluster: TokenCluster) -> list[Path]:
    """Returns the block file and the meta file of the latest block."""
    node = cluster.nodes[0]
    replica = node.store.find(cluster.block.blockId)
    return [*map(Path, node.volumes[0].paths_of(replica))] if replica else []


def state_of(cluster: TokenCluster) -> object:
    replica = cluster.nodes[0].store.find(cluster.block.blockId)
    return replica and (replica.state, replica.on_disk, replica.acked, bool(replica.corrupt))


@dataclass
class Write:
    packets: Sequence[bytes] = (FIRST, LAST)
    answers: Sequence[bytes] = ()
    """The next node's reply and acknowledgements. Without them, the DataNode is the last node."""
    mode: AccessMode = AccessMode.WRITE
    client: str = "client"

    def observe(self, cluster: TokenCluster) -> object:
        cluster.block.blockId += 1
        request = new_block_request(cluster.token(self.mode))
        request.header.baseHeader.block.CopyFrom(cluster.block)
        request.header.clientName = self.client
        with ExitStack() as stack:
            if self.answers:
                request.targets.append(cluster.nodes[0].target)
                pool = stack.enter_context(ThreadPoolExecutor())
                mirror, stream = stack.enter_context(connection())
                stack.enter_context(patch.object(Peers, "connect", return_value=stream))
                stack.callback(pool.submit(self._answer, mirror).result)
                stack.callback(stream.close)
            sent = serve(cluster, [operation(Op.WRITE_BLOCK, request), *self.packets])
        return sent, state_of(cluster), [path.read_bytes() for path in paths_of(cluster)]

    def _answer(self, mirror: socket.socket) -> None:
        """Plays the next node, which acknowledges nothing before it has all packets."""
        with suppress(ConnectionError):
            mirror.recv(MESSAGE_BYTES_MAX)
            mirror.send(self.answers[0])
            for _ in self.packets:
                mirror.recv(MESSAGE_BYTES_MAX)
            for ack in self.answers[1:]:
                mirror.send(ack)
            mirror.shutdown(socket.SHUT_WR)


def writes() -> Iterator[Write]:
    def part(start: int, end: int, *, sync: bool = False) -> bytes:
        return packet(0, start, DATA[start:end], last=False, sync=sync)

    unchecked = packet_header(offset=0, seqno=0, data_bytes=len(DATA), crcs_bytes=0, last=False)
    synced = part(0, 1000, sync=True)
    yield from (Write(), Write(mode=AccessMode.READ), Write(client=""))
    for header in damaged(FIRST[:HEADER_BYTES], (2, 128)):
        yield Write([header + FIRST[HEADER_BYTES:], LAST])
    for packets in (
        [FIRST[:-1] + b"!"],
        [bytes(4) + FIRST[4:]],
        [FIRST[:5] + b"\x14" + FIRST[6:]],
        [FIRST[:5] + b"\x1d" + FIRST[6:]],
        [synced[:HEADER_BYTES] + b"\x28\0" + synced[HEADER_BYTES + 2 :]],
        [unchecked + DATA],
        [packet(0, 0, DATA * 2, last=False)],
        [FIRST[:3], FIRST[3:20], FIRST[20:99], FIRST[99:]],
        [part(0, 512) + part(512, 600) + part(512, 700) + part(700, 1000) + part(0, 512)],
        [
            part(0, 100, sync=True) + part(0, 200, sync=True),
            part(0, 512, sync=True),
            part(512, 1000),
        ],
        [part(512, 1000)],
        [part(0, 512)],
    ):
        yield Write([*packets, LAST])
    yield Write([FIRST, packet(1, len(DATA), b"", last=True, sync=True)])
    agreed, acks = reply(Status.SUCCESS), [ack_message(seqno, [Status.SUCCESS]) for seqno in (0, 1)]
    yield from (Write(answers=[one]) for one in (reply(Status.ERROR), reply(Status.ERROR, "", "x")))
    yield Write(answers=[agreed], client="")
    for answers in (
        [],
        acks,
        acks[::-1],
        [acks[0][:2], acks[0][2:], acks[1]],
        [acks[0] + acks[1][:2], acks[1][2:]],
        [ack_message(0, []), acks[1]],
        [ack_message(0, [Status.SUCCESS], (64,)), acks[1]],
        [ack_message(0, [Status.ERROR_CHECKSUM])],
        [ack_message(NOTICE_SEQNO, [Status.OOB_RESTART])],
        [acks[0], ack_message(1, [Status.SUCCESS, Status.ERROR])],
        *([one, acks[1]] for one in damaged(acks[0], [1])),
    ):
        yield Write(answers=[agreed, *answers])


def test_writes_are_compared_on_every_branch(cluster: TokenCluster) -> None:
    require_agreement("writes", lambda write: write.observe(cluster), writes(), EXEMPT_IN_WRITES)


@dataclass
class Read:
    """A connection's second operation. The extension never gets the first."""

    op: Op = Op.READ_BLOCK
    fields: dict[str, Any] = field(default_factory=dict)
    mode: AccessMode = AccessMode.READ
    client: str = "client"
    stamp: int = 1001
    status: int = Status.CHECKSUM_OK
    written: Write = field(default_factory=Write)
    harm: Callable[[Path, Path], object] = lambda data, meta: None
    pieces: Callable[[bytes], list[bytes]] = lambda request: [request]
    has_segments: bool = True

    def observe(self, cluster: TokenCluster) -> object:
        with patch.object(native, "AVAILABLE", True):
            self.written.observe(cluster)
        self.harm(*paths_of(cluster))
        header = pb.BaseHeaderProto(block=cluster.block, token=cluster.token(AccessMode.READ))
        too_old = pb.OpRequestShortCircuitAccessProto(header=header, maxVersion=0)
        header.token.CopyFrom(cluster.token(self.mode))
        header.block.generationStamp = self.stamp
        messages = [operation(Op.REQUEST_SHORT_CIRCUIT_FDS, too_old), *self._messages(header) * 2]
        segments = Mock() if self.has_segments else None
        return serve(cluster, messages, segments), state_of(cluster)

    def _messages(self, header: pb.BaseHeaderProto) -> list[bytes]:
        if self.op == Op.RELEASE_SHORT_CIRCUIT_FDS:
            return [operation(self.op, pb.ReleaseShortCircuitAccessRequestProto(**self.fields))]
        if self.op == Op.REQUEST_SHORT_CIRCUIT_FDS:
            wanted = pb.OpRequestShortCircuitAccessProto(
                header=header, **{"maxVersion": 1} | self.fields
            )
            return [operation(self.op, wanted) + b"\0" * wanted.supportsReceiptVerification]
        request = pb.OpReadBlockProto(
            header={"baseHeader": header, "clientName": self.client},
            **{"offset": 0, "len": 600} | self.fields,
        )
        status = pb.ClientReadStatusProto(status=Status.Name(self.status))
        return [*self.pieces(operation(self.op, request)), delimited(status)]


def reads() -> Iterator[Read]:
    slot = {"slotId": {"shmId": {"hi": 1, "lo": 2}, "slotIdx": 0}}
    for op in (Op.READ_BLOCK, Op.REQUEST_SHORT_CIRCUIT_FDS):
        yield from (Read(op, mode=mode) for mode in AccessMode)
        yield from (Read(op, stamp=stamp) for stamp in (1000, 1002))
        yield Read(op, written=Write([FIRST]))
        yield Read(op, harm=lambda data, meta: data.unlink())
        yield Read(op, harm=lambda data, meta: os.truncate(data, len(DATA) - 1))
        yield Read(op, harm=lambda data, meta: os.truncate(data, len(DATA) + 1))
        yield Read(op, harm=lambda data, meta: os.truncate(meta, 11))
        yield Read(op, harm=lambda data, meta: meta.write_bytes(b"!" + meta.read_bytes()[1:]))
    yield Read(
        harm=lambda data, meta: meta.write_bytes(
            ChunkChecksum(bytes_per_checksum=1024).meta_header() + bytes(8)
        )
    )
    for op in (Op.REQUEST_SHORT_CIRCUIT_FDS, Op.RELEASE_SHORT_CIRCUIT_FDS):
        yield from (Read(op, slot), Read(op, slot, has_segments=False))
    yield Read(Op.REQUEST_SHORT_CIRCUIT_FDS, {"maxVersion": 0})
    yield Read(Op.REQUEST_SHORT_CIRCUIT_FDS, {"supportsReceiptVerification": True})
    yield from (Read(fields={"offset": offset}) for offset in (400, 401, 2**64 - 1))
    yield from (Read(fields={"len": 0}), Read(fields={"sendChecksums": False}), Read(client=""))
    yield Read(fields={"cachingStrategy": {"dropBehind": True}})
    yield Read(status=Status.ERROR_CHECKSUM, harm=lambda data, meta: data.write_bytes(DATA[::-1]))
    yield Read(pieces=lambda request: [request[:3], request[3:4], request[4:9], request[9:]])
    yield Read(pieces=lambda request: [b"\0\x1b" + request[2:]])
    yield Read(pieces=lambda request: [request[:2] + b"\1" + request[3:]])
    yield Read(pieces=lambda request: [b"\xde\xad\xbe\xef"])
    yield Read(pieces=lambda request: [request[:3] + b"\0"])
    yield Read(pieces=lambda request: [request[:3] + b"\x7f"])
    yield Read(pieces=lambda request: [request[:3] + b"\xff\xff\xff\x7f"])
    yield Read(pieces=lambda request: [request[:3] + b"\xff" * 5])


def test_reads_are_compared_on_every_branch(cluster: TokenCluster) -> None:
    require_agreement("reads", lambda read: read.observe(cluster), reads(), EXEMPT_IN_READS)


def test_both_twins_refuse_a_meta_file_that_is_too_long(cluster: TokenCluster) -> None:
    read = Read(harm=lambda data, meta: os.truncate(meta, 19))
    with patch.object(native, "AVAILABLE", False):
        expected = read.observe(cluster)
    assert read.observe(cluster) == expected


def test_directories_are_compared_on_every_branch(tmp_path: Path) -> None:
    small_chunks = ChunkChecksum(bytes_per_checksum=100)
    harms: list[Callable[[Path, Path], object]] = [
        lambda data, meta: None,
        lambda data, meta: data.unlink(),
        lambda data, meta: meta.unlink(),
        lambda data, meta: os.truncate(data, 512),
        lambda data, meta: os.truncate(data, 1025),
        lambda data, meta: meta.write_bytes(b""),
        lambda data, meta: meta.write_bytes(small_chunks.meta_header() + bytes(24)),
        lambda data, meta: lay(data.parent, 2, size=0),
        lambda data, meta: lay(data.parent, 1, stamp=8),
        lambda data, meta: lay(data.parent, "+2"),
        lambda data, meta: lay(data.parent, 256),
    ]
    for number, harm in enumerate(harms):
        harm(*lay(tmp_path / str(number), 1))
    paths = sorted(map(str, tmp_path.iterdir()))
    require_agreement(
        "directories",
        lambda path: [*load_finalized("v", [path], "s")],
        paths,
        EXEMPT_IN_DIRECTORIES,
    )
