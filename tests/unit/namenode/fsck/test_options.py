"""The parameters of /fsck."""

from __future__ import annotations

from hdfsd.namenode.fsck.options import FsckOptions, options_of


def test_flags_count_with_any_value() -> None:
    options = options_of({"ugi": "x", "path": "/a b", "files": "1", "replicadetails": ""})
    assert options == FsckOptions(path="/a b", files=True, replica_details=True)
    assert options.shows_replicas
    assert options_of({}) == FsckOptions()
    assert options_of({"startblockafter": "7"}).start_block_after == "7"


def test_block_ids_are_separated_by_spaces() -> None:
    assert options_of({"blockId": "blk_1 blk_2 "}).block_ids == ("blk_1", "blk_2")
    assert options_of({"blockId": ""}).block_ids == ("",)
