"""Our client and our DataNodes with SASL on the data port, over real connections."""

from __future__ import annotations

import os
import select
import socket
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.config.replicas.data_port import DataPortSecurity
from hdfsd.base.errors import IOFault, LinkError
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_checksum import file_checksum
from hdfsd.client.file_writer import FileWriter
from hdfsd.datanode.data_port.admission import UNPROVEN_MIN
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.transfer.channels import UNPROVEN_BYTES_MAX
from hdfsd.protocol.transfer.handshake import MAGIC, SaslMessage
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, Status, delimited, operation
from tests.support.fakes.token_cluster import BLOCK_ID, FILE, TokenCluster, new_keys

AUTH, INTEGRITY, PRIVACY = Protection
PROTECTIONS = {
    "tokens": DataPortSecurity(),
    "authentication": DataPortSecurity(levels=(AUTH,)),
    "integrity": DataPortSecurity(levels=(INTEGRITY,)),
    "3des": DataPortSecurity(levels=(PRIVACY,)),
    "aes": DataPortSecurity(levels=(PRIVACY,), aes_key_bytes=16),
    "key and aes": DataPortSecurity(encrypts=True, aes_key_bytes=32),
}
MARK = b"visible content "
DATA = MARK * 64 + os.urandom(1_200_000)
Start = Callable[..., TokenCluster]


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    started: list[TokenCluster] = []

    def start(name: str, count: int = 1, handshake_ms: int = 60_000, **limits: int) -> TokenCluster:
        protection = replace(PROTECTIONS[name], handshake_ms=handshake_ms)
        started.append(TokenCluster(tmp_path, count, protection, **limits))
        return started[-1]

    yield start
    for cluster in started:
        cluster.stop()


@pytest.mark.parametrize("name", PROTECTIONS)
def test_all_transfers_work_and_privacy_hides_the_data(
    start: Start, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    sent, sendall, sendfile = bytearray(), socket.socket.sendall, os.sendfile
    sent_files: list[int] = []

    def recorded(sock: socket.socket, data: Any, *flags: int) -> None:
        sent.extend(bytes(data))
        sendall(sock, data, *flags)

    monkeypatch.setattr(socket.socket, "sendall", recorded)
    monkeypatch.setattr(os, "sendfile", lambda *args: sent_files.append(1) or sendfile(*args))
    natively = ReplicaStream.send_natively
    monkeypatch.setattr(
        ReplicaStream, "send_natively", lambda *args: sent_files.append(1) or natively(*args)
    )
    cluster = start(name, 4)
    first, _, copied, moved = cluster.nodes
    del cluster.pipeline[2:]
    cluster.write(DATA, cluster.client(packet_bytes=1_100_000))
    assert cluster.read() == DATA
    assert file_checksum(cluster.client(), "/f", cluster.file()) is not None

    first.server.copy(extended_block_of(cluster.block), [copied.target], [hdfs.DISK], ["DS-1"])
    copied.listener.wait_for(BlockStatus.RECEIVED, BLOCK_ID)

    # The balancer's token has two modes. A DataNode forwards it to the source of the move.
    token = cluster.token(AccessMode.REPLACE, AccessMode.COPY)
    move = data_transfer.OpReplaceBlockProto(delHint="", source=first.target)
    move.header.block.CopyFrom(cluster.block)
    move.header.token.CopyFrom(token)
    stream = cluster.client().connect(moved.target, token=token)
    stream.send(operation(Op.REPLACE_BLOCK, move))
    assert stream.message(data_transfer.BlockOpResponseProto).status == Status.SUCCESS
    stream.close()

    assert [cluster.content(node) == DATA for node in cluster.nodes] == [True] * 4
    assert (MARK in sent) == (name in ("tokens", "authentication", "integrity"))
    assert bool(sent_files) == (name in ("tokens", "authentication"))


@pytest.mark.parametrize("name", ["tokens", "aes"])
def test_expired_tokens_are_replaced_without_blaming_a_datanode(start: Start, name: str) -> None:
    cluster = start(name, 2)
    client = cluster.client(read_rounds_max=1)
    cluster.expired_tokens = 1
    cluster.write(DATA, client)
    cluster.expired_tokens = 1
    assert cluster.read(client) == DATA
    cluster.expired_tokens = 1
    assert file_checksum(client, "/f", cluster.file()) is not None
    assert cluster.calls.count("addBlock") == cluster.calls.count("getBlockLocations") == 2
    assert client.excluded == []
    cluster.expired_tokens = 100
    with pytest.raises(IOFault, match=r"Could not obtain block.*is expired"):
        cluster.read(client)


@pytest.mark.parametrize("name", ["tokens", "key and aes"])
def test_a_pipeline_is_recovered_after_the_keys_have_changed(start: Start, name: str) -> None:
    cluster = start(name, 4)
    client = cluster.client(replace_datanode="ALWAYS")
    with FileWriter(cluster, client, FILE) as writer:
        writer.write(DATA)
        writer.flush()
        cluster.keys = new_keys()
        cluster.send_keys()
        cluster.nodes[1].server.stop()
        writer.write(DATA)
    assert [node.id.xferPort for node in client.excluded] == [cluster.nodes[1].address.port]
    assert [cluster.content(cluster.nodes[n]) == DATA * 2 for n in (0, 2, 3)] == [True] * 3


def test_the_encryption_key_is_kept_until_a_datanode_refuses_it(start: Start) -> None:
    cluster = start("key and aes")
    client, known = cluster.client(), cluster.keys
    cluster.keys = new_keys()

    def fail_over(method: str) -> None:
        if method == "abandonBlock":
            cluster.keys = known

    cluster.before_call = fail_over
    cluster.write(DATA, client)
    assert cluster.read(client) == cluster.read(client) == DATA
    assert cluster.calls.count("getDataEncryptionKey") == 2
    assert client.excluded == []


@pytest.mark.parametrize(
    ("name", "levels", "reason"),
    [
        ("aes", (), "requires a SASL handshake, so dfs.data.transfer.protection must be set"),
        ("aes", (AUTH, INTEGRITY), "No common protection layer.*dfs.data.transfer.protection"),
        ("tokens", (PRIVACY,), "This DataNode has no SASL handshake"),
    ],
)
def test_different_settings_are_named(start: Start, name: str, levels: Any, reason: str) -> None:
    cluster = start(name)
    cluster.write(b"data")
    with pytest.raises(IOFault, match=reason):
        cluster.read(cluster.client(DataPortSecurity(levels=levels)))


def test_a_reader_does_not_wait_for_a_common_level(
    start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster, rounds = start("aes"), []
    cluster.write(b"data")
    monkeypatch.setattr(
        "hdfsd.client.file_reader.located_again", lambda *asked: rounds.append(asked)
    )
    with pytest.raises(IOFault, match="No common protection layer"):
        cluster.read(cluster.client(DataPortSecurity(levels=(AUTH,))))
    assert rounds == []


def test_a_client_skips_the_handshake_after_a_fallback(start: Start) -> None:
    cluster = start("tokens")
    secure = cluster.client(PROTECTIONS["aes"]).settings
    cluster.write(b"data", DataNodes(secure, "client", has_fallen_back=lambda: True))
    assert cluster.read() == b"data"


OPENING = MAGIC + delimited(SaslMessage(status=SaslMessage.SUCCESS))


@pytest.mark.parametrize(
    ("sent", "reason"),
    [
        (b"GET / HTTP/1.1\r\n", "Received 47455420 instead of deadbeef"),
        (MAGIC + b"\xff" * 5, "not a 32-bit varint"),
        (MAGIC + b"\x02\xff\xff", "DataTransferEncryptorMessageProto"),
        (MAGIC + b"\x80\x80\x08" + bytes(UNPROVEN_BYTES_MAX - 7), "more than 65536 bytes"),
        (OPENING + delimited(SaslMessage(status=0, payload=b'"')), "malformed at byte 0"),  # type: ignore[arg-type]
    ],
    ids=range(5),
)
def test_a_malformed_handshake_gets_its_reason(start: Start, sent: bytes, reason: str) -> None:
    stream = start("aes").nodes[0].connect()
    stream.send(sent)
    while (reply := stream.message(SaslMessage)).status == SaslMessage.SUCCESS:
        pass
    assert reason in reply.message


def test_the_deadline_is_for_the_whole_authentication(start: Start) -> None:
    stream = start("aes", handshake_ms=50).nodes[0].connect()
    stream.send(MAGIC)
    assert "no authentication within 50 ms" in stream.message(SaslMessage).message


@pytest.mark.parametrize("name", ["tokens", "aes"])
def test_silent_connections_lock_nobody_out(start: Start, name: str) -> None:
    cluster = start(name, transfers_max=2)
    silent = [cluster.nodes[0].connect() for _ in range(UNPROVEN_MIN + 4)]
    assert cluster.nodes[0].server.transfers_running == 1
    cluster.write(b"data")
    assert cluster.read() == b"data"
    poll = select.poll()
    for stream in silent:
        poll.register(stream.fileno(), select.POLLIN)
    assert poll.poll(60_000)


def test_an_unsigned_operation_ends_a_connection_with_integrity(start: Start) -> None:
    cluster = start("integrity")
    stream = cluster.client().connect(cluster.pipeline[0], token=cluster.token(AccessMode.READ))
    os.write(stream.fileno(), (20).to_bytes(4, "big") + b"\x00\x1c\x55".ljust(20, b"\0"))
    with pytest.raises(LinkError, match="closed the connection"):
        stream.take(1)
    stream.close()
