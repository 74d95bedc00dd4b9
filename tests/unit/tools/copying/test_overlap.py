"""These tests check when the answers of two file systems show that entries are the same."""

from __future__ import annotations

import pytest

from hdfsd.tools.copying.overlap import Likeness, Sighting, compare, splits

HDFS = Sighting(True, 5432, 16400)
LOCAL = HDFS._replace(inode=7, device=1)


@pytest.mark.parametrize(
    ("one", "other", "expected"),
    [
        (HDFS, HDFS, Likeness.ALIKE),
        (HDFS, HDFS._replace(inode=16401), Likeness.DIFFERENT),
        (HDFS, HDFS._replace(modified_ms=5440), Likeness.DIFFERENT),
        (HDFS, None, Likeness.DIFFERENT),
        (HDFS, LOCAL, Likeness.ALIKE),
        (HDFS, Sighting(True, 5000), Likeness.ALIKE),
        (HDFS, Sighting(True, 0), Likeness.ALIKE),
        (HDFS, Sighting(False, 0), Likeness.DIFFERENT),
        (LOCAL, LOCAL._replace(modified_ms=9), Likeness.SAME),
        (LOCAL, LOCAL._replace(inode=8), Likeness.DIFFERENT),
        (LOCAL, LOCAL._replace(inode=8, device=2), Likeness.ALIKE),
    ],
)
def test_a_quiet_entry(one: Sighting, other: Sighting | None, expected: Likeness) -> None:
    assert compare(one, other, one) is expected


def test_a_writer_does_not_make_an_entry_differ_from_itself() -> None:
    assert compare(*(HDFS._replace(modified_ms=ms) for ms in (10, 20, 30))) is Likeness.ALIKE
    assert compare(*(HDFS._replace(inode=inode) for inode in (1, 2, 2))) is Likeness.ALIKE
    assert compare(HDFS, None, None) is compare(None, None, None) is Likeness.ALIKE


def test_splits() -> None:
    assert list(splits("/a/b")) == [("/a/b", ""), ("/a", "b"), ("/", "a/b")]
    assert list(splits("/")) == [("/", "")]
