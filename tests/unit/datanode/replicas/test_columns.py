"""Columns hold only replicas that they can give back unchanged."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.ids import BlockId, GenStamp
from hdfsd.datanode.replicas.columns import ReplicaColumns, ReplicaListing, fits_columns
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.protocol.wire.replica_state import ReplicaState

GOOD = Replica(BlockId(-(1 << 63)), GenStamp(7), ReplicaState.FINALIZED, 1 << 40, 1 << 40, "a")


def test_a_change_leaves_the_former_columns_alone() -> None:
    later = replace(GOOD, block_id=BlockId(1))
    one = ReplicaColumns.of("a", [later])
    both = one.adding(GOOD)
    assert list(both.without(later.block_id)) == [GOOD]
    assert (list(one), list(both)) == ([later], [GOOD, later])


@pytest.mark.parametrize(
    "change",
    [{"state": ReplicaState.RWR}, {"corrupt": "short"}, {"acked": 0}, {"gen_stamp": 1 << 63}],
)
def test_an_unusual_replica_does_not_fit(change: dict[str, Any]) -> None:
    assert fits_columns(GOOD)
    assert not fits_columns(replace(GOOD, **change))


def test_the_pieces_of_a_listing_have_each_replica_once() -> None:
    replicas = [
        Replica(BlockId(number << 8), GenStamp(1), ReplicaState.FINALIZED, 1, 1, "s")
        for number in range(8)
    ]
    columns = [ReplicaColumns.of("s", [replica]) for replica in replicas[:5]]
    pieces = list(ReplicaListing(replicas[5:], {one.key: one for one in columns}).pieces(2))
    assert [len(piece) for piece in pieces] == [2, 2, 3, 1]
    assert [replica for piece in pieces for replica in piece] == replicas
