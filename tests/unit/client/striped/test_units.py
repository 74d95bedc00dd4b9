"""A located group becomes one located block for each copy of a unit."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import PeerError
from hdfsd.client.datanodes import name_of
from hdfsd.client.striped.units import renewed_token, units_of
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import hdfs

LAYOUT = Layout("rs", 3, 2, 4096)


def group_with(*indices: int) -> hdfs.LocatedBlockProto:
    group = hdfs.LocatedBlockProto(blockIndices=bytes(indices))
    group.b.poolId, group.b.blockId, group.b.generationStamp = "BP", uint64(-32), 7
    group.b.numBytes = 30000
    for at in range(len(indices)):
        group.locs.add().id.datanodeUuid = f"dn{at}"
        group.blockTokens.add().identifier = b"token%d" % at
        group.storageIDs.append(f"DS-{at}")
    return group


def test_indices_are_unsorted_and_may_repeat() -> None:
    found = [
        (
            unit.key,
            name_of(block.b),
            block.b.numBytes,
            block.blockToken.identifier,
            *block.storageIDs,
        )
        for unit in units_of(LAYOUT, group_with(4, 1, 1))
        for block in [unit.block]
    ]
    assert found == [
        ((4, "dn0"), "BP:blk_-28_7", 12288, b"token0", "DS-0"),
        ((1, "dn1"), "BP:blk_-31_7", 9520, b"token1", "DS-1"),
        ((1, "dn2"), "BP:blk_-31_7", 9520, b"token2", "DS-2"),
    ]


def test_a_unit_without_a_token_gets_that_of_the_group() -> None:
    group = group_with(0)
    group.blockToken.identifier = b"group"
    del group.blockTokens[:]
    assert units_of(LAYOUT, group)[0].block.blockToken.identifier == b"group"


def test_a_unit_keeps_its_token_unless_it_gets_a_new_one() -> None:
    units, new = units_of(LAYOUT, group_with(0, 1, 2)), group_with(2)
    assert [renewed_token(new, unit).identifier for unit in units[1:]] == [b"token1", b"token0"]


def test_indices_that_do_not_fit_are_refused() -> None:
    with pytest.raises(PeerError, match=r"blk_-32 has 1 locations with the indices \[5\]"):
        units_of(LAYOUT, group_with(5))
    group = group_with(0, 1)
    group.blockIndices = b""
    with pytest.raises(PeerError, match="2 locations"):
        units_of(LAYOUT, group)
