"""The name directories prove how far the journal has reached, and a shorter journal is refused."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from hdfsd.base.errors import ServiceFailed
from hdfsd.base.ids import TxId
from hdfsd.io.files.disk import RealDisk
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.storage.reached_txid import SeenTxid, reached_txid
from tests.support.fakes.small_namenode import LivingNameNode, durable, mkdirs, on_virtual_time

SEVEN = f"{7:019d}"


def storage_with(root: Path, seen: int | None, *names: str) -> NameStorage:
    (root / "current").mkdir()
    if seen is not None:
        (root / "current/seen_txid").write_text(f"{seen}\n")
    for name in names:
        (root / "current" / name).touch()
    return NameStorage(
        disk=RealDisk(), image_dirs=[str(root)], edits_dirs=[f"{root}/gone", str(root)]
    )


@pytest.mark.parametrize(
    ("seen", "name", "reached"),
    [
        (None, "VERSION", 0),
        (7, "VERSION", 7),
        (7, f"edits_inprogress_{SEVEN}", 6),
        (7, f"edits_inprogress_{SEVEN}.empty", 6),
        (7, f"edits_{SEVEN}-{9:019d}", 6),
        (8, f"edits_inprogress_{SEVEN}", 8),
        (2, f"fsimage_{SEVEN}", 7),
        (2, f"fsimage.ckpt_{SEVEN}", 2),
    ],
)
def test_evidence(tmp_path: Path, seen: int | None, name: str, reached: int) -> None:
    assert reached_txid(RealDisk(), storage_with(tmp_path, seen, name)) == reached


def test_seen_txid_only_advances(tmp_path: Path) -> None:
    storage = storage_with(tmp_path, 7)
    seen = SeenTxid(RealDisk(), storage)
    for durable_txid, expected in ((3, 7), (9, 9), (8, 9)):
        asyncio.run(seen.advance(TxId(durable_txid)))
        assert storage.read_seen_txid() == expected
    assert not storage.failed_dirs


@pytest.mark.parametrize("left", [0, 2])
def test_no_namenode_becomes_active_on_a_journal_that_went_back(left: int) -> None:
    async def story(made: LivingNameNode) -> None:
        assert made.content is not None
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        mkdirs(made, "/a")
        await durable(made)
        await made.lifecycle.become_standby()
        made.content.frames = {t: f for t, f in made.content.frames.items() if t <= left}
        refusal = f"ends at transaction {left}, but .* seen transaction 3: .*-initializeSharedEdits"
        with pytest.raises(ServiceFailed, match=refusal):
            await made.lifecycle.become_active()
        assert made.content.newest == left

    on_virtual_time(story)
