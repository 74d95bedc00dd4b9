"""Adapter. A client of the data protocol that writes only zeros and verifies nothing.

Requests and replies are separate steps, so that one thread can keep thousands of streams busy. The
client does not use hdfsd's own streams, whose changes would then alter Hadoop's figures too.
"""

from __future__ import annotations

import socket
import struct
from collections.abc import Sequence
from functools import cache
from typing import Any, Self

from bench.dense.messages import Fields, extended_block
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import Message, data_transfer
from hdfsd.protocol.wire.packets import Op, delimited, operation, packet_header
from tests.interop.hadoop import HOST

TIMEOUT_S = 300
CHUNK_BYTES = 512
WINDOW_PACKETS, PACKET_BYTES = 80, 126 * CHUNK_BYTES
"""The window and the packet size of Hadoop's client."""
READ_DONE = delimited(data_transfer.ClientReadStatusProto(status="CHECKSUM_OK"))


class Refused(OSError):
    """A DataNode has replied with an error."""


class Connection:
    """A connection to a data port. All methods raise OSError."""

    def __init__(self, port: int, ip: str = HOST, *, buffer_bytes: int = 0) -> None:
        self._sock = socket.socket()
        self._sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if buffer_bytes:
            self._sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, buffer_bytes)
        self._sock.settimeout(TIMEOUT_S)
        self._sock.connect((ip, port))
        self._input = self._sock.makefile("rb")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._input.close()
        self._sock.close()

    def await_reply(self) -> None:
        if (reply := self._message(data_transfer.BlockOpResponseProto)).status:
            raise Refused(str(reply))

    def _take(self, count: int) -> bytes:
        if len(data := self._input.read(count)) < count:
            raise ConnectionResetError("the DataNode has closed the connection")
        return data

    def _message(self, kind: type[Message]) -> Any:
        size = shift = 0
        while (byte := self._take(1)[0]) & 0x80:
            size, shift = size | (byte & 0x7F) << shift, shift + 7
        return kind.FromString(self._take(size | byte << shift))


class Reader(Connection):
    def request(self, block: int, length: int, offset: int = 0) -> Self:
        request = data_transfer.OpReadBlockProto(header=_header(block), offset=offset, len=length)
        self._sock.sendall(operation(Op.READ_BLOCK, request))
        return self

    def await_first_packet(self) -> int:
        """Receives a whole packet, as a client must before it can verify it. Returns its size."""
        self.await_reply()
        return self._packet()

    def await_all(self) -> None:
        """Receives the requested range, after which the connection takes another request."""
        self.await_reply()
        while self._packet():
            pass
        self._sock.sendall(READ_DONE)

    def _packet(self) -> int:
        length, header_bytes = struct.unpack(">IH", self._take(6))
        self._take(header_bytes + length - 4)
        return int(length - 4)


class Writer(Connection):
    _offset = _sent = _acked = 0

    def request(self, block: int, size_bytes: int, targets: Sequence[Fields]) -> Self:
        request = data_transfer.OpWriteBlockProto(
            header=_header(block, size_bytes),
            targets=targets,
            stage="PIPELINE_SETUP_CREATE",
            pipelineSize=1 + len(targets),
            minBytesRcvd=0,
            maxBytesRcvd=0,
            latestGenerationStamp=0,
            requestedChecksum={"type": "CHECKSUM_CRC32C", "bytesPerChecksum": CHUNK_BYTES},
            storageType="DISK",
            targetStorageTypes=["DISK"] * len(targets),
            targetPinnings=[False] * (1 + len(targets)),
        )
        self._sock.sendall(operation(Op.WRITE_BLOCK, request))
        return self

    def send(self, count: int) -> None:
        """Sends a packet with `count` more bytes, or ends the block if `count` is 0. As after a
        flush, the packet begins with the incomplete chunk."""
        repeated = self._offset % CHUNK_BYTES if count else 0
        size = repeated + count
        crcs = _crcs_of_zeros(size)
        header = packet_header(
            offset=self._offset - repeated,
            seqno=self._sent,
            data_bytes=size,
            crcs_bytes=len(crcs),
            last=not count,
        )
        self._sock.sendall(header + crcs + bytes(size))
        self._offset += count
        self._sent += 1

    def await_acks(self, outstanding_max: int = 0) -> None:
        while self._sent - self._acked > outstanding_max:
            ack = self._message(data_transfer.PipelineAckProto)
            if any(ack.reply):
                raise Refused(str(ack))
            if ack.seqno >= 0:
                self._acked += 1

    def write_block(self, block: int, size_bytes: int, targets: Sequence[Fields] = ()) -> None:
        self.request(block, size_bytes, targets).await_reply()
        while self._offset < size_bytes:
            self.send(min(PACKET_BYTES, size_bytes - self._offset))
            self.await_acks(WINDOW_PACKETS - 1)
        self.await_acks()
        self.send(0)
        self.await_acks()


@cache
def _crcs_of_zeros(count: int) -> bytes:
    return ChunkChecksum().crcs(bytes(count))


def _header(block: int, size_bytes: int = 0) -> Fields:
    no_token = {"identifier": b"", "password": b"", "kind": "", "service": ""}
    base = {"block": extended_block(block, size_bytes), "token": no_token}
    return {"baseHeader": base, "clientName": "DFSClient_dense"}
