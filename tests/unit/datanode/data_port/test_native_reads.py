"""The extension's runs of reads and short-circuit operations, compared with Python's replies."""

from __future__ import annotations

import contextlib
import fcntl
import os
import random
import socket
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from termios import TIOCOUTQ
from typing import Any
from unittest.mock import Mock

import pytest

from hdfsd.datanode.data_port import native_reads, xceiver
from hdfsd.datanode.data_port.xceiver import Xceiver
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.io.files.disk import RealDisk
from hdfsd.protocol.rpc.connection_budget import CONNECTIONS
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import data_transfer as pb
from hdfsd.protocol.wire.packets import Op, Status, delimited, message_bounds, operation, parse
from tests.support.fakes.domain_cluster import DATA, DomainCluster, domain_cluster
from tests.support.waiting import wait_for
from tests.unit.datanode.short_circuit.test_domain_server import CHANGES, VALID, Client

pytestmark = pytest.mark.usefixtures("extension")
COUNTERS = (
    *("BlocksRead", "BytesRead", "ReadsFromLocalClient", "ReadsFromRemoteClient"),
    *("RemoteBytesRead", "ReadBlockOp", "BlocksGetLocalPathInfo"),
)
OK = b"\2\x08\6"
SHORT_REPLY_BYTES = 14 + 2 * 31 + 4 + 512
"""The size of all that answers a read within the first chunk."""


@pytest.fixture
def cluster(
    tmp_path: Path, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> Iterator[DomainCluster]:
    monkeypatch.setattr(native_reads, "GRANT_MS", 60_000)
    limits = {"keepalive_ms": 60_000} | getattr(request, "param", {})
    with domain_cluster(tmp_path, **limits) as started:
        yield started


@pytest.fixture
def in_python(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Returns the operations that Python handles."""
    ops, dispatch = list[int](), Xceiver._dispatch

    def recorded(one: Xceiver, op: int) -> bool:
        ops.append(op)
        return dispatch(one, op)

    monkeypatch.setattr(Xceiver, "_dispatch", recorded)
    return ops


def connect(cluster: DomainCluster) -> socket.socket:
    sock = socket.socket(socket.AF_UNIX)
    sock.connect(cluster.path)
    return sock


def header(cluster: DomainCluster, mode: AccessMode = AccessMode.READ) -> pb.BaseHeaderProto:
    return pb.BaseHeaderProto(block=cluster.block, token=cluster.token(mode))


def read(base: pb.BaseHeaderProto, offset: int = 0, length: int = 100, **fields: Any) -> bytes:
    client = pb.ClientOperationHeaderProto(baseHeader=base, clientName="c")
    request = pb.OpReadBlockProto(header=client, offset=offset, len=length, **fields)
    return operation(Op.READ_BLOCK, request)


def rest_of(sock: socket.socket) -> tuple[bytes, list[int]]:
    """Ends the requests, and returns all further bytes and the inodes of the passed files."""
    sock.shutdown(socket.SHUT_WR)
    received, inodes = b"", []
    with contextlib.suppress(ConnectionResetError):
        while (found := socket.recv_fds(sock, 1 << 18, 2))[0]:
            received += found[0]
            for descriptor in found[1]:
                inodes.append(os.fstat(descriptor).st_ino)
                os.close(descriptor)
    return received, inodes


@contextlib.contextmanager
def in_a_run(cluster: DomainCluster, request: bytes) -> Iterator[socket.socket]:
    """Yields a connection on which the extension has granted and served the read."""
    with connect(cluster) as sock:
        sock.sendall((request + OK) * 2)
        assert sock.recv(2 * SHORT_REPLY_BYTES, socket.MSG_WAITALL).count(DATA[:512]) == 2
        yield sock


def random_request(cluster: DomainCluster, slot: Any, dice: random.Random) -> bytes:
    base = header(cluster, dice.choice([*[AccessMode.READ] * 40, AccessMode.WRITE]))
    base.block.generationStamp += dice.choice([*[0] * 40, -1, 1])
    if (kind := dice.random()) < 0.1:
        release = pb.ReleaseShortCircuitAccessRequestProto(slotId=slot)
        request = operation(Op.RELEASE_SHORT_CIRCUIT_FDS, release)
    elif kind < 0.4:
        wanted = pb.OpRequestShortCircuitAccessProto(
            header=base,
            maxVersion=dice.choice([0, 1, 1, 1, 2]),
            slotId=dice.choice([None, slot]),
            supportsReceiptVerification=dice.random() < 0.7,
        )
        receipt = b"\0" * wanted.supportsReceiptVerification
        request = operation(Op.REQUEST_SHORT_CIRCUIT_FDS, wanted) + receipt
    else:
        length = dice.choice([*[dice.randrange(3000)] * 8, 0, 512, 1 << 16, 1 << 17, 140_000])
        last = len(DATA) - length
        request = read(
            base,
            dice.choice([*[dice.randrange(last), 0, 1024, last] * 8, last + 1, 2**64 - 1]),
            length,
            sendChecksums=dice.choice([None, True, False]),
            cachingStrategy=dice.choice([None, {}, {"dropBehind": False, "readahead": -1}]),
        )
        status: Any = dice.choice([*[Status.CHECKSUM_OK] * 6, Status.SUCCESS, Status.ERROR])
        request += delimited(pb.ClientReadStatusProto(status=status))
    if dice.random() < 0.15:
        at = dice.choice([dice.randrange(len(request)), len(request) - dice.randrange(1, 20)])
        request = request[:at] + dice.randbytes(dice.randrange(3)) + request[at + 1 :]
    return request


def test_random_and_damaged_requests_have_the_same_effects_on_both_paths(
    cluster: DomainCluster, in_python: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    def effects(requests: bytes) -> object:
        before = [cluster.count(name) for name in COUNTERS]
        client.release()
        client.sock.close()
        client.words[0] = VALID
        with connect(cluster) as sock:
            sock.sendall(requests)
            received = rest_of(sock)
        counts = [cluster.count(name) - old for name, old in zip(COUNTERS, before, strict=True)]
        return received, counts, client.words[0]

    # A refusal would end the replies before the DataNode has closed the connection.
    monkeypatch.setattr(ReplicaStream, "discard_until_closed", lambda stream: None)
    with contextlib.ExitStack() as resources:
        client, dice = Client(cluster, resources), random.Random(1)
        client.share()
        sessions = [
            read(header(cluster))
            + OK
            + b"".join(random_request(cluster, client.slot, dice) for _ in range(6))
            for _ in range(120)
        ]
        found, declined = list(map(effects, sessions)), len(in_python)
        monkeypatch.setattr(xceiver, "RUN_OPERATIONS", ())
        for session, expected in zip(sessions, found, strict=True):
            assert effects(session) == expected, session
    assert len(in_python) - declined > declined + 100


def test_python_decides_once_on_repeated_reads_over_tcp(
    lab: Any, in_python: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    node = lab.start(keepalive_ms=60_000)
    lab.write([node], lab.block(), DATA)
    monkeypatch.setattr(native_reads, "GRANT_MS", 60_000)
    monkeypatch.setattr(
        node.store, "finalized_files", find := Mock(wraps=node.store.finalized_files)
    )
    stream = node.connect()
    for offset in range(0, 10 << 16, 1 << 16):
        found = lab.read(node, lab.block(), offset, 1 << 16, stream=stream)
        assert found.data == DATA[offset : offset + (1 << 16)]
    assert (in_python, find.call_count) == ([Op.WRITE_BLOCK, Op.READ_BLOCK], 1)
    wait_for("all reads are counted", lambda: node.peers.activity.count("ReadBlockOp") == 10)
    assert node.peers.activity.count("BytesRead") == 10 << 16


def test_a_status_in_pieces_does_not_end_a_run(
    cluster: DomainCluster, in_python: list[int]
) -> None:
    with in_a_run(cluster, request := read(header(cluster))) as sock:
        sock.sendall(request)
        sock.recv(SHORT_REPLY_BYTES, socket.MSG_WAITALL)
        for byte in OK:
            sock.sendall(bytes([byte]))
            wait_for("it is received", lambda: not any(fcntl.ioctl(sock, TIOCOUTQ, bytes(4))))
        sock.sendall(request + OK[:1])
        assert DATA[:512] in rest_of(sock)[0]
    assert in_python == [Op.READ_BLOCK]


def block_file(cluster: DomainCluster) -> Path:
    return cluster.node.files(f"**/blk_{cluster.block.blockId}")[0]


def change_replica(name: str) -> Callable[[DomainCluster], object]:
    return lambda cluster: CHANGES[name](cluster.node.store, extended_block_of(cluster.block))


def mark_corrupt(cluster: DomainCluster) -> None:
    store = cluster.node.store
    replica = store.find(extended_block_of(cluster.block).block_id)
    assert replica is not None
    assert store.corrupt_replicas.mark(replica, "a test")


@pytest.mark.parametrize(
    "change",
    [
        *map(change_replica, CHANGES),
        mark_corrupt,
        lambda cluster: block_file(cluster).unlink(),
        lambda cluster: os.truncate(block_file(cluster), 5000),
    ],
)
def test_a_grant_ends_with_a_change_of_the_replica(
    cluster: DomainCluster, in_python: list[int], change: Callable[[DomainCluster], object]
) -> None:
    with in_a_run(cluster, request := read(header(cluster))) as sock:
        assert in_python == [Op.READ_BLOCK]
        change(cluster)
        sock.sendall(request + OK)
        rest_of(sock)
    assert in_python == [Op.READ_BLOCK] * 2


def test_a_moved_replica_is_read_from_its_new_volume(
    cluster: DomainCluster, tmp_path: Path
) -> None:
    store, request = cluster.node.store, read(header(cluster))
    volume = Volume.open(str(tmp_path / "ssd"), "SSD", mode=0o700, lock=RealDisk().lock)
    with contextlib.closing(volume), in_a_run(cluster, request) as sock:
        old = {path: path.read_bytes() for path in block_file(cluster).parent.iterdir()}
        store.add_volume(volume)
        store.moves.move(extended_block_of(cluster.block), "SSD", "", lambda size: None)
        for path, content in old.items():  # A grant that had survived would serve these zeros.
            path.write_bytes(content[:7].ljust(len(content), b"\0"))
        sock.sendall(request + OK)
        assert DATA[:512] in rest_of(sock)[0]


@pytest.mark.parametrize("fault", ["no token", "password", "user", "mode", "expired", "block"])
def test_a_grant_does_not_cover_another_token(cluster: DomainCluster, fault: str) -> None:
    with in_a_run(cluster, read(base := header(cluster))) as sock:
        cluster.expired_tokens = int(fault == "expired")
        match fault:
            case "no token":
                base.ClearField("token")
            case "password":
                base.token.password = bytes(len(base.token.password))
            case "user":
                base.token.identifier = base.token.identifier.replace(b"alice", b"carol")
            case "block":
                base.block.blockId += 1
            case _:
                base = header(cluster, AccessMode.WRITE if fault == "mode" else AccessMode.READ)
        sock.sendall(read(base) + OK)
        received = rest_of(sock)[0]
    bounds = message_bounds(received, 0, len(received))
    assert bounds is not None
    assert bounds[1] == len(received)
    assert parse(pb.BlockOpResponseProto, received[bounds[0] :]).status == Status.ERROR_ACCESS_TOKEN


def test_a_run_does_not_serve_another_pool(cluster: DomainCluster) -> None:
    cluster.node.keys.required = False
    (foreign := header(cluster)).block.poolId = "BP-other"
    with in_a_run(cluster, read(header(cluster))) as sock:
        sock.sendall(read(foreign) + OK)
        assert rest_of(sock)[0] == b""


def test_throttled_reads_are_left_to_python(cluster: DomainCluster, in_python: list[int]) -> None:
    limits = cluster.node.peers.limits
    limits.settings = replace(limits.settings, read_bytes_per_s=1 << 30)
    with in_a_run(cluster, read(header(cluster))):
        assert in_python == [Op.READ_BLOCK] * 2


def test_a_grant_does_not_outlast_its_token(
    cluster: DomainCluster, in_python: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    request = read(base := header(cluster))
    expiry_ms = cluster.node.keys.verify(base.token.identifier, now_ms=0)[0].expiry_ms
    monkeypatch.setattr(native_reads, "GRANT_MS", 200)
    with in_a_run(cluster, request) as sock:
        for module in (native_reads, xceiver):
            monkeypatch.setattr(module, "wall_ms", lambda: expiry_ms + 1)

        def is_refused() -> bool:
            sock.sendall(request + OK)
            return b"is expired" in sock.recv(1000)

        wait_for("the token is refused", is_refused)
    for module in (native_reads, xceiver):
        monkeypatch.setattr(module, "wall_ms", lambda: expiry_ms - 199)
    in_python.clear()
    with in_a_run(cluster, request):
        assert in_python == [Op.READ_BLOCK] * 2


def test_a_reported_checksum_error_is_verified(cluster: DomainCluster) -> None:
    with in_a_run(cluster, request := read(header(cluster))) as sock:
        with block_file(cluster).open("r+b") as file:
            file.write(b"damaged")
        sock.sendall(request + delimited(pb.ClientReadStatusProto(status=pb.ERROR_CHECKSUM)))
        rest_of(sock)
    assert (len(cluster.node.listener.corrupted), cluster.count("ReadBlockOp")) == (1, 3)


def test_a_waiting_run_counts_as_idle_and_ends_with_the_datanode(
    cluster: DomainCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(CONNECTIONS, "admit", admit := Mock(return_value=True))
    with in_a_run(cluster, request := read(header(cluster))) as sock:
        idle_ms = admit.call_args.args[1]
        wait_for("the connection is idle", lambda: idle_ms() is not None)
        sock.sendall(request)
        sock.recv(SHORT_REPLY_BYTES, socket.MSG_WAITALL)
        assert idle_ms() is None
        cluster.node.server.stop()
        assert sock.recv(1) == b""


@pytest.mark.parametrize(
    ("cluster", "awaited"),
    [({"keepalive_ms": 50}, "request"), ({"timeout_ms": 500}, "status")],
    indirect=["cluster"],
)
def test_a_silent_client_is_dropped(cluster: DomainCluster, awaited: str) -> None:
    with in_a_run(cluster, request := read(header(cluster))) as sock:
        if awaited == "status":
            sock.sendall(request)
            sock.recv(SHORT_REPLY_BYTES, socket.MSG_WAITALL)
        assert sock.recv(1) == b""


@pytest.mark.parametrize("cluster", [{"write_timeout_ms": 100}], indirect=True)
def test_a_client_that_takes_no_data_is_dropped(cluster: DomainCluster) -> None:
    with in_a_run(cluster, read(header(cluster))) as sock:
        sock.sendall((read(header(cluster), length=1 << 17) + OK) * 100)
        wait_for("the connection has ended", lambda: cluster.node.server.transfers_running == 1)
    assert cluster.count("BlocksRead") < 100
