"""Blocks follow their NameNode through an upgrade, a finalization and a rollback."""

from __future__ import annotations

import asyncio
import os
import random
import threading
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.ids import BlockId, GenStamp, NamespaceInfo, StorageInfo
from hdfsd.datanode.disk.pool_upgrade import PoolUpgrade
from hdfsd.datanode.volumes.open_replicas import Writer
from tests.support.waiting import wait_for

DATA = random.Random(3).randbytes(3000)
BEFORE = NamespaceInfo(StorageInfo(-67, 42, 1_700_000_000_000, "CID-1"), "BP-1-127.0.0.1-1")
AFTER = replace(BEFORE, storage=replace(BEFORE.storage, ctime_ms=1_800_000_000_000))
FILES = "finalized/subdir0/subdir0/blk_*"


def restarted(lab: Any, node: Any, namespace: NamespaceInfo, *, rollback: bool = False) -> Any:
    node = lab.restart(node, rollback=rollback, attached=False)
    asyncio.run(node.store.attach(namespace))
    return node


def finalize(node: Any) -> None:
    asyncio.run(node.store.finalize_upgrade())
    for thread in threading.enumerate():
        if thread.name == "finalize":
            thread.join()


def test_deleted_and_appended_blocks_return_with_a_rollback(lab: Any) -> None:
    node = lab.start()
    for number in (5, 6, 7):
        lab.write([node], lab.block(number), DATA)
    node = restarted(lab, node, AFTER)
    assert len(node.files(f"previous/{FILES}")) == len(node.files(f"current/{FILES}")) == 6
    assert node.store.find(BlockId(5)) is not None
    # A restart before the upgrade is finalized changes nothing.
    node = restarted(lab, node, AFTER)
    asyncio.run(node.store.invalidate([lab.block(5)]))
    opened = node.store.open_replicas.append(
        lab.block(6), GenStamp(1002), len(DATA), Writer(lambda: None)
    )
    opened.files.write(len(DATA), [b"more"], b"1234")
    node.store.open_replicas.close(opened)
    lab.write([node], lab.block(8), DATA)
    node = lab.restart(node, attached=False)
    with pytest.raises(StorageError, match=r"is newer than the namespace state.*-rollback"):
        asyncio.run(node.store.attach(BEFORE))
    node = restarted(lab, node, BEFORE, rollback=True)
    assert not node.files("previous")
    assert {r.block_id for r in node.store.replicas(node.store.usage()[0].storage_id)} == {5, 6, 7}
    for number in (5, 6, 7):
        assert lab.read(node, lab.block(number), 0, len(DATA)).data == DATA


def test_a_finalization_deletes_the_old_blocks(lab: Any) -> None:
    node = lab.start("DISK", "DISK")
    lab.write([node], lab.block(5), DATA)
    finalize(node)
    node = restarted(lab, node, AFTER)
    assert len(node.files("previous")) == 2
    finalize(node)
    assert not node.files("previous")
    assert not node.files("finalized.tmp")
    assert lab.read(node, lab.block(5), 0, len(DATA)).data == DATA
    # Without an old state, -rollback is an ordinary start.
    restarted(lab, node, AFTER, rollback=True)


def test_a_rollback_to_a_later_state_is_refused(lab: Any) -> None:
    node = restarted(lab, lab.start(), AFTER)
    earlier = replace(BEFORE, storage=replace(BEFORE.storage, ctime_ms=5))
    with pytest.raises(StorageError, match="Cannot rollback to a newer state"):
        restarted(lab, node, earlier, rollback=True)


def test_blocks_of_hadoop_2_7_move_to_their_new_directories(lab: Any) -> None:
    node = lab.start()
    wanted = lab.block(1073741825 + (40 << 8))
    lab.write([node], wanted, DATA)
    old = node.files("current")[0] / "finalized/subdir0/subdir40"
    old.mkdir()
    for path in node.files("current/finalized/subdir0/subdir8/blk_*"):
        path.rename(old / path.name)
    for path in node.root.rglob("VERSION"):
        path.write_text(path.read_text().replace("layoutVersion=-57", "layoutVersion=-56"))
    node = restarted(lab, node, BEFORE)
    assert lab.read(node, wanted, 0, len(DATA)).data == DATA
    assert len(node.files("current/finalized/subdir0/subdir8/blk_*")) == 2
    assert all("layoutVersion=-57" in path.read_text() for path in node.root.glob("*/*/VERSION"))
    assert "layoutVersion=-56" in (node.files("previous/VERSION")[0]).read_text()


@pytest.mark.parametrize(("layout", "kept"), [(-66, 2), (-67, 0)])
def test_a_rolling_upgrade_of_an_older_hadoop_keeps_the_blocks_of_the_first_start(
    lab: Any, layout: int, kept: int
) -> None:
    namespace = replace(BEFORE, storage=replace(BEFORE.storage, layout_version=layout))
    node = restarted(lab, lab.start(), namespace)
    assert not node.files("previous")
    node.files("current")[0].with_name("RollingUpgradeInProgress").touch()
    for number in (5, 6):
        lab.write([node], lab.block(number), DATA)
        node = restarted(lab, node, namespace)
        assert len(node.files(f"previous/{FILES}")) == kept
    assert not restarted(lab, node, namespace, rollback=True).files("previous")


class Cut(BaseException):
    """The process is dead."""


def test_a_step_that_is_cut_anywhere_is_undone_or_done(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A crash before each change of an upgrade, and then of its rollback."""

    def cut_at(count: int) -> None:
        left = [count]
        for name in ("rename", "replace", "link", "makedirs"):
            original = getattr(os, name)

            def dying(*about: Any, original: Any = original, **more: Any) -> None:
                if left[0] == 0:
                    raise Cut
                left[0] -= 1
                original(*about, **more)

            monkeypatch.setattr(os, name, dying)

    def content(pool: Path, state: str = "current") -> list[str]:
        return sorted(p.name for p in (pool / state).rglob("blk_*"))

    for namespace, rollback in ((AFTER, False), (BEFORE, True)):
        for count in range(40):
            pool = tmp_path / f"{rollback}-{count}"
            furnish(pool)
            upgrade = PoolUpgrade(str(pool))
            if rollback:
                upgrade.follow(AFTER, rollback=False)
                (pool / "current/finalized/subdir0/subdir0/blk_5").unlink()
            with monkeypatch.context():
                cut_at(count)
                try:
                    upgrade.follow(namespace, rollback=rollback)
                    finished = True
                except Cut:
                    finished = False
                monkeypatch.undo()
            upgrade.follow(namespace, rollback=rollback)
            assert content(pool) == ["blk_5", "blk_5_1001.meta", "blk_9", "blk_9_1001.meta"]
            assert sorted(p.name for p in pool.iterdir()) == (
                ["current"] if rollback else ["current", "previous"]
            )
            if finished:
                break
        else:
            raise AssertionError("it never came to an end")


def furnish(pool: Path) -> None:
    for name in ("finalized/subdir0/subdir0/blk_5", "rbw/blk_9"):
        path = pool / "current" / name
        path.parent.mkdir(parents=True)
        path.write_bytes(b"data")
        path.with_name(f"{path.name}_1001.meta").write_bytes(b"meta")
    (pool / "current/VERSION").write_text(
        "namespaceID=42\ncTime=1700000000000\nblockpoolID=BP-1-127.0.0.1-1\nlayoutVersion=-57\n"
    )


def test_directories_that_no_crash_leaves_are_not_changed(tmp_path: Path) -> None:
    furnish(tmp_path)
    for name in ("previous", "previous.tmp"):
        (tmp_path / name).mkdir()
    with pytest.raises((StorageError, CorruptData), match="cannot exist together"):
        PoolUpgrade(str(tmp_path)).follow(AFTER, rollback=False)


def test_saved_copies_and_pins_survive_an_upgrade(lab: Any) -> None:
    node = lab.start("RAM_DISK", "DISK", pins_blocks=True)
    lab.write([node], lab.block(5, size=4096), DATA, allowLazyPersist=True, pinning=True)
    wait_for("the copy", lambda: node.files("current/lazypersist/**/blk_5"))
    node.files("current/finalized/**/blk_5")[0].unlink()
    node = restarted(lab, node, AFTER)
    assert lab.read(node, lab.block(5), 0, len(DATA)).data == DATA
    opened = node.store.open_replicas.append(
        lab.block(5), GenStamp(1002), len(DATA), Writer(lambda: None)
    )
    assert opened.files.is_pinned()
    node.store.open_replicas.close(opened)
