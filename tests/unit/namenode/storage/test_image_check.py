"""A new image is loaded as a check before older ones are deleted."""

from __future__ import annotations

import asyncio
import errno
from pathlib import Path

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import CorruptData, HdfsdError, StorageError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo, StorageInfo, TxId
from hdfsd.base.ports.forked_writer import SnapshotLost
from hdfsd.daemons.web.namenode.beans.checkpoint_metrics import CheckpointPages
from hdfsd.io.files.disk import RealDisk
from hdfsd.io.process.forked_writer import ForkingSnapshotWriter
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.storage.image_check import checker
from hdfsd.namenode.storage.name_directories import NameStorage, Retention
from tests.support.fakes.small_namenode import LivingNameNode, on_virtual_time

INFO = NamespaceInfo(StorageInfo(NAMENODE_LAYOUT_VERSION, 77, 5, "CID-1"), "BP-1")


def image(txid: int, namespace_id: int = 77) -> bytes:
    namespace = Namespace(Limits(), Permission("hdfs", "supergroup", 0o755), 0)
    apply(namespace, ops.MkdirOp(16386, "/d", 5, 5, ops.PermissionStatus("hdfs", "users", 0o755)))
    return b"".join(save(namespace, ImageHeader(namespace_id, TxId(txid))))


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (image(7), ""),
        (image(8), "it ends at transaction 8, not 7"),
        (image(7, 78), "it belongs to namespace 78"),
        (image(7)[:-1], "fsimage"),
    ],
)
def test_only_what_loads_passes(tmp_path: Path, data: bytes, reason: str) -> None:
    path = tmp_path / "fsimage"
    path.write_bytes(data)
    checking = checker(RealDisk(), ForkingSnapshotWriter())(str(path), TxId(7), 77)
    if not reason:
        asyncio.run(checking)
        return
    with pytest.raises(HdfsdError, match=reason):
        asyncio.run(checking)


def storage_in(tmp_path: Path) -> NameStorage:
    dirs = [str(tmp_path / name) for name in ("a", "b")]
    check = checker(RealDisk(), ForkingSnapshotWriter())
    return NameStorage(disk=RealDisk(), image_dirs=dirs, edits_dirs=dirs, check=check)


async def at_once() -> None: ...


async def save_both(storage: NameStorage, *, check_later: bool) -> None:
    """Saves a valid image at txid 3 and an invalid one at txid 9."""
    await storage.format(INFO, "")
    for txid, data in ((3, image(3)), (9, image(9, 78))):
        await storage.save_image(
            TxId(txid),
            lambda data=data: iter([data]),
            ForkingSnapshotWriter(),
            before_publishing=at_once,
            check_later=check_later,
        )


def names(tmp_path: Path) -> set[str]:
    return {path.name for path in tmp_path.rglob("fsimage*")}


LEFT = {f"fsimage_{3:019d}", f"fsimage_{3:019d}.md5"}


def test_one_that_does_not_load_leaves_the_older_ones(tmp_path: Path) -> None:
    with pytest.raises(StorageError, match=r"the new image of 9 .* older ones are kept: .* 78"):
        asyncio.run(save_both(storage_in(tmp_path), check_later=False))
    assert names(tmp_path) == LEFT


def test_one_that_is_looked_at_later_goes_then(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    storage = storage_in(tmp_path)

    async def story() -> None:
        await save_both(storage, check_later=True)
        assert storage.unchecked == [3, 9]
        await storage.drop_unloadable()

    asyncio.run(story())
    assert (storage.unchecked, names(tmp_path)) == ([], LEFT)
    assert "image 9 can't be loaded, so older ones are kept" in caplog.text
    pages = CheckpointPages(
        applied_txid=lambda: 9,
        storage=storage,
        checkpointer=lambda: None,
        transfer=None,
        disk=RealDisk(),
    )
    assert pages.bean()["LastDropped"]["TxId"] == 9
    storage.last_loaded = TxId(10)
    assert pages.bean()["LastDropped"] is None


def test_no_image_is_purged_before_a_newer_one_was_loaded() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        looked_at: list[str] = []

        async def slow(path: str, txid: TxId, namespace_id: int | None) -> None:
            await asyncio.sleep(5)
            looked_at.append(path)
            if len(looked_at) == 2:
                raise CorruptData(path, None, "torn")

        made.storage._check = slow
        good = await made.lifecycle.images.save_namespace()
        await made.lifecycle.images.purge()  # The same happens after an upload.
        assert [found.txid for found in made.storage.images()] == [good, 0]
        await asyncio.sleep(6)
        assert [found.txid for found in made.storage.images()] == [good]
        bad = await made.lifecycle.images.save_namespace()
        assert [found.txid for found in made.storage.images()] == [bad, good]
        await asyncio.sleep(6)
        assert [found.txid for found in made.storage.images()] == [good]

    on_virtual_time(story, ha=False, **{"dfs.namenode.num.checkpoints.retained": "1"})


async def passes(path: str, txid: TxId, namespace_id: int | None) -> None: ...


def test_an_image_that_is_saved_while_old_ones_are_purged_is_checked_too() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        purge = made.storage.purge

        async def slow(retention: Retention) -> TxId:
            first_txid = await purge(retention)
            await asyncio.sleep(5)
            return first_txid

        made.storage.purge, made.storage._check = slow, passes
        await made.lifecycle.images.save_namespace()
        await asyncio.sleep(1)
        assert made.storage.unchecked == []
        newest = await made.lifecycle.images.save_namespace()
        assert made.storage.unchecked == [newest]
        await asyncio.sleep(20)
        assert [found.txid for found in made.storage.images()] == [newest]

    on_virtual_time(story, ha=False, **{"dfs.namenode.num.checkpoints.retained": "1"})


def test_a_file_that_can_not_be_purged_does_not_end_the_namenode(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()

        async def refuse(retention: Retention) -> TxId:
            raise OSError(errno.EACCES, "Permission denied")

        made.storage.purge, made.storage._check = refuse, passes
        await made.lifecycle.images.save_namespace()
        running = asyncio.ensure_future(made.lifecycle.run())
        await asyncio.sleep(5)
        assert not running.done()
        running.cancel()

    on_virtual_time(story, ha=False)
    assert "stay until the next image is saved: [Errno 13] Permission denied" in caplog.text


def test_images_that_can_not_be_checked_are_kept_with_the_last_one_that_loads(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """As in a container without the memory for a second namespace."""
    storage = storage_in(tmp_path)
    load = storage._check
    assert load is not None

    async def killed(path: str, txid: TxId, namespace_id: int | None) -> None:
        raise SnapshotLost("its process was killed")

    async def add(txid: int, *, check_later: bool = False) -> list[int]:
        await storage.save_image(
            TxId(txid),
            lambda: iter([image(txid)]),
            ForkingSnapshotWriter(),
            before_publishing=at_once,
            check_later=check_later,
        )
        await storage.drop_unloadable()
        await storage.purge(Retention(images=1, extra_edits_txns=0, extra_segments_max=0))
        return [found.txid for found in storage.images()]

    async def story() -> None:
        await storage.format(INFO, "")
        assert await add(3) == [3]
        storage._check = killed
        assert await add(5) == [5, 3]
        assert await add(7, check_later=True) == [7, 3]
        assert caplog.text.count("is kept unchecked") == 1
        storage._check = load
        assert await add(9) == [9]

    asyncio.run(story())
