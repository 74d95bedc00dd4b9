"""Name directories that went on separately are told from outdated and damaged ones."""

from __future__ import annotations

import pytest

from hdfsd.journal.editlog import codec, segment
from hdfsd.journal.editlog.ops import SetReplicationOp
from hdfsd.namenode.history import divergence
from hdfsd.namenode.history.divergence import Content, Divergence, Segment, Start

FIRST, SECOND = Start(1, "a"), Start(6, "b")
PURGED = Content("/new", [Segment(21, 22, "")], [(20, "x")], [FIRST, SECOND])


@pytest.mark.parametrize(
    ("other", "has_diverged"),
    [
        pytest.param(Content("/old", [Segment(1, 5, "")], [], [FIRST]), False, id="outdated"),
        pytest.param(Content("/old", [Segment(1, 6, "")], [], [FIRST]), True, id="own edit"),
        pytest.param(Content("/old", [], [(20, "y")], [FIRST]), True, id="own image"),
        pytest.param(Content("/old", [], [(20, "x")], [FIRST]), False, id="filled by Hadoop"),
        pytest.param(Content("/old", [Segment(6, 9, "")]), False, id="no list"),
        pytest.param(Content("/old", [], [(9, "y")], [SECOND]), False, id="shortened list"),
    ],
)
def test_the_starts_decide_after_a_purge(other: Content, has_diverged: bool) -> None:
    expected = [Divergence("/new", "/old", 6)] if has_diverged else []
    assert list(divergence.divergences([PURGED, other])) == expected


def test_segments_before_a_common_image_are_not_read() -> None:
    segments = [Segment(1, 5, ""), Segment(6, 9, "")]
    found = [Content(path, segments, [(5, "x")]) for path in ("/a", "/b")]
    assert [result.txid for _, _, result in divergence.copies_to_compare(found)] == [6]


def test_the_list_of_starts_is_bounded_and_checked() -> None:
    starts = [Start(txid, "a") for txid in range(divergence.STARTS_MAX + 1)]
    raw = divergence.encode_starts(starts)
    assert divergence.decode_starts(raw) == starts[1:]
    assert divergence.decode_starts(raw.replace(b"7 a", b"7 c")) == []


def edits(*paths: str) -> bytes:
    frames = (codec.encode(SetReplicationOp(path, 1), txid) for txid, path in enumerate(paths, 1))
    return segment.header() + b"".join(frames)


def reader(data: bytes) -> divergence.Read:
    return lambda offset, limit: data[offset : offset + limit]


@pytest.mark.parametrize("piece_bytes", [7, 1000])
def test_only_intact_edits_differ(piece_bytes: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(segment, "PIECE_BYTES", piece_bytes)
    whole = edits("/a", "/b", "/c")
    for same in (whole, whole[:-3], edits("/a") + b"\xff" * 99, whole.replace(b"/b", b"/x")):
        assert not divergence.have_other_edits(reader(whole), reader(same), 3)
    for other in (edits("/a", "/x", "/c"), edits("/a", "/longer")):
        assert divergence.have_other_edits(reader(whole), reader(other), 3)
