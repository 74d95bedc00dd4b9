"""A namespace takes edits only from a journal that agrees about its last transaction."""

from __future__ import annotations

import pytest

from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.base.ports.journal import EditsChunk
from hdfsd.journal.history.lineage import UNKNOWN, Lineage, Timeline
from hdfsd.namenode.history.histories import OtherHistory
from hdfsd.namenode.history.known_lineage import KnownLineage, timeline_of_image

FIRST, SECOND = Timeline(1, 10, 1), Timeline(2, 20, 6)
BOTH = Lineage((FIRST, SECOND), 1)


def chunk(first_txid: int, count: int) -> EditsChunk:
    return EditsChunk(TxId(first_txid), count, b"", NAMENODE_LAYOUT_VERSION)


@pytest.fixture
def known() -> KnownLineage:
    """Returns the lineage after a read of seven transactions of the first timeline."""
    lineage = KnownLineage()
    lineage.check(chunk(1, 7), Lineage((FIRST,), 1))
    return lineage


def test_a_diverged_namespace_takes_no_edits(known: KnownLineage) -> None:
    with pytest.raises(OtherHistory, match="epoch 2 began at transaction 6"):
        known.check(chunk(8, 1), BOTH)
    assert timeline_of_image(known.own, TxId(7)) == FIRST


def test_edits_that_were_read_but_not_applied_do_not_count(known: KnownLineage) -> None:
    known.check(chunk(6, 2), BOTH)
    assert timeline_of_image(known.own, TxId(7)) == SECOND


def test_edits_without_a_lineage_belong_to_no_known_timeline(known: KnownLineage) -> None:
    known.check(chunk(8, 1), UNKNOWN)
    assert timeline_of_image(known.own, TxId(7)) == FIRST
    assert timeline_of_image(known.own, TxId(8)) is None
