"""The znodes of segments, as Hadoop 2 wrote them."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import TxId
from hdfsd.journal.bookkeeper import segments
from hdfsd.journal.bookkeeper.segments import Segment
from tests.support.fakes.memory_bookkeeper import INFO


def test_an_open_segment() -> None:
    segment = Segment(TxId(255), None, 7, -67)
    assert segment.name == "inprogress_ff"
    assert segment.encode() == b"dataLayoutVersion: -67\nledgerId: 7\nfirstTxId: 255\n"
    assert segments.decode(segment.encode(), "/s") == segment


def test_a_closed_segment() -> None:
    segment = Segment(TxId(1), TxId(20), 7, -67)
    assert segment.name == "edits_000000000000000001_000000000000000020"
    assert segments.decode(segment.encode(), "/s") == segment


def test_the_namespace() -> None:
    data = segments.encode_version(INFO)
    assert b"layoutVersion: -1" in data
    assert b'clusterID: "CID-x"' in data
    assert segments.decode_version(data, "/v") == INFO
    with pytest.raises(CorruptData, match="unsupported layout -2"):
        segments.decode_version(data.replace(b"layoutVersion: -1", b"layoutVersion: -2"), "/v")


def test_the_writer() -> None:
    data = segments.encode_writer("/edits/ledgers/inprogress_1", "nn1/00ff")
    assert segments.writer_in(data) == "nn1/00ff"
    assert segments.writer_in(b"") == segments.writer_in(b"\xff") == ""


@pytest.mark.parametrize("data", [b"", b"\xff", b"1;2;3", b"ledgerId: 7"])
def test_other_data(data: bytes) -> None:
    with pytest.raises(CorruptData, match="EditLogLedgerProto"):
        segments.decode(data, "/s")
