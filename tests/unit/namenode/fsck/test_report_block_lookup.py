"""`-blockId`: the file and the replicas of single blocks."""

from __future__ import annotations

from typing import Any

from tests.support.fakes.checked_files import CheckedFiles


def shown(made: CheckedFiles, *names: str, **options: Any) -> list[str]:
    return made.fsck(block_ids=names, **options).splitlines()


def test_a_block_with_a_corrupt_replica() -> None:
    files = CheckedFiles("a", "b")
    (block,) = files.add("/d/f", 10)
    files.corrupt(block, "a")
    assert shown(files, block.name) == [
        "",
        f"Block Id: {block.name}",
        "Block belongs to: /d/f",
        "No. of Expected Replica: 2",
        "No. of live Replica: 1",
        "No. of excess Replica: 0",
        "No. of stale Replica: 0",
        "No. of decommissioned Replica: 0",
        "No. of decommissioning Replica: 0",
        "No. of corrupted Replica: 1",
        "Block replica on datanode/rack: b/default-rack is HEALTHY",
        "Block replica on datanode/rack: a/default-rack is CORRUPT\t ReasonCode:"
        " CORRUPTION_REPORTED",
    ]
    assert "No. of in maintenance Replica: 0" in shown(files, block.name, maintenance=True)


def test_names_that_are_no_blocks() -> None:
    files = CheckedFiles("a")
    (block,) = files.add("/f", 10, on=("a",))
    assert shown(files, "1", "blk_7", str(block)) == [
        "Incorrect blockId format: 1",
        "",
        "Block blk_7 does not exist",
        "",
        f"Block {block} does not exist",
    ]
    assert shown(files, f"{block}.meta")[1] == f"Block Id: {block}.meta"


def test_datanodes_that_are_silent() -> None:
    files = CheckedFiles("a")
    (block,) = files.add("/f", 10, on=("a",))
    files.rig.clock.ms += 31_000
    assert shown(files, block.name)[-1].endswith(" is STALE")
