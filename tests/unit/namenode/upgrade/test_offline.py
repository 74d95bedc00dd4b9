"""Upgrade, rollback and finalization of a NameNode, with a crash before every change on disk."""

from __future__ import annotations

import asyncio
import hashlib
import os
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import HdfsdError, StorageError
from hdfsd.base.ids import NamespaceInfo, StorageInfo, TxId
from hdfsd.io.clock import RealClock
from hdfsd.io.files.disk import RealDisk
from hdfsd.io.randomness import RealDice
from hdfsd.journal.editlog import codec, files, segment
from hdfsd.journal.editlog.ops import MkdirOp, PermissionStatus
from hdfsd.journal.shared_dir.writer import DirectoryJournal
from hdfsd.namenode.background.loader import replay_local
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.offline import StoppedNameNode, repair_directories
from hdfsd.namenode.upgrade.pending import PendingUpgrade
from hdfsd.namenode.upgrade.shared_edits import open_shared_upgrade
from tests.support.fakes.dying_disk import DyingDisk, PowerCut
from tests.support.fakes.small_namenode import DiskWriter, settings
from tests.support.whole_steps import load_image
from tests.unit.journal.shared_dir.test_writer import HereFiles

POOL = "BP-1-127.0.0.1-1"
SHARED = "dfs.namenode.shared.edits.dir"
CUTS_MAX = 200


@pytest.fixture(autouse=True)
def quick_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    """A process that dies loses nothing that it has written."""
    for name in ("fsync", "fdatasync"):
        monkeypatch.setattr(os, name, lambda descriptor: None)


class Site:
    """A stopped NameNode with two name directories and, with HA, a shared directory."""

    def __init__(self, root: Path, *, layout_version: int = -67, ha: bool = False) -> None:
        self.root = root
        self.info = NamespaceInfo(StorageInfo(layout_version, 77, 1234, "CID-x"), POOL)
        names = ",".join(str(root / name) for name in ("name1", "name2"))
        more = {SHARED: f"file://{root}/shared"} if ha else {}
        self.settings: NameNodeSettings = settings(
            ha=ha, **{"dfs.namenode.name.dir": names, **more}
        )

    def ports(self, disk: RealDisk) -> Any:
        return SimpleNamespace(
            disk=disk,
            clock=RealClock(),
            dice=RealDice(),
            shared_files=lambda timeout_ms: HereFiles(),
        )

    def storage(self, disk: RealDisk) -> NameStorage:
        names = self.settings.name_dirs
        return NameStorage(disk=disk, image_dirs=names, edits_dirs=names)

    def stopped(self, disk: RealDisk | None = None) -> StoppedNameNode:
        disk = disk or RealDisk()
        return StoppedNameNode(
            self.settings, self.ports(disk), "hdfs", self.storage(disk), DiskWriter(disk)
        )

    async def furnish(self) -> None:
        """An empty image of transaction 0, and the directories /d1 to /d3 in edits 1 to 3."""
        disk = RealDisk()
        storage = self.storage(disk)
        await storage.format(self.info, "a date")
        layout_version = self.info.storage.layout_version
        namespace = new_namespace(self.settings, "hdfs", 0)
        data = b"".join(save(namespace, ImageHeader(77, TxId(0), layout_version)))
        for directory in storage.all_dirs:
            current = Path(directory, "current")
            (current / files.image_name(0)).write_bytes(data)
            digest = hashlib.md5(data).hexdigest()
            (current / files.md5_name(files.image_name(0))).write_text(
                files.md5_line(digest, files.image_name(0))
            )
        await self.write(1, 3)

    async def write(self, first: int, last: int) -> None:
        frames = [mkdir(txid) for txid in range(first, last + 1)]
        layout_version = self.info.storage.layout_version
        if self.settings.journal is not None:
            journal = self.journal()
            if first == 1:
                await journal.format(self.info)
            await journal.recover()
            await journal.start_segment(TxId(first), layout_version)
            await journal.write(TxId(first), len(frames), b"".join(frames))
            await journal.finalize_segment(TxId(first), TxId(last))
            await journal.close()
            return
        for directory in self.settings.name_dirs:
            path = Path(directory, "current", files.finalized_name(first, last))
            path.write_bytes(segment.header(layout_version) + b"".join(frames))
            Path(directory, "current/seen_txid").write_text(f"{first}\n")

    def journal(self) -> DirectoryJournal:
        ports = self.ports(RealDisk())
        return DirectoryJournal(
            str(self.root / "shared"),
            self.info,
            files=HereFiles(),
            clock=ports.clock,
            dice=ports.dice,
            late_ms=0,
            settle_ms=0,
        )

    async def start(self, *, any_layout: bool = False) -> tuple[NameNodeState, NameStorage]:
        """What a start of the NameNode loads; its directories are repaired first."""
        disk = RealDisk()
        storage, chosen = self.storage(disk), self.settings
        await repair_directories(chosen, self.ports(disk), storage)
        info = storage.read_info(any_layout=any_layout)
        state = load_image(
            storage,
            info=info,
            make_namespace=lambda: new_namespace(chosen, "hdfs", 0),
            blocks=BlockManager(replace(chosen.blocks), RealDice(), info),
            retry_life_ms=1000,
        )
        if chosen.journal is None:
            local = LocalEdits(disk=disk, storage=storage, directories_min=1)
            await replay_local(state, local, seen_txid=storage.read_seen_txid(), now_ms=0)
        else:
            journal = self.journal()
            chunk = await journal.edits(TxId(state.applied_txid + 1))
            for op, txid in codec.iter_ops(chunk.data, chunk.layout_version):
                state.replay(op, txid, 0)
            await journal.close()
        return state, storage

    async def finalize(self, disk: RealDisk) -> None:
        state, _ = await self.start()
        pending = PendingUpgrade(
            state,
            self.storage(disk),
            disk,
            lambda: open_shared_upgrade(self.settings, self.info, self.ports(disk), "hdfs"),
        )
        state.ha_state = state.ha_state.ACTIVE
        await pending.finalize()

    def tree(self) -> list[str]:
        """The directories beside each other, with HA those of the shared one too."""
        roots = [*self.settings.name_dirs, *([self.root / "shared"] if self.settings.ha else [])]
        return [
            " ".join(sorted(path.name for path in Path(root).iterdir() if path.is_dir()))
            for root in roots
        ]


def mkdir(txid: int) -> bytes:
    op = MkdirOp(16385 + txid, f"/d{txid}", 5, 5, PermissionStatus("hdfs", "supergroup", 0o755))
    return codec.encode(op, txid)


def names(state: NameNodeState) -> set[str]:
    namespace = state.namespace
    return {f"/d{n}" for n in range(1, 20) if namespace.has(16385 + n)}  # type: ignore[arg-type]


FIRST = {"/d1", "/d2", "/d3"}
Act = Callable[[Site, RealDisk], Awaitable[None]]


async def upgrade(site: Site, disk: RealDisk) -> None:
    await site.stopped(disk).upgrade()


async def roll_back(site: Site, disk: RealDisk) -> None:
    await site.stopped(disk).roll_back()


async def finalize(site: Site, disk: RealDisk) -> None:
    await site.finalize(disk)


async def cut_everywhere(
    sites: Iterator[Site], prepare: Callable[[Site], Awaitable[None]], act: Act
) -> list[tuple[bool, set[str], list[str]]]:
    """Returns, by the number of changes before the crash, whether the upgraded state was loaded,
    its directories, and those on disk."""
    seen = []
    for cut, site in zip(range(CUTS_MAX), sites, strict=False):
        await prepare(site)
        finished = True
        try:
            await act(site, DyingDisk(cut))
        except PowerCut:
            finished = False
        state, _ = await site.start(any_layout=True)
        is_new = state.info.storage.ctime_ms > 1234
        seen.append((is_new, names(state), site.tree()))
        # The next start finds the same.
        again, _ = await site.start(any_layout=True)
        assert (again.info, names(again)) == (state.info, names(state))
        if finished:
            return seen
    raise AssertionError("it never came to an end")


def sites(root: Path, **about: Any) -> Iterator[Site]:
    for number in range(CUTS_MAX):
        yield Site(root / str(number), **about)


async def upgraded(site: Site) -> None:
    """With a transaction that a rollback removes."""
    await site.furnish()
    await site.stopped().upgrade()
    await site.write(4, 4)


@pytest.mark.slow
@pytest.mark.parametrize(("layout_version", "ha"), [(-63, False), (-67, True)])
def test_an_upgrade_that_is_cut_anywhere_is_undone_or_done(
    tmp_path: Path, layout_version: int, ha: bool
) -> None:
    made = sites(tmp_path, layout_version=layout_version, ha=ha)
    seen = asyncio.run(cut_everywhere(made, Site.furnish, upgrade))
    assert all(content == FIRST for _, content, _ in seen)
    states = [is_new for is_new, _, _ in seen]
    decided = states.index(True)
    assert decided > 10
    assert states == [False] * decided + [True] * (len(states) - decided)
    assert {tuple(tree[:2]) for _, _, tree in seen[:decided]} == {("current", "current")}
    assert {tuple(tree) for _, _, tree in seen[decided:]} == {
        ("current previous",) * (3 if ha else 2)
    }


@pytest.mark.parametrize("ha", [False, True])
def test_a_rollback_that_is_cut_anywhere_is_undone_or_done(tmp_path: Path, ha: bool) -> None:
    seen = asyncio.run(cut_everywhere(sites(tmp_path, ha=ha), upgraded, roll_back))
    states = [is_new for is_new, _, _ in seen]
    decided = states.index(False)
    assert states == [True] * decided + [False] * (len(states) - decided)
    assert all(content == FIRST | {"/d4"} for is_new, content, _ in seen if is_new)
    assert seen[-1][1:] == (FIRST, ["current"] * (3 if ha else 2))


@pytest.mark.parametrize("ha", [False, True])
def test_a_finalization_that_is_cut_anywhere_can_be_repeated(tmp_path: Path, ha: bool) -> None:
    seen = asyncio.run(cut_everywhere(sites(tmp_path, ha=ha), upgraded, finalize))
    assert all(is_new and content == FIRST | {"/d4"} for is_new, content, _ in seen)
    assert seen[-1][2] == ["current"] * (3 if ha else 2)


def test_after_a_crash_between_shared_and_own_directories_a_rollback_helps(tmp_path: Path) -> None:
    """The shared edits are upgraded, and the name directories are not."""

    async def story() -> None:
        for cut, site in zip(range(CUTS_MAX), sites(tmp_path, layout_version=-63, ha=True)):
            await site.furnish()
            try:
                await upgrade(site, DyingDisk(cut))
                break
            except PowerCut:
                pass
            try:
                await upgrade(site, RealDisk())
            except HdfsdError as error:
                if "`hdfsd namenode -rollback` here" in str(error):
                    stuck.append(cut)
                    await roll_back(site, RealDisk())
                    await upgrade(site, RealDisk())
            state, _ = await site.start()
            assert names(state) == FIRST

    stuck: list[int] = []
    asyncio.run(story())
    assert stuck


def test_a_failed_directory_undoes_the_upgrade(tmp_path: Path) -> None:
    class FullDisk(RealDisk):
        async def write_atomic(self, path: str, data: bytes) -> None:
            if "name2/current/fsimage" in path:
                raise OSError(28, "No space left on device", path)
            await super().write_atomic(path, data)

    async def story() -> None:
        site = Site(tmp_path)
        await site.furnish()
        with pytest.raises(StorageError, match=r"name directories are as before.*No space left"):
            await upgrade(site, FullDisk())
        assert site.tree() == ["current", "current"]
        assert names((await site.start())[0]) == FIRST

    asyncio.run(story())


def test_a_start_says_what_an_old_directory_needs(tmp_path: Path) -> None:
    async def story() -> None:
        site = Site(tmp_path, layout_version=-63)
        await site.furnish()
        with pytest.raises(StorageError, match=r"old layout version -63.*-upgrade"):
            await site.start()
        await upgrade(site, RealDisk())
        state, storage = await site.start()
        assert state.info.storage.layout_version == -67
        assert storage.newest_image_txid() == 3
        with pytest.raises(HdfsdError, match="Finalize or rollback first"):
            await upgrade(site, RealDisk())
        # Only a NameNode of that version can use the files, so it does the rollback.
        with pytest.raises(HdfsdError, match=r"storage version -63.*previous version of HDFS"):
            await roll_back(site, RealDisk())

    asyncio.run(story())


@pytest.mark.parametrize(
    ("layout_version", "reason"),
    [(-68, "Reported: -68. Expecting = -67"), (-60, "not supported from this older version -60")],
)
def test_files_of_other_releases_are_refused(
    tmp_path: Path, layout_version: int, reason: str
) -> None:
    async def story() -> None:
        site = Site(tmp_path)
        await site.furnish()
        storage = replace(site.info.storage, layout_version=layout_version)
        await site.storage(RealDisk()).format(replace(site.info, storage=storage), "a date")
        with pytest.raises(StorageError, match=reason):
            await site.start()
        with pytest.raises(StorageError, match=reason):
            await upgrade(site, RealDisk())

    asyncio.run(story())
