import errno
from dataclasses import replace
from itertools import product

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import codec, segment
from hdfsd.journal.editlog.ops import DeleteOp
from hdfsd.namenode.edits.unclosed_copies import Copy, examine, require_witness

FRAMES = [codec.encode(DeleteOp("/" + "x" * 60, 1, b"", -2), txid) for txid in range(1, 31)]
SYNCED, WRITTEN = (
    (segment.header() + b"".join(FRAMES[:count])).ljust(3072, b"\xff") for count in (7, 30)
)


def copy_of(data: bytes, *, was_begun: bool = True) -> Copy:
    return examine(lambda at, limit: data[at : at + limit], "f", TxId(1), was_begun=was_begun)


def test_any_subset_of_unsynced_sectors_is_a_witness() -> None:
    for states in product((SYNCED, WRITTEN), repeat=6):
        copy = copy_of(b"".join(state[n * 512 :][:512] for n, state in enumerate(states)))
        assert not copy.is_damaged
        assert (copy.last_txid or 0) >= 7


def test_a_flipped_bit_in_any_op_and_a_sector_of_zeros_are_damage() -> None:
    for at in range(segment.HEADER_BYTES, len(WRITTEN.rstrip(b"\xff"))):
        flipped = bytes([WRITTEN[at] ^ 1 << at % 8])
        assert copy_of(WRITTEN[:at] + flipped + WRITTEN[at + 1 :]).is_damaged, at
    for at in range(0, 3072, 512):
        assert copy_of(WRITTEN[:at] + bytes(512) + WRITTEN[at + 512 :]).is_damaged, at


@pytest.mark.parametrize("was_begun", [False, True])
def test_a_file_of_zeros_is_empty_only_before_its_first_sync(was_begun: bool) -> None:
    assert copy_of(bytes(4096), was_begun=was_begun).is_damaged is was_begun


def test_a_copy_that_fell_behind_does_not_replace_one_with_early_damage() -> None:
    damaged = copy_of(WRITTEN[:200] + b"?" + WRITTEN[201:])
    unreadable = Copy("f", None, damaged.flaw, is_damaged=True, outlived=1)
    for copy in (damaged, unreadable):
        require_witness([copy, replace(copy_of(WRITTEN), outlived=1)], 0)
        with pytest.raises(CorruptData, match="-recover"):
            require_witness([copy, copy_of(SYNCED)], 0)


def test_a_damaged_copy_needs_another_that_reaches_as_far() -> None:
    def fail(offset: int, limit: int) -> bytes:
        raise OSError(errno.EIO, "Input/output error")

    unreadable = examine(fail, "f", TxId(1), was_begun=True)
    damaged = copy_of(WRITTEN[:2048] + bytes(1024))
    require_witness([unreadable, damaged, copy_of(WRITTEN)], 0)
    require_witness([damaged], 30)
    for copies in ([unreadable], [damaged, damaged], [damaged, copy_of(SYNCED)]):
        with pytest.raises(CorruptData, match="-recover"):
            require_witness(copies, 0)
