"""The sizes of a read's packets and what the disk reads ahead, on each way of sending."""

from __future__ import annotations

import os
import random
from contextlib import closing
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.datanode.transfer.limits import Throttle
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.protocol.wire.packets import Packet, scan_packet

MIB = 1 << 20
DATA = random.Random(1).randbytes(3 * MIB + 77)


@pytest.mark.parametrize("way", ["usual", "python", "protected", "throttled"])
@pytest.mark.parametrize("chunk_bytes", [512, 100])
def test_packets_have_the_size_of_hadoops(
    lab: Any, monkeypatch: pytest.MonkeyPatch, way: str, chunk_bytes: int
) -> None:
    node, checksum = lab.start(), ChunkChecksum(ChecksumType.CRC32C, chunk_bytes)
    writing, seen = lab.Writing([node], lab.block(), checksum=checksum), list[Packet]()
    writing.send(0, DATA)
    writing.ack()
    writing.finish(len(DATA))

    def scan(view: memoryview, start: int, end: int) -> Packet | None:
        if packet := scan_packet(view, start, end):
            seen.append(packet)
        return packet

    monkeypatch.setitem(lab.read.__globals__, "scan_packet", scan)
    monkeypatch.setattr(native, "AVAILABLE", native.AVAILABLE and way != "python")
    monkeypatch.setattr(ReplicaStream, "is_plain", way != "protected")
    monkeypatch.setattr(Throttle, "is_limited", lambda _: way == "throttled")
    with closing(node.connect()) as stream:
        # The extension serves short reads alone from a connection's second request on.
        for length in (100_000, 100_000, len(DATA) - 700):
            seen.clear()
            data = lab.read(node, lab.block(), 700, length, stream=stream).data
            assert data[700 % chunk_bytes :][:length] == DATA[700 : 700 + length]
            assert [packet.seqno for packet in seen] == list(range(len(seen)))
            assert {packet.data_bytes for packet in seen[:-2]} == {checksum.chunk_start(64 << 10)}


@pytest.mark.parametrize(
    ("window", "length", "expected"),
    [(MIB, 2 * MIB + 512, 2 * MIB + 512), (4 * MIB, MIB, MIB), (0, MIB, 0), (MIB, 200_000, 0)],
)
def test_a_long_read_asks_the_disk_once_for_each_of_its_bytes_and_for_no_others(
    lab: Any, monkeypatch: pytest.MonkeyPatch, window: int, length: int, expected: int
) -> None:
    node, ends, leads, sendfile = lab.start(readahead_bytes=window), [512], [], os.sendfile
    lab.write([node], lab.block(), DATA)

    def advise(descriptor: int, offset: int, count: int, advice: int) -> None:
        assert (offset, advice) == (ends[-1], os.POSIX_FADV_WILLNEED)
        ends.append(offset + count)

    monkeypatch.setattr(native, "AVAILABLE", False)
    monkeypatch.setattr(os, "posix_fadvise", advise)
    monkeypatch.setattr(
        os, "sendfile", lambda *args: leads.append(ends[-1] - args[2]) or sendfile(*args)
    )
    lab.read(node, lab.block(), 512, length)
    assert ends[-1] - 512 == expected
    assert max(leads) == min(window, expected)
