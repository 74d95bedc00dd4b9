"""A JournalNode that starts on damaged files (R3 to R5)."""

from __future__ import annotations

from unittest.mock import patch

import pytest

from hdfsd.base.errors import CorruptData, QuorumLost
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.editlog.files import finalized_name, inprogress_name
from hdfsd.journal.editlog.segment import header
from hdfsd.journal.node import inventory, layout
from hdfsd.journal.node.effects import (
    EndLearning,
    Format,
    KeepVerified,
    PersistAccepted,
    PurgeBelow,
)
from hdfsd.journal.node.state import Accepted, Segment
from simulator.journals import CURRENT_DIR, INFO
from tests.support.edit_frames import frame, frames
from tests.support.fakes.simulated_quorum import Quorum, simulated, takes

OPEN_FILE = f"{CURRENT_DIR}/{inprogress_name(1)}"


@pytest.mark.parametrize("name", [layout.INVENTORY, layout.COMMITTED_TXID])
@pytest.mark.parametrize("damage", ["shortened", "unreadable"])
@simulated
async def test_a_damaged_hint_does_not_cost_the_vote(
    quorum: Quorum, name: str, damage: str
) -> None:
    await quorum.writer(3, 5)
    quorum.kill("13")
    if damage == "shortened":
        quorum.platter("1").shorten(f"{CURRENT_DIR}/{name}", 3)
    else:
        quorum.platter("1").file(f"{CURRENT_DIR}/{name}").bad_sectors.add(0)
    await quorum.start("1")
    assert await quorum.journal().recover() == 5


@pytest.mark.parametrize(
    ("damage", "verified"), [("sector", 481), ("header", None), ("shortened", 2), ("lost", None)]
)
@simulated
async def test_a_damaged_copy_has_no_vote_until_it_is_replaced(
    quorum: Quorum, damage: str, verified: int | None
) -> None:
    await quorum.writer(600)
    quorum.kill("13")
    platter = quorum.platter("1")
    {
        "sector": lambda: platter.file(OPEN_FILE).bad_sectors.add(17),
        "header": lambda: platter.corrupt(OPEN_FILE, 3),
        "shortened": lambda: platter.shorten(OPEN_FILE, 8 + len(frames(1, 2))),
        "lost": lambda: platter.lose(OPEN_FILE),
    }[damage]()
    for _ in range(2):
        await quorum.start("1")
        assert [one.last_txid for one in quorum.hosted("1").acceptor.state.damaged] == [verified]
        for _ in range(2):
            with pytest.raises(QuorumLost, match="is damaged"):
                await quorum.journal().recover()
    await quorum.start("3")
    await quorum.writer()
    assert quorum.finalized("1") == frames(1, 600)


@pytest.mark.parametrize(("content", "size"), [(b"5\n", 5), (b"x\n", 0), (b"99999\n", 0)])
@simulated
async def test_an_impossible_size_counts_as_unknown(
    quorum: Quorum, content: bytes, size: int
) -> None:
    disk = next(iter(quorum.machines["1"].processes)).disk
    await disk.write_atomic(f"{CURRENT_DIR}/{layout.SIZE}", content)
    assert (await quorum.hosted("1").store.load()).size == size


@simulated
async def test_a_batch_always_leaves_padding_that_shows_the_end(quorum: Quorum) -> None:
    await quorum.writer(3)
    store, free = quorum.hosted("1").store, 1024 - 8 - len(frames(1, 3))
    assert [store.has_room(free + more) for more in (-1, 0, 1)] == [True, False, False]


@simulated
async def test_a_large_segment_is_verified_and_cut_in_a_few_bounded_reads(quorum: Quorum) -> None:
    await quorum.writer()
    disk, store = next(iter(quorum.machines["1"].processes)).disk, quorum.hosted("1").store
    whole = quorum.platter("1").durable(OPEN_FILE)[:8] + b"".join(
        frame(txid, bytes(500_000)) for txid in range(1, 6)
    )
    await disk.write_atomic(OPEN_FILE, whole + b"noise")
    with (
        patch.object(disk, "read", wraps=disk.read) as copy,
        patch.object(disk, "read_uncached", wraps=disk.read_uncached) as verify,
    ):
        await store.execute(KeepVerified(TxId(1)))
    assert quorum.platter("1").durable(OPEN_FILE) == whole
    assert (verify.call_count, copy.call_count) == (3, 3)


@simulated
async def test_a_scan_of_tiny_files_is_charged_for_its_seeks(quorum: Quorum) -> None:
    await quorum.writer(3, 5)
    with takes(6.55):
        await quorum.hosted("1").store.find_end(Segment(TxId(1), TxId(3), True), 10_000)


@simulated
async def test_a_purge_keeps_the_accepted_recoveries_of_the_remaining_segments(
    quorum: Quorum,
) -> None:
    store = quorum.hosted("1").store
    for first in map(TxId, (299, 300, 301)):
        await store.execute(PersistAccepted(Accepted(first, first, True, Epoch(1))))
    await store.execute(PurgeBelow(TxId(300), None))
    assert sorted((await store.load()).accepted) == [300, 301]


@simulated
async def test_an_accepted_recovery_under_another_name_is_damage(quorum: Quorum) -> None:
    disk = next(iter(quorum.machines["1"].processes)).disk
    for first in map(TxId, (299, 301)):
        content = layout.render_accepted(Accepted(first, first, True, Epoch(1)))
        await disk.write_atomic(f"{CURRENT_DIR}/{layout.PAXOS}/300", content)
        with pytest.raises(CorruptData, match="offset 0: Bad persisted data"):
            await quorum.hosted("1").store.load()


@simulated
async def test_a_start_installs_only_the_download_of_the_accepted_epoch(quorum: Quorum) -> None:
    disk, store = next(iter(quorum.machines["1"].processes)).disk, quorum.hosted("1").store
    await store.execute(PersistAccepted(Accepted(TxId(302), TxId(303), True, Epoch(300))))
    await disk.write_atomic(
        f"{CURRENT_DIR}/{finalized_name(300, 301)}", header() + frames(300, 301)
    )
    for epoch, last in [(299, 301), (301, 301), (300, 303)]:
        await disk.write_atomic(
            f"{CURRENT_DIR}/{layout.fetched_name(302, epoch)}", header() + frames(302, 303)
        )
        assert (await store.load()).highest_txid == last


@simulated
async def test_a_journal_opens_on_a_full_disk(quorum: Quorum) -> None:
    await quorum.writer(3)
    platter = quorum.platter("1")
    platter.capacity_bytes = 0
    for _ in range(2):
        assert (await quorum.hosted("1").store.load()).highest_txid == 3
        if platter.find(path := f"{CURRENT_DIR}/{layout.INVENTORY}"):
            platter.lose(path)


@simulated
async def test_a_journal_that_has_lost_its_version_file_is_not_empty(quorum: Quorum) -> None:
    await quorum.writer(3)
    quorum.platter("1").lose(f"{CURRENT_DIR}/{layout.VERSION}")
    lost, whole = [await quorum.hosted(digit).store.load() for digit in "12"]
    assert (lost.has_data, lost.has_edits, lost.has_current, whole.has_data) == (True,) * 4


@simulated
async def test_the_promise_of_a_format_and_the_end_of_learning_are_durable(quorum: Quorum) -> None:
    store, platter = quorum.hosted("1").store, quorum.platter("1")
    await store.execute(Format(INFO.storage, Epoch(7), TxId(9)))
    assert platter.durable(f"{CURRENT_DIR}/{layout.LAST_PROMISED_EPOCH}") == b"7\n"
    await store.execute(EndLearning())
    assert platter.durable(f"{CURRENT_DIR}/{layout.INVENTORY}") == inventory.render(
        inventory.Inventory(Epoch(7))
    )


@simulated
async def test_a_flipped_bit_in_an_epoch_is_healed(quorum: Quorum) -> None:
    await quorum.writer(3)
    for name in (layout.LAST_PROMISED_EPOCH, layout.LAST_WRITER_EPOCH):
        quorum.platter("1").corrupt(f"{CURRENT_DIR}/{name}", 0)
    state = await quorum.hosted("1").store.load()
    assert (state.promised, state.writer_epoch) == (1, 1)


@simulated
async def test_a_lost_directory_of_accepted_recoveries_is_restored(quorum: Quorum) -> None:
    await quorum.writer(3)
    store, accepted = quorum.hosted("1").store, Accepted(TxId(1), TxId(3), True, Epoch(1))
    await store.execute(PersistAccepted(accepted))
    await store.save_inventory()
    quorum.platter("1").lose(f"{CURRENT_DIR}/{layout.PAXOS}")
    assert (await store.load()).accepted == {1: accepted}
