"""The domain socket from outside, with the requests of Hadoop's client."""

from __future__ import annotations

import asyncio
import mmap
import os
import socket
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.replicas.data_port import DomainSocketSettings
from hdfsd.base.ids import Block, GenStamp
from hdfsd.base.tokens import Token
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.short_circuit import segments
from hdfsd.datanode.short_circuit.domain_server import start_domain_server
from hdfsd.datanode.short_circuit.operations import DomainStream
from hdfsd.datanode.volumes.open_replicas import Writer
from hdfsd.datanode.volumes.store import Store
from hdfsd.io.files.disk import RealDisk
from hdfsd.protocol.rpc.connection_budget import ConnectionBudget
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.security.tokens.encoding import to_proto
from hdfsd.protocol.transfer.short_circuit import ShortCircuit
from hdfsd.protocol.wire.messages import data_transfer as pb
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.packets import Op, Status, operation
from tests.support.fakes.domain_cluster import DATA, DomainCluster, domain_cluster
from tests.support.real.socket_directory import socket_directory
from tests.support.waiting import wait_for

VALID = 1 << 63


class Client:
    """A client that sends single requests, and uses the first slot of its latest segment."""

    def __init__(self, cluster: DomainCluster, resources: ExitStack) -> None:
        self.cluster, self.resources = cluster, resources
        self.slot: pb.ShortCircuitShmSlotProto | None = None

    def ask(self, op: Op, request: Any, kind: Any) -> Any:
        self.sock = self.resources.enter_context(socket.socket(socket.AF_UNIX))
        self.sock.connect(self.cluster.path)
        self.sock.sendall(operation(op, request))
        size, shift = 0, 0
        while (byte := self.sock.recv(1)[0]) & 0x80:
            size, shift = size | (byte & 0x7F) << shift, shift + 7
        return kind.FromString(self.sock.recv(size | byte << shift, socket.MSG_WAITALL))

    def descriptors(self) -> tuple[bytes, list[int]]:
        payload, received, _, _ = socket.recv_fds(self.sock, 1, 2)
        for descriptor in received:
            self.resources.callback(os.close, descriptor)
        return payload, received

    def share(self) -> Any:
        request = pb.ShortCircuitShmRequestProto(clientName="c")
        reply = self.ask(Op.REQUEST_SHORT_CIRCUIT_SHM, request, pb.ShortCircuitShmResponseProto)
        if reply.status == Status.SUCCESS:
            self.lifeline, (self.memory,) = self.sock, self.descriptors()[1]
            self.words = memoryview(mmap.mmap(self.memory, 0)).cast("Q")
            self.words[0] = VALID
            self.slot = pb.ShortCircuitShmSlotProto(shmId=reply.id, slotIdx=0)
        return reply

    def header(self, mode: AccessMode = AccessMode.READ) -> pb.BaseHeaderProto:
        return pb.BaseHeaderProto(block=self.cluster.block, token=self.cluster.token(mode))

    def request(self, mode: AccessMode = AccessMode.READ, version: int = 1) -> Any:
        request = pb.OpRequestShortCircuitAccessProto(
            header=self.header(mode),
            maxVersion=version,
            slotId=self.slot,
            supportsReceiptVerification=True,
        )
        return self.ask(Op.REQUEST_SHORT_CIRCUIT_FDS, request, pb.BlockOpResponseProto)

    def open(self) -> list[int]:
        self.share()
        reply = self.request()
        assert (reply.status, reply.shortCircuitAccessVersion) == (Status.SUCCESS, 1)
        payload, received = self.descriptors()
        assert payload == b"\1"
        self.sock.sendall(b"\0")
        return received

    def release(self) -> Any:
        request = pb.ReleaseShortCircuitAccessRequestProto(slotId=self.slot)
        kind = pb.ReleaseShortCircuitAccessResponseProto
        return self.ask(Op.RELEASE_SHORT_CIRCUIT_FDS, request, kind).status


@pytest.fixture
def client(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Client]:
    options = getattr(request, "param", {})
    with domain_cluster(tmp_path, **options) as cluster, ExitStack() as resources:
        yield Client(cluster, resources)


def test_a_client_gets_both_files_for_reading_only(client: Client) -> None:
    data, meta = client.open()
    assert (os.read(data, len(DATA)), os.read(meta, 7)) == (DATA, b"\0\1\2\0\0\2\0")
    for descriptor in (data, meta):
        with pytest.raises(OSError, match="Bad file descriptor"):
            os.write(descriptor, b"x")
    assert (client.words[0], client.cluster.count("BlocksGetLocalPathInfo")) == (VALID, 1)
    assert (client.release(), client.words[0]) == (Status.SUCCESS, 0)
    assert client.release() == Status.ERROR_INVALID


def append(store: Store, block: Block) -> None:
    opened = store.open_replicas.append(block, GenStamp(2000), len(DATA), Writer(lambda: None))
    store.open_replicas.close(opened)


CHANGES: dict[str, Callable[[Store, Block], object]] = {
    "append": append,
    "delete": lambda store, block: asyncio.run(store.invalidate([block])),
    "recover": lambda store, block: asyncio.run(store.start_recovery(block, GenStamp(2000))),
    "lose the volume": lambda store, block: store.fail_volume(store.volumes[0], "a test"),
}


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_of_the_replica_invalidates_its_slot(client: Client, change: str) -> None:
    client.open()
    CHANGES[change](client.cluster.node.store, extended_block_of(client.cluster.block))
    assert (client.words[0], client.release()) == (0, Status.SUCCESS)
    client.words[0] = VALID
    assert client.request().status == Status.ERROR
    wait_for("the slot of the refused request is freed", lambda: client.words[0] == 0)


def test_a_moved_replica_is_opened_again_on_its_new_volume(client: Client, tmp_path: Path) -> None:
    old, _ = client.open()
    store = client.cluster.node.store
    volume = Volume.open(str(tmp_path / "ssd"), "SSD", mode=0o700, lock=RealDisk().lock)
    client.resources.callback(volume.close)
    store.add_volume(volume)
    store.moves.move(extended_block_of(client.cluster.block), "SSD", "", lambda size: None)
    assert client.words[0] == 0
    new, _ = client.open()
    assert not os.path.sameopenfile(old, new)
    assert os.read(old, len(DATA)) == os.read(new, len(DATA)) == DATA


def test_a_slot_is_freed_without_the_receipt(client: Client) -> None:
    client.share()
    assert client.request().status == Status.SUCCESS
    client.sock.close()
    wait_for("the slot is freed", lambda: client.words[0] == 0)


def test_refused_requests_get_no_descriptors(client: Client) -> None:
    assert client.request(AccessMode.WRITE).status == Status.ERROR_ACCESS_TOKEN
    assert client.descriptors() == (b"", [])
    reply = client.request(version=0)
    assert (reply.status, reply.shortCircuitAccessVersion) == (Status.ERROR_UNSUPPORTED, 1)
    client.slot = pb.ShortCircuitShmSlotProto(shmId={"hi": 1, "lo": 2}, slotIdx=0)
    assert "no shared memory segment" in client.request().message
    assert client.cluster.count("BlocksGetLocalPathInfo") == 0


def test_a_client_cannot_resize_its_segment(client: Client) -> None:
    client.share()
    for size in (0, 1 << 20):
        with pytest.raises(PermissionError):
            os.ftruncate(client.memory, size)


@pytest.mark.parametrize("client", [{"transfers_max": 3}], indirect=True)
@pytest.mark.parametrize(("descriptors", "allowed"), [(1000, 3), (16, 2)])
def test_segments_are_limited_and_freed_with_their_connections(
    client: Client, monkeypatch: pytest.MonkeyPatch, descriptors: int, allowed: int
) -> None:
    monkeypatch.setattr(segments, "CONNECTIONS", budget := ConnectionBudget())
    budget.size = descriptors
    assert [client.share().status for _ in range(allowed)] == [Status.SUCCESS] * allowed
    assert client.share().status == Status.ERROR
    assert client.sock.recv(1) == b""
    room = descriptors - 2 * (allowed - 1)
    assert not budget.admit("other", lambda: None, bool, room)
    client.lifeline.close()
    wait_for("free descriptors", lambda: budget.admit("other", lambda: None, bool, room))
    budget.release("other")
    assert client.share().status == Status.SUCCESS


def test_a_stop_ends_the_segments_and_removes_the_socket(client: Client) -> None:
    client.open()
    client.cluster.server.stop()
    assert (client.words[0], client.lifeline.recv(1)) == (0, b"")
    assert not os.path.exists(client.cluster.path)


@pytest.mark.parametrize("client", [{"short_circuit": False}], indirect=True)
def test_data_traffic_alone_serves_reads_without_sasl(client: Client) -> None:
    assert client.request().status == client.share().status == Status.ERROR_UNSUPPORTED
    header = pb.ClientOperationHeaderProto(baseHeader=client.header(), clientName="c")
    request = pb.OpReadBlockProto(header=header, offset=0, len=512, sendChecksums=False)
    assert client.ask(Op.READ_BLOCK, request, pb.BlockOpResponseProto).status == Status.SUCCESS
    stream = DomainStream(client.sock, "dn", 10_000)
    assert DATA[:512] in stream.take(560)
    wait_for("the count", lambda: client.cluster.count("ReadsFromLocalClient") == 1)


@pytest.mark.parametrize(
    "settings", [DomainSocketSettings(path="/missing/dn"), DomainSocketSettings(short_circuit=True)]
)
def test_one_key_alone_opens_no_socket(lab: Any, settings: DomainSocketSettings) -> None:
    node = lab.start()
    assert start_domain_server(settings, 1, node.store, node.peers, node.server) is None


def test_a_client_of_another_block_pool_gets_no_data(lab: Any) -> None:
    node, block = lab.start(), lab.block()
    lab.write([node], block, b"data")
    located = hdfs.LocatedBlockProto()
    located.b.blockId, located.b.generationStamp = block.block_id, block.gen_stamp
    located.b.numBytes = 4
    located.blockToken.CopyFrom(to_proto(Token(b"", b"")))
    with socket_directory() as directory, ExitStack() as stack:
        settings = DomainSocketSettings(path=f"{directory}/dn", short_circuit=True)
        server = start_domain_server(settings, 1, node.store, node.peers, node.server)
        assert server is not None
        stack.callback(server.stop)
        for pool_id, pieces in ((node.store.namespace.block_pool_id, [b"data"]), ("BP-2", [])):
            located.b.poolId = pool_id
            reader = ShortCircuit(settings, 60_000)
            assert list(reader.read(node.address, located, 0, verify=True)) == pieces
