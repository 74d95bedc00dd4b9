"""A saved list is used only if it is whole, recent and in its own place."""

from __future__ import annotations

import pytest

from hdfsd.base.ids import BlockId, GenStamp
from hdfsd.datanode.replicas.columns import ReplicaColumns, ReplicaListing
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.saved_list import SavedList
from hdfsd.protocol.wire.replica_state import ReplicaState


def replica(number: int, corrupt: str = "") -> Replica:
    return Replica(BlockId(number), GenStamp(7), ReplicaState.FINALIZED, 9, 9, "DS", corrupt)


OBJECTS = [*map(replica, (1, -16, 256, 512)), replica(257, "damaged")]
LISTING = ReplicaListing(OBJECTS, {0: ReplicaColumns.of("DS", [replica(2)])})
DATA = SavedList.of(LISTING, [BlockId(513)]).encode(b"here", 100)


def test_unusual_directories_are_left_to_the_disk() -> None:
    found = SavedList.decode(DATA, b"here", "DS", range(101))
    assert list(ReplicaListing([], found.columns)) == [replica(1), replica(2), replica(-16)]
    assert found.doubtful == {256, 512}


def test_every_cut_and_every_changed_byte_is_noticed() -> None:
    for at, byte in enumerate(DATA):
        for data in (DATA[:at], DATA[:at] + bytes([byte ^ 1]) + DATA[at + 1 :]):
            with pytest.raises(ValueError, match="damaged"):
                SavedList.decode(data, b"here", "DS", range(101))


@pytest.mark.parametrize("times_ms", [range(100), range(101, 200)])
def test_a_list_from_another_time_is_refused(times_ms: range) -> None:
    with pytest.raises(ValueError, match="expired"):
        SavedList.decode(DATA, b"here", "DS", times_ms)
