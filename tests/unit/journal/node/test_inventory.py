"""The inventory claims only what is durable, and shows missing and shortened segments (R4)."""

from __future__ import annotations

import zlib

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.editlog.files import TXID_MAX
from hdfsd.journal.editlog.segment_end import SECTOR_BYTES
from hdfsd.journal.node import effects
from hdfsd.journal.node.inventory import (
    FileEnd,
    Inventory,
    Listed,
    is_shortened,
    losses,
    parse,
    render,
)
from hdfsd.journal.node.state import Accepted, JournalState, Segment

ONE, NINE = TxId(1), TxId(9)
OPEN = Inventory(segments=(Listed(ONE),))


def lost(listed: Inventory, *found: Segment, end: FileEnd, accepted: int = 0) -> list[TxId]:
    segments = {one.first_txid: one for one in found}
    ends, recoveries = dict.fromkeys(segments, end), {ONE: TxId(accepted)} if accepted else {}
    return [one.first_txid for one in losses(listed, segments, ends, recoveries)]


def test_the_largest_inventory_fills_one_sector_and_notices_any_flipped_bit() -> None:
    txid, epoch = TxId(TXID_MAX), Epoch(TXID_MAX)
    segments = (Listed(txid, txid), Listed(txid, txid))
    largest = Inventory(epoch, epoch, txid, False, segments, Accepted(txid, txid, False, epoch))
    data = render(largest)
    assert (len(data), parse(data, "f")) == (SECTOR_BYTES, largest)
    for at in range(len(data.rstrip())):
        with pytest.raises(CorruptData):
            parse(data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :], "f")


def test_a_claim_is_added_after_its_effect_and_withdrawn_before_its_end() -> None:
    start, segment = effects.OpenSegment(ONE, -67), Segment(ONE, None, False)
    assert Inventory().before(start, 0) == OPEN.before(start, 0) == Inventory()
    assert Inventory().after(start) == OPEN
    assert OPEN.before(effects.CloseSegment(ONE, trim=False), 70) == OPEN
    assert OPEN.before(effects.CloseSegment(ONE, trim=True), 70).segments == (Listed(ONE, 70),)
    assert OPEN.before(effects.SetAside(segment, ".trash"), 0) == Inventory()
    assert OPEN.before(effects.SetAside(segment, ".stale"), 0) == OPEN


def test_an_open_segment_needs_padding_and_a_closed_one_its_length() -> None:
    found, closed = Segment(ONE, TxId(3), False), Inventory(segments=(Listed(ONE, 70),))
    assert lost(OPEN, found, end=FileEnd(70, lacks_padding=True)) == [1]
    assert lost(OPEN, found, end=FileEnd(71, lacks_padding=False)) == []
    assert lost(closed, found, end=FileEnd(70, lacks_padding=True)) == []
    assert lost(closed, found, end=FileEnd(69, lacks_padding=True)) == [1]


def test_a_fetched_copy_must_reach_its_accepted_recovery() -> None:
    found, end = Segment(ONE, TxId(3), False), FileEnd(70, lacks_padding=True)
    assert lost(OPEN, found, end=end, accepted=3) == []
    assert lost(OPEN, found, end=end, accepted=4) == [1]


def test_a_missing_segment_matters_until_a_later_one_has_transactions() -> None:
    end = FileEnd(100, lacks_padding=False)
    assert lost(OPEN, end=end) == lost(OPEN, Segment(NINE, None, False), end=end) == [1]
    assert lost(OPEN, Segment(NINE, NINE, False), end=end) == []


@pytest.mark.parametrize("body", [b"7", b"[]", b"x"])
def test_a_valid_checksum_does_not_make_an_inventory(body: bytes) -> None:
    with pytest.raises(CorruptData, match="f at offset 0: not an inventory"):
        parse(b"%08x %s" % (zlib.crc32(body), body), "f")


def test_only_the_listed_recovery_is_withdrawn() -> None:
    listed = Inventory(accepted=Accepted(TxId(300), TxId(305), True, Epoch(2)))
    for first in range(299, 302):
        assert listed.before(effects.DropAccepted(TxId(first)), 0) == (
            Inventory() if first == 300 else listed
        )


def test_only_a_later_promise_outdates_the_inventory() -> None:
    found = map(Inventory(Epoch(300)).is_outdated, [b"299\n", b"300\n", b"301\n", b"x"])
    assert list(found) == [False, False, True, False]


def test_the_newest_two_segments_and_the_newest_recovery_are_listed() -> None:
    listed, state = Inventory(), JournalState()
    for first in map(TxId, (1, 9, 3, 7, 5)):
        listed = listed.after(effects.InstallSynced(first, first))
        state.put(Segment(first, first, True, "bad" * (first == 7)))
        state.accepted[first] = Accepted(first, first, True, Epoch(1))
    assert listed.segments == (Listed(TxId(7), 0), Listed(NINE, 0))
    assert Inventory().renewed(state, {}) == Inventory(
        segments=listed.segments, accepted=state.accepted[NINE]
    )


def test_a_file_may_be_longer_than_its_claim() -> None:
    found, end = Segment(ONE, TxId(3), False), FileEnd(71, lacks_padding=True)
    assert lost(Inventory(segments=(Listed(ONE, 70),)), found, end=end) == []
    assert lost(OPEN, found, end=end, accepted=2) == []
    assert lost(OPEN, Segment(ONE, None, False), end=end, accepted=1) == [1]


def test_a_lost_segment_is_noticed_after_a_finalized_one() -> None:
    listed = Inventory(segments=(Listed(ONE, 0), Listed(NINE)))
    assert lost(listed, Segment(ONE, TxId(8), True), end=FileEnd(0, lacks_padding=False)) == [9]


def test_each_missing_segment_after_the_newest_transaction_is_lost() -> None:
    listed, end = (
        Inventory(segments=(Listed(TxId(5)), Listed(NINE))),
        FileEnd(0, lacks_padding=False),
    )
    assert lost(listed, end=end) == [5, 9]
    assert lost(listed, Segment(ONE, ONE, True), Segment(NINE, NINE, False), end=end) == []


def test_a_file_that_was_edited_is_not_shortened() -> None:
    assert [
        data for data in (b"", b"1", b"11\n", b"12\n", b"13\n") if is_shortened(data, b"12\n")
    ] == [b"", b"1"]
