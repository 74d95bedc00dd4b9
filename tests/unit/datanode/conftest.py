"""Adapter. DataNodes without NameNodes, and a client that sends exactly what a test specifies."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.replicas.volumes import MemorySettings
from hdfsd.base.config.settings.datanode import TransferSettings
from hdfsd.base.ids import Address, Block, BlockId, GenStamp, NamespaceInfo, StorageInfo
from hdfsd.datanode.data_port.xceiver import XceiverServer
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.namenodes.messages import extended_block_message
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.datanode.transfer.limits import Limits
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.open_replicas import OpenReplica
from hdfsd.datanode.volumes.store import Store
from hdfsd.io.files.disk import RealDisk
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import (
    Op,
    Stage,
    Status,
    delimited,
    operation,
    packet_header,
    scan_packet,
)
from tests.support.sizes import SetSizes

NAMESPACE = NamespaceInfo(StorageInfo(-67, 42, 1_700_000_000_000, "CID-1"), "BP-1-127.0.0.1-1")
TIMEOUT_MS = 10_000
CRC = ChunkChecksum()
SETTINGS = TransferSettings(TIMEOUT_MS, TIMEOUT_MS, 2_000, 100, use_hostname=False)


class RecordingListener:
    """A listener that records events and lets a test wait for them."""

    def __init__(self) -> None:
        self.changes: list[BlockChange] = []
        self.corrupted: list[tuple[Block, str]] = []
        self.failures: list[VolumeFailure] = []
        self._more = threading.Condition()

    def replica_changed(self, change: BlockChange) -> None:
        with self._more:
            self.changes.append(change)
            self._more.notify_all()

    def replica_corrupt(self, block: Block, storage_id: str, reason: str) -> None:
        with self._more:
            self.corrupted.append((block, reason))
            self._more.notify_all()

    def volume_failed(self, failure: VolumeFailure) -> None:
        with self._more:
            self.failures.append(failure)
            self._more.notify_all()

    def wait(self, holds: Callable[[], object]) -> None:
        with self._more:
            assert self._more.wait_for(holds, TIMEOUT_MS / 1000), (self.changes, self.corrupted)

    def wait_for(self, status: BlockStatus, block_id: int) -> None:
        self.wait(lambda: (status, block_id) in self.seen())

    def seen(self) -> list[tuple[BlockStatus, int]]:
        return [(c.status, c.block.block_id) for c in self.changes]


@dataclass
class Node:
    """One DataNode: its directories, its store, its data port."""

    root: Path
    volume_types: Sequence[str] = ("DISK",)
    listener: RecordingListener = field(default_factory=RecordingListener)
    connections: list[ReplicaStream] = field(default_factory=list)
    rollback: bool = False
    settings: TransferSettings = SETTINGS
    attached: bool = True
    sync_on_close: bool = False
    memory: MemorySettings | None = None
    balance_rate: int = 0
    keys: DataNodeKeys = field(default_factory=DataNodeKeys.without_tokens)

    def __post_init__(self) -> None:
        lock = RealDisk().lock
        self.volumes = [
            Volume.open(str(self.root / f"volume{index}"), kind, mode=0o700, lock=lock)
            for index, kind in enumerate(self.volume_types)
        ]
        self.store = Store(
            self.volumes,
            self.listener,
            rollback=self.rollback,
            sync_on_close=self.sync_on_close,
            memory=self.memory,
        )
        if self.attached:
            self.attach()
        self.peers = Peers(
            self.settings,
            self.datanode_id,
            keys=self.keys,
            limits=Limits(None, lambda: self.balance_rate),
        )
        self.server = XceiverServer(self.store, self.peers)
        self.address = self.server.start(Address("127.0.0.1", 0))

    def attach(self) -> None:
        """Attaches the store to a namespace, as the first NameNode's answer does."""
        asyncio.run(self.store.attach(NAMESPACE))

    def datanode_id(self) -> hdfs.DatanodeIDProto:
        return self.target.id

    @property
    def target(self) -> hdfs.DatanodeInfoProto:
        info = hdfs.DatanodeInfoProto()
        info.id.ipAddr, info.id.hostName = "127.0.0.1", "localhost"
        info.id.datanodeUuid = self.store.datanode_uuid
        info.id.xferPort, info.id.infoPort, info.id.ipcPort = self.address.port, 0, 0
        return info

    def stop(self) -> None:
        self.server.stop()
        self.store.lazy_writer.stop()
        for stream in self.connections:
            stream.close()
        for volume in self.volumes:
            volume.close()

    def files(self, pattern: str) -> list[Path]:
        return sorted(self.root.glob(f"volume*/current/BP-*/{pattern}"))

    def opened(self, wanted: Block) -> OpenReplica | None:
        """Returns the replica that is being written, or None. Takes the lock of the replicas."""
        with self.store._replicas.lock:
            return self.store.open_replicas.get(wanted.block_id)

    def connect(self) -> ReplicaStream:
        """Opens a connection; `stop` closes it unless the test did."""
        self.connections.append(ReplicaStream.connect(self.address, timeout_ms=TIMEOUT_MS))
        return self.connections[-1]


def block(block_id: int = 1073741825, stamp: int = 1001, size: int = 0) -> Block:
    return Block(BlockId(block_id), size, GenStamp(stamp))


def base_header(wanted: Block) -> data_transfer.BaseHeaderProto:
    header = data_transfer.BaseHeaderProto()
    header.block.CopyFrom(extended_block_message(wanted, NAMESPACE.block_pool_id))
    header.token.identifier = header.token.password = b""
    header.token.kind = header.token.service = ""
    return header


class Writing:
    """A client that is writing a block; the test sends packets and reads acknowledgements."""

    def __init__(
        self,
        nodes: Sequence[Node],
        wanted: Block,
        *,
        stage: Stage = Stage.PIPELINE_SETUP_CREATE,
        new_stamp: int = 0,
        bytes_min: int = 0,
        bytes_max: int = 0,
        client: str = "client",
        checksum: ChunkChecksum = CRC,
        targets: Sequence[hdfs.DatanodeInfoProto] | None = None,
        storage_id: str = "",
        **fields: Any,
    ) -> None:
        self.checksum = checksum
        self.seqno = 0
        self.stream = nodes[0].connect()
        request = data_transfer.OpWriteBlockProto(
            stage=int(stage),  # type: ignore[arg-type]
            pipelineSize=len(nodes),
            minBytesRcvd=bytes_min,
            maxBytesRcvd=bytes_max,
            latestGenerationStamp=new_stamp,
            storageId=storage_id,
            targets=[n.target for n in nodes[1:]] if targets is None else targets,
            **fields,
        )
        request.header.baseHeader.CopyFrom(base_header(wanted))
        request.header.clientName = client
        request.requestedChecksum.type = int(checksum.kind)  # type: ignore[assignment]
        request.requestedChecksum.bytesPerChecksum = checksum.bytes_per_checksum
        self.stream.send(operation(Op.WRITE_BLOCK, request))
        self.reply: data_transfer.BlockOpResponseProto | None = None
        if client and stage not in (Stage.TRANSFER_RBW, Stage.TRANSFER_FINALIZED):
            self.reply = self.stream.message(data_transfer.BlockOpResponseProto)

    def send(
        self,
        offset: int,
        data: bytes,
        *,
        last: bool = False,
        sync: bool = False,
        crcs: bytes | None = None,
    ) -> int:
        """Sends one packet and returns its seqno."""
        crcs = self.checksum.crcs(data) if crcs is None else crcs
        header = packet_header(
            offset=offset,
            seqno=self.seqno,
            data_bytes=len(data),
            crcs_bytes=len(crcs),
            last=last,
            sync=sync,
        )
        self.stream.send(header + crcs + data)
        self.seqno += 1
        return self.seqno - 1

    def ack(self) -> tuple[int, list[int]]:
        message = self.stream.message(data_transfer.PipelineAckProto)
        return message.seqno, list(message.reply)

    def finish(self, length: int) -> None:
        """Sends the last packet and reads all outstanding acknowledgements."""
        last = self.send(length, b"", last=True)
        while True:
            seqno, statuses = self.ack()
            assert not any(statuses), (seqno, statuses)
            if seqno == last:
                break
        self.stream.close()


def write(
    nodes: Sequence[Node], wanted: Block, data: bytes, packet_bytes: int = 64512, **fields: Any
) -> None:
    """Writes a complete block through a pipeline. `fields` are those of the request."""
    writing = Writing(nodes, wanted, **fields)
    assert writing.reply is not None
    assert writing.reply.status == Status.SUCCESS, writing.reply
    for offset in range(0, len(data), packet_bytes):
        writing.send(offset, data[offset : offset + packet_bytes])
    writing.finish(len(data))


@dataclass
class Read:
    """The reply to a read, with the data that followed it."""

    reply: data_transfer.BlockOpResponseProto
    start: int = 0
    data: bytes = b""
    crcs: bytes = b""


def read(
    node: Node,
    wanted: Block,
    offset: int,
    length: int,
    *,
    with_checksums: bool = True,
    stream: ReplicaStream | None = None,
    status: int = Status.CHECKSUM_OK,
) -> Read:
    """Reads a range of a block and verifies it. A given `stream` stays open afterwards."""
    own = stream is None
    stream = node.connect() if stream is None else stream
    request = data_transfer.OpReadBlockProto(
        offset=offset, len=length, sendChecksums=with_checksums
    )
    request.header.baseHeader.CopyFrom(base_header(wanted))
    request.header.clientName = "client"
    stream.send(operation(Op.READ_BLOCK, request))
    reply = stream.message(data_transfer.BlockOpResponseProto)
    if reply.status != Status.SUCCESS:
        stream.close()
        return Read(reply)
    info = reply.readOpChecksumInfo
    checksum = ChunkChecksum.checked(info.checksum.type, info.checksum.bytesPerChecksum)
    data, crcs = _packets(stream, checksum, info.chunkOffset)
    stream.send(delimited(data_transfer.ClientReadStatusProto(status=status)))  # type: ignore[arg-type]
    if own:
        stream.close()
    return Read(reply, info.chunkOffset, data, crcs)


def _packets(stream: ReplicaStream, checksum: ChunkChecksum, offset: int) -> tuple[bytes, bytes]:
    data, crcs = b"", b""
    while True:
        while (packet := scan_packet(stream.view, stream.start, stream.end)) is None:
            stream.make_room(2 << 20)
            stream.fill()
        assert packet.offset_in_block == offset + len(data)
        crcs += bytes(stream.view[packet.crcs_start : packet.data_start])
        data += bytes(stream.view[packet.data_start : packet.end])
        stream.start = packet.end
        if packet.last:
            assert checksum.first_mismatch(data, crcs) is None
            return data, crcs


class Lab:
    """Starts DataNodes for a test, and gives it the functions of this module."""

    block = staticmethod(block)
    base_header = staticmethod(base_header)
    write = staticmethod(write)
    read = staticmethod(read)
    Writing = Writing

    def __init__(self, root: Path) -> None:
        self._root = root
        self._started: list[Node] = []

    def start(
        self,
        *volume_types: str,
        sync_on_close: bool = False,
        keys: DataNodeKeys | None = None,
        memory: MemorySettings | None = None,
        **settings: Any,
    ) -> Node:
        """`settings`: fields of TransferSettings that differ from SETTINGS."""
        node = Node(
            self._root / f"dn{len(self._started)}",
            volume_types or ("DISK",),
            settings=replace(SETTINGS, **settings),
            sync_on_close=sync_on_close,
            memory=memory,
            keys=keys or DataNodeKeys.without_tokens(),
        )
        self._started.append(node)
        return node

    def restart(self, node: Node, *, rollback: bool = False, attached: bool = True) -> Node:
        """Stops the node and opens its directories again, as a new process would."""
        node.stop()
        self._started.remove(node)
        again = Node(node.root, node.volume_types, rollback=rollback, attached=attached)
        self._started.append(again)
        return again

    def close(self) -> None:
        for node in self._started:
            node.stop()


@pytest.fixture
def lab(tmp_path: Path, set_sizes: SetSizes) -> Iterator[Lab]:
    # These nodes keep their few replicas in columns, as large DataNodes do.
    set_sizes(replica_objects=0)
    lab = Lab(tmp_path)
    yield lab
    lab.close()
