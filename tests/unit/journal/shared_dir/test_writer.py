"""The shared journal in a directory: guarantees for a writer, a reader and a successor."""

from __future__ import annotations

import asyncio
import errno
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import CorruptData, IOFault, QuorumLost
from hdfsd.base.ids import NamespaceInfo, StorageInfo, TxId
from hdfsd.base.ports.shared_files import Read, Rename, SharedFiles, Step, Write
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.files.shared_steps import StepRunner
from hdfsd.journal.editlog import segment
from hdfsd.journal.shared_dir.segments import COMMITTED, WRITER
from hdfsd.journal.shared_dir.writer import DirectoryJournal
from hdfsd.tools.journals.inspect import Severity, verify
from hdfsd.tools.journals.journal_sources import read_directory
from tests.support.edit_frames import deletions

INFO = NamespaceInfo(StorageInfo(-67, 77, 1234, "CID-x"), "BP-1-127.0.0.1-1234")
OPEN_1 = "edits_inprogress_0000000000000000001"
OPEN_6 = "edits_inprogress_0000000000000000006"
CLOSED_1 = "edits_0000000000000000001-0000000000000000005"


class HereFiles:
    """ports.shared_files without another process."""

    def __init__(self) -> None:
        self._runner = StepRunner()

    async def run(self, *steps: Step) -> list[Any]:
        await asyncio.sleep(0)
        return self._runner.run(steps, self.before)

    def before(self) -> bool:
        """Called before each step."""
        return True

    async def close(self) -> None:
        self._runner.close()


class Rig:
    """A directory, and journals that use it like NameNodes on several hosts."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.current = root / "shared/current"
        self.world = RealPorts()
        self.opened: list[DirectoryJournal] = []

    def journal(
        self, info: NamespaceInfo = INFO, files: SharedFiles | None = None, late_ms: int = 0
    ) -> DirectoryJournal:
        made = DirectoryJournal(
            str(self.root / "shared"),
            info,
            files=files or HereFiles(),
            clock=self.world.clock,
            dice=self.world.dice,
            late_ms=late_ms,
            settle_ms=late_ms,
        )
        self.opened.append(made)
        return made

    async def writer(self) -> DirectoryJournal:
        """The writer of a new journal, with segment 1 open."""
        journal = self.journal()
        await journal.format(INFO)
        assert await journal.recover() == 0
        await journal.start_segment(TxId(1))
        return journal

    def names(self) -> list[str]:
        return sorted(path.name for path in self.current.iterdir() if "edits" in path.name)


Story = Callable[[Rig], Coroutine[Any, Any, None]]


def play(tmp_path: Path, story: Story) -> None:
    @asynccontextmanager
    async def rig() -> AsyncIterator[Rig]:
        made = Rig(tmp_path)
        try:
            yield made
        finally:
            for journal in made.opened:
                await journal.close()

    async def run() -> None:
        async with asyncio.timeout(60), rig() as made:
            await story(made)

    asyncio.run(run())


def test_the_files_are_those_that_hadoop_writes(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        assert journal.epoch == 1
        await journal.write(TxId(1), 2, deletions(1, 2))
        await journal.write(TxId(3), 3, deletions(3, 5))
        assert journal.committed_txid == 5
        data = (rig.current / OPEN_1).read_bytes()
        assert data == (segment.header() + deletions(1, 5)).ljust(1 << 20, b"\xff")
        await journal.finalize_segment(TxId(1), TxId(5))
        assert (rig.current / CLOSED_1).read_bytes() == segment.header() + deletions(1, 5)
        await journal.start_segment(TxId(6))
        assert (rig.current / "seen_txid").read_text() == "6\n"
        assert rig.names() == [CLOSED_1, OPEN_6]
        assert "storageType=NAME_NODE" in (rig.current / "VERSION").read_text()
        (row,) = journal.health()
        assert (row.acked_txid, row.in_sync, row.lag_txns) == (5, True, 0)

    play(tmp_path, story)


def test_batches_that_wait_share_a_sync_and_are_done_in_order(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        done: list[int] = []
        futures = [journal.write(TxId(t), 1, deletions(t, t)) for t in range(1, 50)]
        for txid, future in enumerate(futures, 1):
            future.add_done_callback(lambda _, txid=txid: done.append(txid))
        await asyncio.gather(*futures)
        assert done == list(range(1, 50))
        assert (await rig.journal().edits(TxId(1))).data == deletions(1, 49)

    play(tmp_path, story)


def test_a_reader_sees_the_open_segment_as_far_as_it_is_durable(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal, reader = await rig.writer(), rig.journal()
        assert (await reader.edits(TxId(1))).count == 0
        await journal.write(TxId(1), 5, deletions(1, 5))
        chunk = await reader.edits(TxId(1), 2)
        assert (chunk.first_txid, chunk.count, chunk.data) == (1, 2, deletions(1, 2))
        assert (await reader.edits(TxId(3))).data == deletions(3, 5)
        # Transactions behind the recorded synced end are not returned.
        with open(rig.current / OPEN_1, "r+b") as file:
            file.seek(8 + len(deletions(1, 5)))
            file.write(deletions(6, 6))
        assert (await reader.edits(TxId(6))).count == 0
        assert await reader.newest_txid() == 5
        assert await reader.manifest(TxId(1)) == []
        (info,) = await reader.manifest(TxId(1), in_progress_ok=True)
        assert (info.first_txid, info.last_txid, info.in_progress) == (1, 5, True)

    play(tmp_path, story)


def test_reading_across_segments(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal, reader = await rig.writer(), rig.journal()
        await journal.write(TxId(1), 5, deletions(1, 5))
        assert (await reader.edits(TxId(1), 3)).count == 3
        await journal.finalize_segment(TxId(1), TxId(5))
        await journal.start_segment(TxId(6))
        await journal.write(TxId(6), 4, deletions(6, 9))
        found, at = b"", 4
        while chunk := await reader.edits(TxId(at), 2):
            if chunk.count == 0:
                break
            assert chunk.first_txid == at
            found, at = found + chunk.data, at + chunk.count
        assert found == deletions(4, 9)
        infos = await reader.manifest(TxId(2), in_progress_ok=True)
        assert [(i.first_txid, i.last_txid) for i in infos] == [(1, 5), (6, 9)]
        await journal.purge(TxId(6))
        assert rig.names() == [OPEN_6]
        with pytest.raises(CorruptData, match="holds txids up to 9, but not 3"):
            await reader.edits(TxId(3))

    play(tmp_path, story)


def test_a_recovery_fences_the_previous_writer(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        old, new = await rig.writer(), rig.journal()
        await old.write(TxId(1), 3, deletions(1, 3))
        assert await new.recover() == 3
        assert new.epoch == 2
        assert rig.names() == ["edits_0000000000000000001-0000000000000000003"]
        with pytest.raises(QuorumLost, match="another writer, of epoch 2, has replaced epoch 1"):
            await old.write(TxId(4), 1, deletions(4, 4, "late"))
        for step in (
            old.confirm(),
            old.start_segment(TxId(4)),
            old.finalize_segment(TxId(1), TxId(4)),
            old.purge(TxId(3)),
        ):
            with pytest.raises(QuorumLost):
                await step
        with pytest.raises(QuorumLost):
            await old.write(TxId(5), 1, deletions(5, 5))
        assert not old.health()[0].in_sync
        await new.start_segment(TxId(4))
        await new.write(TxId(4), 1, deletions(4, 4))
        await new.confirm()
        assert (await rig.journal().edits(TxId(1))).data == deletions(1, 3)
        assert (await rig.journal().edits(TxId(4))).data == deletions(4, 4)
        # The replaced writer's last transactions are behind the end of the segment.
        (closed,) = verify([read_directory(str(rig.root / "shared"))]).findings
        assert closed.severity is Severity.NOTE
        assert "-0000000000000000003 holds txids up to 4, after its end 3" in closed.text

    play(tmp_path, story)


class Hanging(HereFiles):
    """The NameNode is stopped right after it has read an open segment, while others continue."""

    def __init__(self, meanwhile: Callable[[], Coroutine[Any, Any, None]]) -> None:
        super().__init__()
        self._meanwhile: Callable[[], Coroutine[Any, Any, None]] | None = meanwhile

    async def run(self, *steps: Step) -> list[Any]:
        results = await super().run(*steps)
        if isinstance(steps[0], Read) and steps[0].offset == 0 and self._meanwhile is not None:
            meanwhile, self._meanwhile = self._meanwhile, None
            await meanwhile()
        return results


def test_a_recovery_that_hangs_takes_nothing_from_the_next_one(tmp_path: Path) -> None:
    """It has read too little: more transactions of the first writer reached the disk later."""

    async def story(rig: Rig) -> None:
        first = await rig.writer()
        await first.write(TxId(1), 3, deletions(1, 3))

        async def next_one() -> None:
            with open(rig.current / OPEN_1, "r+b") as file:
                file.seek(len(segment.header() + deletions(1, 3)))
                file.write(deletions(4, 5))
            third = rig.journal()
            assert await third.recover() == 5
            await third.start_segment(TxId(6))
            await third.write(TxId(6), 1, deletions(6, 6))

        with pytest.raises(QuorumLost, match="another writer, of epoch 3, has replaced epoch 2"):
            await rig.journal(files=Hanging(next_one), late_ms=1000).recover()
        assert rig.names() == [CLOSED_1, OPEN_6]
        assert (await rig.journal().edits(TxId(1))).data == deletions(1, 5)
        assert (await rig.journal().edits(TxId(6))).data == deletions(6, 6)

    play(tmp_path, story)


def test_confirm_finds_out_by_itself(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        old, new = await rig.writer(), rig.journal()
        await old.confirm()
        await new.recover()
        with pytest.raises(QuorumLost, match="epoch 2"):
            await old.confirm()

    play(tmp_path, story)


def test_a_hadoop_namenode_that_closed_our_segment_fences_us_too(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))
        (rig.current / OPEN_1).rename(rig.current / CLOSED_1)
        with pytest.raises(QuorumLost, match="another process has renamed the open segment"):
            await journal.write(TxId(6), 1, deletions(6, 6))
        assert (await rig.journal().edits(TxId(5))).data == deletions(5, 5)

    play(tmp_path, story)


def test_segments_left_open_by_a_crash_are_recovered(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))
        with open(rig.current / OPEN_1, "r+b") as file:
            file.seek(8 + len(deletions(1, 5)))
            file.write(deletions(6, 6) + deletions(7, 7)[:-3])
        assert await rig.journal().recover() == 6
        (name,) = rig.names()
        assert name == "edits_0000000000000000001-0000000000000000006"
        assert (rig.current / name).read_bytes().startswith(segment.header() + deletions(1, 6))
        assert (await rig.journal().edits(TxId(1))).data == deletions(1, 6)

    play(tmp_path, story)


@pytest.mark.parametrize(
    ("content", "suffix"),
    [(segment.header(), "empty"), (b"\xff" * 99, "corrupt"), (b"", "corrupt")],
)
def test_an_open_segment_without_transactions_is_moved_aside(
    content: bytes, suffix: str, tmp_path: Path
) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))
        await journal.finalize_segment(TxId(1), TxId(5))
        (rig.current / OPEN_6).write_bytes(content)
        second = rig.journal()
        assert await second.recover() == 5
        assert rig.names() == [CLOSED_1, f"{OPEN_6}.{suffix}"]
        await second.start_segment(TxId(6))

    play(tmp_path, story)


class HangingRename(HereFiles):
    """Times out at a rename, and keeps that step so that the test can carry it out later."""

    hung: Rename

    async def run(self, *steps: Step) -> list[Any]:
        if isinstance(steps[0], Rename):
            self.hung = steps[0]
            raise OSError(errno.ETIMEDOUT, "Connection timed out")
        return await super().run(*steps)


@pytest.mark.parametrize("hung_count", [1, 2])
def test_renames_that_hung_lose_no_acknowledged_transaction(
    hung_count: int, tmp_path: Path
) -> None:
    async def story(rig: Rig) -> None:
        await rig.writer()
        hosts = [HangingRename() for _ in range(hung_count)]
        for host in hosts:
            with pytest.raises(QuorumLost, match="timed out"):
                await rig.journal(files=host).recover()
        journal = rig.journal()
        assert await journal.recover() == 0
        await journal.start_segment(TxId(1))
        await journal.write(TxId(1), 5, deletions(1, 5))
        # The first writer's unacknowledged batch, and other writers' new segments, arrive late too.
        (rig.current / f"{OPEN_1}.empty").write_bytes(segment.header() + deletions(1, 7))
        for host in hosts:
            await HereFiles().run(host.hung)
            (rig.current / OPEN_1).write_bytes(segment.header())
        assert await rig.journal().recover() == 5
        assert rig.names() == [CLOSED_1, f"{OPEN_1}.empty"]
        assert (await rig.journal().edits(TxId(1))).count == 5

    play(tmp_path, story)


def test_a_recovery_that_finds_less_than_was_acknowledged_changes_no_segment(
    tmp_path: Path,
) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))
        path = rig.current / OPEN_1
        data = bytearray(path.read_bytes())
        data[8 + len(deletions(1, 3)) + 20] ^= 1
        path.write_bytes(data)
        for _ in range(2):
            with pytest.raises(QuorumLost, match=r"txid 5 was acknowledged, but .* end at 3"):
                await rig.journal().recover()
        assert rig.names() == [OPEN_1]
        assert path.read_bytes() == data

    play(tmp_path, story)


def test_the_recorded_end_does_not_outlive_a_rollback_by_hadoop(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))
        (rig.current / OPEN_1).rename(rig.current / f"edits_{1:019d}-{5:019d}.trash")
        assert await rig.journal().recover() == 0

    play(tmp_path, story)


def test_a_directory_belongs_to_one_namespace(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = rig.journal()
        assert not await journal.has_data()
        with pytest.raises(QuorumLost, match="not formatted"):
            await journal.recover()
        journal = await rig.writer()
        assert await journal.has_data()
        with pytest.raises(IOFault, match="is not empty"):
            await rig.journal().format(INFO)
        stranger = NamespaceInfo(StorageInfo(-67, 78, 1, "CID-y"), "BP-2-127.0.0.1-1")
        with pytest.raises(QuorumLost, match=r"belongs to namespace .*77.* not to .*78"):
            await rig.journal(stranger).recover()
        with pytest.raises(QuorumLost, match="belongs to namespace"):
            await rig.journal(stranger).edits(TxId(1))
        await journal.write(TxId(1), 1, deletions(1, 1))
        await rig.journal().format(INFO, force=True)
        assert rig.names() == []
        with pytest.raises(QuorumLost, match="another writer, of epoch none"):
            await journal.write(TxId(2), 1, deletions(2, 2))

    play(tmp_path, story)


def test_a_finalized_segment_that_ends_too_early_is_reported(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))
        await journal.finalize_segment(TxId(1), TxId(5))
        (rig.current / CLOSED_1).write_bytes(segment.header() + deletions(1, 3))
        reader = rig.journal()
        assert (await reader.edits(TxId(1), 2)).count == 2
        assert (await reader.edits(TxId(3))).count == 1
        with pytest.raises(CorruptData, match="ends before txid 5"):
            await reader.edits(TxId(4))
        with pytest.raises(QuorumLost, match="this machine may see the rest later"):
            await rig.journal(late_ms=60_000).edits(TxId(4))

    play(tmp_path, story)


class FullFiles(HereFiles):
    """Raises ENOSPC while `full` is set."""

    full = False

    def before(self) -> bool:
        if self.full:
            raise OSError(errno.ENOSPC, "No space left on device")
        return True


def test_a_directory_that_fails_ends_the_writer(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await (await rig.writer()).close()
        disk = FullFiles()
        journal = rig.journal(files=disk)
        assert await journal.recover() == 0
        await journal.start_segment(TxId(1))
        disk.full = True
        with pytest.raises(QuorumLost, match="No space left"):
            await journal.write(TxId(1), 1, deletions(1, 1))
        disk.full = False
        with pytest.raises(QuorumLost, match="after a failure"):
            await journal.confirm()

    play(tmp_path, story)


class TakenOver(HereFiles):
    """Another host takes over while a batch is being synced."""

    claim: Path | None = None

    async def run(self, *steps: Step) -> list[Any]:
        if self.claim is None or not isinstance(steps[0], Write):
            return await super().run(*steps)
        await super().run(steps[0])
        self.claim.write_text("9 other\n")
        return [None, *await super().run(*steps[1:])]


def test_the_writer_is_checked_after_the_sync(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await (await rig.writer()).close()
        disk = TakenOver()
        journal = rig.journal(files=disk)
        await journal.recover()
        await journal.start_segment(TxId(1))
        await journal.write(TxId(1), 1, deletions(1, 1))
        disk.claim = rig.current / WRITER
        with pytest.raises(QuorumLost, match="another writer, of epoch 9, has replaced epoch 2"):
            await journal.write(TxId(2), 1, deletions(2, 2))
        assert (rig.current / COMMITTED).read_bytes()[:8] == (1).to_bytes(8, "big")

    play(tmp_path, story)


def test_a_directory_that_is_gone_is_said_to_readers(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await rig.writer()
        reader = rig.journal()
        rig.current.parent.rename(tmp_path / "unmounted")
        with pytest.raises(QuorumLost):
            await reader.edits(TxId(1))

    play(tmp_path, story)


def test_the_small_files(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))
        epoch, token = (rig.current / WRITER).read_text().split()
        assert (epoch, len(token)) == ("1", 32)
        assert (rig.current / COMMITTED).read_bytes() == bytes([*bytes(7), 5, *bytes(7), 1])

    play(tmp_path, story)


def test_a_rollback_sets_whole_segments_aside(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))
        await journal.finalize_segment(TxId(1), TxId(5))
        await journal.start_segment(TxId(6))
        await journal.write(TxId(6), 2, deletions(6, 7))
        rollback = rig.journal()
        assert await rollback.recover() == 7
        with pytest.raises(IOFault, match="straddles txid 4"):
            await rollback.discard_segments(TxId(4))
        await rollback.discard_segments(TxId(6))
        assert rig.names() == [CLOSED_1, "edits_0000000000000000006-0000000000000000007.trash"]
        successor = rig.journal()
        assert await successor.recover() == 5
        await successor.start_segment(TxId(6))
        await successor.write(TxId(6), 1, deletions(6, 6))
        assert await rig.journal().recover() == 6

    play(tmp_path, story)


def test_after_a_move_nobody_becomes_the_writer_until_it_is_formatted(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))
        mover = rig.journal()
        assert not await mover.is_moved()
        await mover.recover()
        await mover.mark_moved("qjournal://jn1:8485/ns1")
        assert not (rig.current / "VERSION").exists(), "Hadoop's NameNode would start"
        late = rig.journal()
        with pytest.raises(QuorumLost, match="its edits were moved to qjournal://jn1:8485/ns1:"):
            await late.recover()
        assert await late.is_moved()
        assert (await late.edits(TxId(1))).data == deletions(1, 5)
        late = rig.journal()
        await late.format(INFO, force=True)
        assert await late.recover() == 0

    play(tmp_path, story)


@pytest.mark.parametrize("turns", range(4))
def test_a_confirmation_during_a_roll_does_not_end_the_writer(tmp_path: Path, turns: int) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await journal.write(TxId(1), 5, deletions(1, 5))

        async def roll() -> None:
            await journal.finalize_segment(TxId(1), TxId(5))
            await journal.start_segment(TxId(6))

        rolling = asyncio.create_task(roll())
        for _ in range(turns):
            await asyncio.sleep(0)
        await asyncio.gather(rolling, journal.confirm())
        await journal.write(TxId(6), 1, deletions(6, 6))
        assert rig.names() == [CLOSED_1, OPEN_6]

    play(tmp_path, story)
