"""Many packets in one receive, with and without the extension."""

from __future__ import annotations

import random
import socket
from contextlib import closing

import pytest

from hdfsd.base import native
from hdfsd.base.errors import HdfsdError
from hdfsd.protocol.transfer.replica_reads import replied_pieces
from hdfsd.protocol.transfer.stream import Stream
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Status, delimited, packet_header

DATA = random.Random(1).randbytes(90)


class PairedStream(Stream):
    IS_TCP = False


def packet(offset: int) -> bytes:
    data = DATA[offset : offset + 32]
    crcs = ChunkChecksum(bytes_per_checksum=8).crcs(data)
    head = packet_header(
        offset=offset, seqno=0, data_bytes=len(data), crcs_bytes=len(crcs), last=not data
    )
    return head + crcs + data


PACKETS = b"".join(map(packet, (0, 32, 64, 90)))


def received(packets: bytes) -> tuple[bytes, str]:
    """Returns the bytes that a reader gets, and the error that follows them."""
    reply = data_transfer.BlockOpResponseProto(status=Status.SUCCESS)
    info = reply.readOpChecksumInfo
    info.chunkOffset, info.checksum.type, info.checksum.bytesPerChecksum = 0, 2, 8
    ours, theirs = socket.socketpair()
    data = b""
    with theirs, closing(PairedStream(ours, "peer", 60_000)) as stream:
        theirs.sendall(delimited(reply) + packets)
        theirs.shutdown(socket.SHUT_WR)
        try:
            for piece in replied_pieces(stream, data_transfer.OpReadBlockProto(offset=3, len=86)):
                data += piece
        except HdfsdError as error:
            return data, repr(error)
    return data, ""


def test_the_range_is_cut_from_its_packets() -> None:
    assert received(PACKETS) == (DATA[3:89], "")


def test_the_extension_treats_all_damage_as_python_does(monkeypatch: pytest.MonkeyPatch) -> None:
    cases = [PACKETS[:at] for at in range(len(PACKETS))]
    for at, byte in enumerate(PACKETS):
        cases += [PACKETS[:at] + bytes([byte ^ bit]) + PACKETS[at + 1 :] for bit in (1, 32, 128)]
    found = list(map(received, cases))
    monkeypatch.setattr(native, "AVAILABLE", False)
    assert found == list(map(received, cases))
