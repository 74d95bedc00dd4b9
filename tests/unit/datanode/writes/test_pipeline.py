from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.errors import PeerError
from hdfsd.datanode.writes.pipeline import (
    Acknowledgement,
    Hop,
    WriteMode,
    WrittenPacket,
    plan_write,
)
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.protocol.wire.packets import Ack, Packet, Status

OK, BAD = Status.SUCCESS, Status.ERROR
CRC = ChunkChecksum()


def packet(offset: int, size: int) -> Packet:
    return Packet(offset, 3, False, size, False, 0, 0, 0, size)


@pytest.mark.parametrize(
    ("offset", "size", "on_disk", "expected"),
    [
        (0, 100, 0, WriteMode.AS_IS),
        (512, 512, 512, WriteMode.AS_IS),
        (512, 300, 700, WriteMode.AS_IS),
        (512, 188, 700, WriteMode.NOTHING),
        (0, 700, 700, WriteMode.NOTHING),
        (700, 0, 700, WriteMode.NOTHING),
        (700, 324, 700, WriteMode.RECOMPUTE),
        (600, 200, 700, WriteMode.RECOMPUTE),
    ],
)
def test_packets_are_written_as_received_or_recomputed_or_skipped(
    offset: int, size: int, on_disk: int, expected: WriteMode
) -> None:
    assert plan_write(packet(offset, size), on_disk, CRC, CRC) is expected


def test_checksums_of_another_type_are_recomputed() -> None:
    for other in (ChunkChecksum(ChecksumType.CRC32), ChunkChecksum(bytes_per_checksum=1024)):
        assert plan_write(packet(0, 10), 0, CRC, other) is WriteMode.RECOMPUTE


def test_a_packet_after_a_gap_is_refused() -> None:
    with pytest.raises(PeerError, match="begins at 513, after the 512 bytes"):
        plan_write(packet(513, 1), 512, CRC, CRC)


def test_the_last_node_acknowledges_at_once() -> None:
    hop = Hop(is_tail=True)
    assert hop.written([WrittenPacket(0, 512, False), WrittenPacket(1, 512, True)]) == [
        Acknowledgement(0, (OK,), 512, False, False),
        Acknowledgement(1, (OK,), 512, True, False),
    ]


def test_a_middle_node_acknowledges_only_after_the_next_node() -> None:
    hop = Hop(is_tail=False)
    assert (
        hop.written(
            [WrittenPacket(0, 512, False), WrittenPacket(-1, 0, False), WrittenPacket(1, 600, True)]
        )
        == []
    )
    assert hop.acknowledged([Ack(0, (OK, OK)), Ack(-1, (OK, OK))]) == [
        Acknowledgement(0, (OK, OK, OK), 512, False, False),
        Acknowledgement(-1, (OK, OK, OK), 0, False, False),
    ]
    assert hop.acknowledged([Ack(1, (OK, OK))]) == [
        Acknowledgement(1, (OK, OK, OK), 600, True, False)
    ]


def test_an_error_downstream_ends_the_hop_without_new_visible_bytes() -> None:
    hop = Hop(is_tail=False)
    hop.written([WrittenPacket(0, 512, True)])
    assert hop.acknowledged([Ack(0, (OK, BAD))]) == [
        Acknowledgement(0, (OK, OK, BAD), -1, False, True)
    ]


def test_every_packet_after_the_loss_of_the_next_node_is_acknowledged_with_an_error() -> None:
    hop = Hop(is_tail=False)
    hop.written([WrittenPacket(0, 512, False)])
    assert hop.mirror_lost() == [Acknowledgement(0, (OK, BAD), -1, False, True)]
    assert hop.written([WrittenPacket(1, 600, True)]) == [
        Acknowledgement(1, (OK, BAD), -1, False, True)
    ]


def test_a_local_failure_is_reported_for_the_oldest_packet() -> None:
    hop = Hop(is_tail=False)
    assert hop.failed(BAD, 9) == Acknowledgement(9, (BAD,), -1, False, True)
    hop.written([WrittenPacket(4, 512, False), WrittenPacket(5, 600, False)])
    assert hop.failed(BAD, 6).seqno == 4


@pytest.mark.parametrize("seqno", [-1, 0, 2])
def test_acknowledgements_out_of_order_are_refused(seqno: int) -> None:
    hop = Hop(is_tail=False)
    hop.written([WrittenPacket(1, 512, False)])
    with pytest.raises(PeerError, match=f"of packet {seqno}, expected 1"):
        hop.acknowledged([Ack(seqno, (OK,))])


@pytest.mark.parametrize("waiting", [0, 1])
def test_the_notice_of_a_restart_is_relayed_with_its_position(waiting: int) -> None:
    hop = Hop(is_tail=False)
    hop.written([WrittenPacket(1, 512, False)] * waiting)
    (relayed,) = hop.acknowledged([Ack(-2, (OK, Status.OOB_RESTART))])
    assert (relayed.seqno, relayed.statuses) == (-2, (OK, OK, Status.OOB_RESTART))
    assert (relayed.acked, relayed.last) == (-1, False)


def test_an_acknowledgement_without_a_packet_is_an_error() -> None:
    with pytest.raises(PeerError, match="expected none"):
        Hop(is_tail=False).acknowledged([Ack(0, (OK,))])


def test_a_node_that_sent_corrupt_data_leaves_the_pipeline() -> None:
    hop = Hop(is_tail=False)
    hop.written([WrittenPacket(0, 512, False)])
    with pytest.raises(PeerError, match="corrupt"):
        hop.acknowledged([Ack(0, (Status.ERROR_CHECKSUM,))])


@given(st.lists(st.booleans(), min_size=1, max_size=30))
def test_bytes_become_visible_only_when_the_next_node_has_them(steps: list[bool]) -> None:
    hop, sent, acked, visible = Hop(is_tail=False), 0, 0, 0
    for store in steps:
        if store:
            hop.written([WrittenPacket(sent, (sent + 1) * 100, False)])
            sent += 1
        elif acked < sent:
            (ack,) = hop.acknowledged([Ack(acked, (OK,))])
            acked += 1
            visible = ack.acked
        assert visible == acked * 100
