"""Where the edits are, and their way from one place to another."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from hdfsd.base.config.nameservices import LOCAL, LOCATION
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, CorruptData, QuorumLost, StorageError
from hdfsd.base.ids import TxId
from hdfsd.daemons.namenode import copied_edits
from hdfsd.daemons.namenode.edits_location import (
    check_location,
    have_same_name,
    is_same_journal,
    record_location,
    recorded_location,
)
from hdfsd.daemons.namenode.format import format_namenode
from hdfsd.daemons.namenode.name_directories import FormatOptions, name_storage
from hdfsd.daemons.namenode.shared_edits import initialize_shared_edits
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.files.disk import RealDisk
from hdfsd.journal.editlog import segment
from hdfsd.namenode.edits.shared_journal import open_journal
from tests.support.edit_frames import deletions
from tests.support.fakes.small_namenode import settings
from tests.support.real.files import damage_in_place, edit_in_place

SILENT = FormatOptions(interactive=False)
ONE = "qjournal://a:1;b:1;c:1/x"


@pytest.mark.parametrize(
    ("other", "same", "same_name"),
    [
        (ONE, True, True),
        ("qjournal://c:1;b:1;d:1/x", True, True),
        ("qjournal://d:1;e:1;f:1/x", False, True),
        ("qjournal://a:1;b:1;c:1/y", False, False),
        ("file:///nas", False, False),
        (LOCAL, False, False),
    ],
)
def test_journalnodes_may_be_replaced_or_move(other: str, same: bool, same_name: bool) -> None:
    assert have_same_name(ONE, other) is same_name
    assert is_same_journal(ONE, other) == same
    assert is_same_journal(other, ONE) == same


def test_directories_by_path() -> None:
    assert is_same_journal("file:///nas", "/nas/")
    assert not is_same_journal("file:///nas", "file:///san")


class Mover:
    """A NameNode whose configuration names another place for its edits each time."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.ports = RealPorts()

    def settings(self, place: str | None) -> NameNodeSettings:
        keys = {"dfs.namenode.name.dir": f"{self.root}/name"}
        if place is not None:
            keys["dfs.namenode.shared.edits.dir"] = f"file://{self.root}/{place}"
        return settings(ha=place is not None, **keys)

    async def write(self, place: str, first: int, last: int) -> None:
        """Adds a segment, as the other NameNode does."""
        chosen = self.settings(place)
        info = name_storage(chosen, self.ports).read_info()
        journal = open_journal(chosen, info, self.ports, "hadoop")
        try:
            assert await journal.recover() == first - 1
            await journal.start_segment(TxId(first))
            await journal.write(TxId(first), last - first + 1, deletions(first, last))
        finally:
            await journal.close()

    async def move(self, place: str | None, options: FormatOptions = SILENT) -> int:
        return await initialize_shared_edits(self.settings(place), options, self.ports, "hadoop")

    def names(self, place: str) -> list[str]:
        found = (self.root / place / "current").iterdir()
        return sorted(path.name for path in found if path.name.startswith("edits"))


def test_from_one_journal_to_another_and_back_to_the_own_directories(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(copied_edits, "COPIED_TXNS", 2)
    closed = ["edits_0000000000000000001-0000000000000000005"]
    closed.append("edits_0000000000000000006-0000000000000000007")

    async def story() -> None:
        mover = Mover(tmp_path)
        assert await format_namenode(mover.settings("a"), SILENT, mover.ports, "hadoop") == 0
        await mover.write("a", 1, 5)
        await mover.write("a", 6, 7)
        (tmp_path / "name/current" / closed[1]).write_bytes(segment.header() + deletions(6, 7))
        with pytest.raises(CorruptData, match="used with -from"):
            await mover.move("b")
        source = f"file://{tmp_path}/a"
        await record_location(mover.settings("a"), mover.ports.disk, source)
        with pytest.raises(ConfigError, match=r"in file:.*/a, but .* is file:.*/b: to move them"):
            check_location(mover.settings("b"), mover.ports.disk)
        assert await mover.move("b") == 0
        assert mover.names("b") == mover.names("a") == closed
        check_location(mover.settings("b"), mover.ports.disk)
        with pytest.raises(QuorumLost, match=r"its edits were moved to file:.*/b:"):
            await mover.write("a", 8, 8)
        await mover.write("b", 8, 8)

        with pytest.raises(ConfigError, match=r"edits\.dir is unset"):
            check_location(mover.settings(None), mover.ports.disk)
        assert await mover.move(None) == 0
        assert mover.names("name") == [*closed, "edits_0000000000000000008-0000000000000000008"]
        assert recorded_location(mover.settings(None), mover.ports.disk) == LOCAL
        with pytest.raises(QuorumLost, match="its edits were moved to the directories of the Name"):
            await mover.write("b", 9, 9)
        # As if the first attempt had been killed just before its end.
        await record_location(mover.settings(None), mover.ports.disk, f"file://{tmp_path}/b")
        assert await mover.move(None) == 0
        assert mover.names("name") == [*closed, "edits_0000000000000000008-0000000000000000008"]
        with pytest.raises(ConfigError, match="name it with -from"):
            await mover.move(None)
        with pytest.raises(ConfigError, match="in its own directories, but"):
            check_location(mover.settings("b"), mover.ports.disk)
        assert await mover.move("b") == 1, "its old content is not overwritten without a question"
        assert await mover.move("b", FormatOptions(force=True)) == 0

    asyncio.run(story())


def test_a_journal_is_not_moved_onto_itself_or_from_an_older_copy(tmp_path: Path) -> None:
    async def story() -> None:
        mover, force = Mover(tmp_path), FormatOptions(force=True)
        assert await format_namenode(mover.settings("a"), SILENT, mover.ports, "hadoop") == 0
        await mover.write("a", 1, 5)
        await record_location(mover.settings("a"), mover.ports.disk, f"file://{tmp_path}/a")
        (tmp_path / "alias").symlink_to(tmp_path / "a")
        assert await mover.move("alias", force) == 0
        await mover.write("alias", 6, 7)
        assert len(mover.names("a")) == 2

        await name_storage(mover.settings("a"), mover.ports).write_seen_txid(TxId(9))
        for place in ("b", None):
            with pytest.raises(StorageError, match=r"ends at transaction 7, .* seen transaction 9"):
                await mover.move(place, force)
        assert not (tmp_path / "b").exists()

    asyncio.run(story())


def test_an_edited_record_counts_and_a_damaged_one_does_not(tmp_path: Path) -> None:
    own, disk = settings(**{"dfs.namenode.name.dir": str(tmp_path)}), RealDisk()
    (path := tmp_path / "current" / LOCATION).parent.mkdir()
    asyncio.run(record_location(own, disk, ONE))
    if not disk.read_spare(str(path)):
        pytest.skip("the file system has no extended attributes")
    other = ONE.replace("a:1", "a:3")
    damage_in_place(path, 0, other.encode())
    assert recorded_location(own, disk) is None
    edit_in_place(path, f"{other}\n".encode())
    assert recorded_location(own, disk) == other
