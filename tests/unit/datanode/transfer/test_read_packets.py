"""The packets of a read cover its range, and the disk stays ahead of them."""

from __future__ import annotations

import pytest

from hdfsd.datanode.transfer.read_packets import ReadPackets


def test_each_packet_gets_its_own_data_and_checksums() -> None:
    packets = ReadPackets(512, 3000, 1024, 512, 4, 0)
    assert packets.total == 3
    assert [packets.data(n, n + 1) for n in range(3)] == [(512, 1024), (1536, 1024), (2560, 440)]
    (second, count), (third, rest) = packets.heads(1, 3, b"aaaabbbbcccc")
    assert (second[-8:], count, third[-4:], rest) == (b"aaaabbbb", 1024, b"cccc", 440)
    assert packets.ahead_of(0, 3) == []


@pytest.mark.parametrize("step", [1, 3, 16])
@pytest.mark.parametrize("readahead_bytes", [1, 4096, 5000, 1 << 20])
def test_each_byte_is_read_ahead_once_before_it_is_sent(step: int, readahead_bytes: int) -> None:
    packets = ReadPackets(512, 40_000, 1024, 512, 4, readahead_bytes)
    requested = packets.start
    for first in range(0, packets.total, step):
        for offset, count in packets.ahead_of(first, first + step):
            assert offset == requested
            requested += count
        sent = sum(packets.data(first, first + step))
        assert sent <= requested <= sent + readahead_bytes + 2 * packets.packet_bytes
    assert requested == packets.end
