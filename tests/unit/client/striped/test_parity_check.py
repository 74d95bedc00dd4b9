"""The check behind `hdfsd debug verifyEC`."""

from __future__ import annotations

import random

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.client.striped import parity_check
from hdfsd.protocol.wire.checksum import META_HEADER_BYTES, ChunkChecksum
from tests.support.fakes.striped_cluster import CELL, RS_3_2, StripedCluster

DATA = random.Random(1).randbytes(7 * CELL + 100)


def check(cluster: StripedCluster) -> None:
    parity_check.check_parity(cluster.client(), RS_3_2, cluster.file().blocks[0])


@pytest.mark.parametrize("length", [1, CELL + 1, len(DATA)])
def test_a_whole_group_passes_and_one_without_a_unit_does_not(
    striped: StripedCluster, length: int
) -> None:
    striped.write(DATA[:length])
    check(striped)
    with striped.without(4):
        striped.groups[0].places.append((3, 3))
        with pytest.raises(IOFault, match="under-erasure-coded"):
            check(striped)


@pytest.mark.parametrize("index", [1, 4])
def test_a_wrong_unit_is_found_although_its_checksums_are_right(
    striped: StripedCluster, index: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(parity_check, "STEP_BYTES", CELL)
    striped.write(DATA)
    check(striped)
    striped.flip(index, -1)
    with pytest.raises(IOFault, match=r"blk_-\d+_\d+: 127.0.0.1:\d+: Checksum error"):
        check(striped)
    path = striped.path_of(index)
    (meta,) = path.parent.glob(f"{path.name}_*.meta")
    crcs = ChunkChecksum().crcs(path.read_bytes())
    meta.write_bytes(meta.read_bytes()[:META_HEADER_BYTES] + crcs)
    with pytest.raises(IOFault, match="EC compute result not match"):
        check(striped)
