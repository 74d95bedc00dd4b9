"""Loading at startup: the newest valid image, then the local edits."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.ids import InodeId, NamespaceInfo, StorageInfo, TxId
from hdfsd.namenode.background.loader import replay_local
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.protocol.wire.messages import acl
from tests.support.child_ids import child_ids
from tests.support.fakes.small_namenode import (
    INFO,
    LivingNameNode,
    durable,
    mkdirs,
    on_virtual_time,
)
from tests.support.whole_steps import load_image

CURRENT = "/name/current"
IMAGE = "fsimage_%019d"
ROOT_ID = InodeId(16385)
MODE = acl.FsPermissionProto(perm=0o755)


def load(made: LivingNameNode, info: NamespaceInfo = INFO) -> NameNodeState:
    chosen = made.settings
    return load_image(
        made.storage,
        info=info,
        make_namespace=lambda: new_namespace(chosen, "hdfs", 0),
        blocks=BlockManager(replace(chosen.blocks), made.ports.dice, info),
        retry_life_ms=1,
    )


async def replayed(made: LivingNameNode) -> NameNodeState:
    state = load(made)
    local = LocalEdits(disk=made.ports.disk, storage=made.storage, directories_min=1)
    await replay_local(state, local, seen_txid=made.storage.read_seen_txid(), now_ms=0)
    return state


async def corrupt(made: LivingNameNode, name: str) -> None:
    disk = made.ports.disk
    data = disk.read(f"{CURRENT}/{name}", limit=1 << 20)
    middle = len(data) // 2
    changed = data[:middle] + bytes([data[middle] ^ 0xFF]) + data[middle + 1 :]
    await disk.write_atomic(f"{CURRENT}/{name}", changed)


def after_some_life[T](story: Callable[[LivingNameNode], Coroutine[Any, Any, T]], **keys: str) -> T:
    """A NameNode without HA that created /a, saved an image at 3, created /b, rolled, created
    /c, and crashed."""

    async def play(made: LivingNameNode) -> T:
        await made.lifecycle.start()
        mkdirs(made, "/a")
        assert await made.lifecycle.images.save_namespace() == 3
        mkdirs(made, "/b")
        await made.lifecycle.images.roll_edits()
        mkdirs(made, "/c")
        await durable(made)
        await made.lifecycle.stop()
        return await story(made)

    return on_virtual_time(play, ha=False, **keys)


def paths(state: NameNodeState) -> list[str]:
    return [state.namespace.path_of(child) for child in child_ids(state.namespace).get(ROOT_ID, ())]


def test_the_newest_image_and_every_edit_after_it() -> None:
    async def story(made: LivingNameNode) -> None:
        image = load(made)
        assert (image.applied_txid, paths(image)) == (3, ["/a"])
        state = await replayed(made)
        assert (state.applied_txid, paths(state)) == (8, ["/a", "/b", "/c"])
        names = made.ports.disk.list(CURRENT)
        assert "edits_0000000000000000007-0000000000000000008" in names, "closed by the recovery"

    after_some_life(story)


def test_a_bad_newest_image_is_passed_over_and_kept() -> None:
    async def story(made: LivingNameNode) -> None:
        await corrupt(made, IMAGE % 3)
        state = await replayed(made)
        assert (state.applied_txid, paths(state)) == (8, ["/a", "/b", "/c"])
        assert made.ports.disk.exists(f"{CURRENT}/{IMAGE % 3}")

    after_some_life(story)


def test_an_image_without_its_digest_is_passed_over() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.ports.disk.remove(f"{CURRENT}/{IMAGE % 3}.md5")
        assert load(made).applied_txid == 0

    after_some_life(story)


def test_every_bad_image_is_named_when_none_can_be_loaded() -> None:
    async def story(made: LivingNameNode) -> None:
        for txid in (0, 3):
            await corrupt(made, IMAGE % txid)
        with pytest.raises(StorageError) as caught:
            load(made)
        text = str(caught.value)
        assert text.startswith("no image in /name can be loaded: ")
        assert text.count("MD5") >= 2
        assert IMAGE % 3 in text
        assert IMAGE % 0 in text

    after_some_life(story)


def test_a_directory_without_an_image_says_so() -> None:
    async def story(made: LivingNameNode) -> None:
        for name in made.ports.disk.list(CURRENT):
            if name.startswith("fsimage"):
                await made.ports.disk.remove(f"{CURRENT}/{name}")
        with pytest.raises(StorageError, match="contain no image"):
            load(made)

    after_some_life(story)


def test_an_image_of_another_namespace_is_refused() -> None:
    async def story(made: LivingNameNode) -> None:
        other = NamespaceInfo(StorageInfo(-67, 78, 1, "CID-y"), "BP-2")
        with pytest.raises(StorageError, match="it belongs to namespace 77, not 78"):
            load(made, other)

    after_some_life(story)


@pytest.mark.parametrize(
    ("name", "cause"),
    [
        ("edits_0000000000000000004-0000000000000000006", "transaction 4 is missing before 7"),
        ("edits_inprogress_0000000000000000007", "they end at transaction 6, but 7 was begun"),
    ],
)
def test_missing_edits_are_named(name: str, cause: str) -> None:
    async def story(made: LivingNameNode) -> None:
        await made.ports.disk.remove(f"{CURRENT}/{name}")
        with pytest.raises(CorruptData, match=cause):
            await replayed(made)

    after_some_life(story)


@pytest.mark.parametrize("size_bytes", [0, 8, 25, 40])
def test_a_shortened_open_segment_is_not_taken_for_torn(size_bytes: int) -> None:
    async def story(made: LivingNameNode) -> None:
        path = f"{CURRENT}/edits_inprogress_0000000000000000007"
        made.ports.machine.platter.shorten(path, size_bytes)
        with pytest.raises(CorruptData, match="-recover"):
            await replayed(made)
        assert made.ports.disk.size(path) == size_bytes

    after_some_life(story)


def test_a_segment_that_a_crash_has_left_empty_is_not_missing() -> None:
    async def story(made: LivingNameNode) -> None:
        local = LocalEdits(disk=made.ports.disk, storage=made.storage, directories_min=1)
        await local.start_segment(TxId(7))
        local.close()
        for _ in range(2):
            assert (await replayed(made)).applied_txid == 6
        await local.start_segment(TxId(7))
        local.close()
        await made.ports.disk.remove(f"{CURRENT}/edits_inprogress_0000000000000000007")
        with pytest.raises(CorruptData, match="7 was begun"):
            await replayed(made)

    after_some_life(story)


def test_edits_that_are_damaged_are_named_and_not_touched() -> None:
    async def story(made: LivingNameNode) -> None:
        name = "edits_0000000000000000004-0000000000000000006"
        await corrupt(made, name)
        with pytest.raises(CorruptData, match=name):
            await replayed(made)
        assert made.ports.disk.exists(f"{CURRENT}/{name}")

    after_some_life(story)


def test_without_edits_the_image_is_all() -> None:
    async def story(made: LivingNameNode) -> None:
        state = await replayed(made)
        assert (state.applied_txid, paths(state)) == (0, [])

    on_virtual_time(story, ha=False)


def test_a_whole_second_life() -> None:
    async def story(made: LivingNameNode) -> None:
        again = LivingNameNode(made.ports, None)
        again.load()
        seen = again.storage.read_seen_txid()
        await replay_local(again.state, again.local, seen_txid=seen, now_ms=0)
        await again.lifecycle.start()
        mkdirs(again, "/d")
        assert again.state.applied_txid == 10
        assert paths(again.state) == ["/a", "/b", "/c", "/d"]

    after_some_life(story)
