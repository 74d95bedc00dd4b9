"""Recoveries on real JournalNodes whose files are torn, damaged or missing (R3 to R5)."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable
from pathlib import Path

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.io.files.disk import RealDisk
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.segment import header
from hdfsd.journal.rules.journal_content import EditsGone
from hdfsd.tools.journals import command as command
from tests.support.edit_frames import frames
from tests.support.real.files import damage_in_place
from tests.support.real.journal_rig import Rig, play, read_all, settled, write
from tests.support.waiting import until

pytestmark = pytest.mark.system

OPEN = files.inprogress_name(1)
PAGE = 4096


def flip(path: Path, offset: int, bit: int = 1) -> None:
    damage_in_place(path, offset, bytes([path.read_bytes()[offset] ^ bit]))


def offset_of(txid: int) -> int:
    return len(header() + frames(1, txid - 1))


async def write_past_a_laggard(rig: Rig) -> None:
    """Leaves 43 acknowledged transactions on nodes 0 and 1, and three on the stopped node 2."""
    writer = await rig.writer()
    await write(writer, 1, 3)
    await settled(writer)
    await rig.stop(2)
    await write(writer, 4, 43)
    await writer.close()


async def run(*words: object) -> int:
    return await asyncio.to_thread(command.main, list(map(str, words)))


def test_a_batch_that_is_torn_differently_on_each_node(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        writer = await rig.writer()
        await write(writer, 1, 3)
        await settled(writer)
        await writer.close()
        await rig.stop(0, 1, 2)
        whole = header() + frames(1, 2000)
        for node, pages in enumerate([(0, 1, 2, 5), (0, 1, 3), (2, 4)]):
            for page in pages:
                damage_in_place(rig.current(node) / OPEN, page * PAGE, whole[page * PAGE :][:PAGE])
        assert await run("recover", "--dry-run", *map(rig.current, range(3))) == 0
        await rig.start()
        last = await rig.journal().recover()
        assert offset_of(last + 1) // PAGE in (1, 2)
        for node in range(3):
            finalized = rig.current(node) / files.finalized_name(1, last)
            await until(finalized.exists)
            assert finalized.read_bytes() == header() + frames(1, last)

    play(tmp_path, story)


DAMAGE: dict[str, Callable[[Path], None]] = {
    "zeros": lambda path: damage_in_place(path, 0, bytes(PAGE)),
    "checksum": lambda path: flip(path, offset_of(22) - 1),
    "length": lambda path: flip(path, offset_of(22) + 2),
    "last op": lambda path: flip(path, offset_of(43) + 2),
    "shortened within an op": lambda path: os.truncate(path, offset_of(22) + 20),
    "shortened after an op": lambda path: os.truncate(path, offset_of(22)),
    "emptied": lambda path: os.truncate(path, 0),
}


@pytest.mark.parametrize("kind", DAMAGE)
def test_a_damaged_node_is_no_witness_until_it_has_a_good_copy(tmp_path: Path, kind: str) -> None:
    async def story(rig: Rig) -> None:
        await write_past_a_laggard(rig)
        await rig.stop(0, 1)
        DAMAGE[kind](rig.current(1) / OPEN)
        damaged = (rig.current(1) / OPEN).read_bytes()
        await rig.start(1, 2)
        for _ in range(2):
            with pytest.raises(QuorumLost, match="copy of segment 1 is damaged"):
                await rig.journal().recover()
            await rig.stop(1)
            await rig.start(1)
        assert await run("recover", "--dry-run", "--journal", "ns1", *rig.addresses) == 1
        await rig.start(0)
        assert await rig.journal().recover() == 43
        await until((rig.current(1) / files.finalized_name(1, 43)).exists)
        assert (rig.current(1) / f"{OPEN}.corrupt").read_bytes() == damaged
        await rig.stop(0)
        assert await rig.journal().recover() == 43
        assert await read_all(rig.journal()) == frames(1, 43)

    play(tmp_path, story)


@pytest.mark.parametrize("is_finalized", [False, True])
def test_a_node_that_has_lost_a_segment_is_no_witness(tmp_path: Path, is_finalized: bool) -> None:
    async def story(rig: Rig) -> None:
        await write_past_a_laggard(rig)
        if is_finalized:
            await (await rig.writer()).close()  # An empty segment follows.
        await rig.stop(0, 1)
        (rig.current(1) / (files.finalized_name(1, 43) if is_finalized else OPEN)).unlink()
        (rig.current(1) / "committed-txid").unlink()
        assert await run("verify", rig.current(1)) == 1
        for _ in range(2):
            await rig.start(1, 2)
            with pytest.raises(QuorumLost, match="the file of segment 1 is missing"):
                await rig.journal().recover()
            await rig.stop(1, 2)
        await rig.start()
        assert await rig.journal().recover() == 43
        await until((rig.current(1) / files.finalized_name(1, 43)).exists)

    play(tmp_path, story)


def test_a_lost_writer_epoch_does_not_let_a_short_copy_win(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await write_past_a_laggard(rig)
        await rig.stop(0, 1)
        for name in ("last-writer-epoch", "committed-txid"):
            (rig.current(1) / name).unlink()
        await rig.start(1, 2)
        assert await rig.journal().recover() == 43

    play(tmp_path, story)


def test_salvage_gives_up_a_missing_segment(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await write_past_a_laggard(rig)
        await rig.stop(0, 1)
        (rig.current(1) / OPEN).unlink()
        assert await run("salvage", "--accept-loss", rig.current(1).parent) == 0
        await rig.start(1, 2)
        assert await rig.journal().recover() == 3

    play(tmp_path, story)


def test_salvage_names_the_loss_and_keeps_the_verified_edits(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    async def story(rig: Rig) -> None:
        await write_past_a_laggard(rig)
        await rig.stop(0, 1)
        DAMAGE["length"](rig.current(1) / OPEN)
        (rig.current(1) / "committed-txid").write_bytes((43).to_bytes(8))
        damaged = (rig.current(1) / OPEN).read_bytes()
        assert await run("salvage") == await run("salvage", *map(rig.current, (1, 2))) == 2
        assert await run("salvage", rig.current(1).parent) == 1
        assert "txids 22 to 43 were acknowledged" in capsys.readouterr().out
        assert (rig.current(1) / OPEN).read_bytes() == damaged
        for node in (1, 2):
            assert await run("salvage", "--accept-loss", rig.current(node).parent) == 0
        assert (rig.current(1) / f"{OPEN}.corrupt").read_bytes() == damaged
        await rig.start(1, 2)
        assert await rig.journal().recover() == 21

    play(tmp_path, story)


def test_the_longest_copy_is_damaged_while_its_node_runs(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await write_past_a_laggard(rig)
        await rig.stop(0)
        damage_in_place(rig.current(0) / OPEN, offset_of(44), frames(44, 50))
        await rig.start(0, 2)
        DAMAGE["checksum"](rig.current(0) / OPEN)
        assert await rig.journal().recover() == 43
        assert await read_all(rig.journal()) == frames(1, 43)

    play(tmp_path, story)


@pytest.mark.parametrize("stored", [(43 + (1 << 32)).to_bytes(8), (47).to_bytes(8), b"123"])
def test_a_wrong_committed_txid_is_outvoted_and_replaced(tmp_path: Path, stored: bytes) -> None:
    async def story(rig: Rig) -> None:
        await write_past_a_laggard(rig)
        await rig.stop(0)
        (rig.current(0) / "committed-txid").write_bytes(stored)
        await rig.start(0, 2)
        writer = await rig.writer()
        await rig.stop(2)
        await write(writer, 44, 45)

    play(tmp_path, story)


@pytest.mark.parametrize("name", ["last-writer-epoch", "last-promised-epoch"])
def test_a_flipped_epoch_does_not_let_a_short_copy_win(tmp_path: Path, name: str) -> None:
    async def story(rig: Rig) -> None:
        await write_past_a_laggard(rig)
        await rig.stop(0)
        path = rig.current(2) / name
        if not RealDisk().read_spare(str(path)):
            pytest.skip("the file system has no extended attributes")
        flip(path, 0, 2)
        await rig.start(2)
        assert path.read_bytes() == b"1\n"
        assert await rig.journal().recover() == 43

    play(tmp_path, story)


def test_a_hole_in_the_journal_names_the_absent_node(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await write_past_a_laggard(rig)
        writer = await rig.writer()
        await write(writer, 44, 45)
        await writer.finalize_segment(TxId(44), TxId(45))
        await rig.stop(0, 1)
        (rig.current(1) / files.finalized_name(1, 43)).unlink()
        await rig.start(1, 2)
        with pytest.raises(EditsGone) as gone:
            await rig.journal().edits(TxId(10))
        assert gone.value.absent == (str(rig.addresses[0]),)

    play(tmp_path, story)
