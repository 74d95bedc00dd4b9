"""The metadata of ledgers."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.journal.bookkeeper import ledgers
from hdfsd.journal.bookkeeper.ledgers import HEADER, Ledger
from hdfsd.journal.bookkeeper.quorums import Quorums

NEW = ledgers.new_ledger(Quorums(3, 2, 2), ["a:1", "b:1", "c:1"], "secret", 1_700_000_000_000)


def test_ensembles() -> None:
    changed = ledgers.with_ensemble(NEW, 5, ["a:1", "d:1", "c:1"])
    again = ledgers.with_ensemble(changed, 5, ["a:1", "e:1", "c:1"])
    ledger = Ledger(1, again, 2)
    assert ledger.ensemble == ("a:1", "e:1", "c:1")
    assert ledger.ensemble_first == 5
    assert ledger.ensemble_of(4) == ("a:1", "b:1", "c:1")
    assert ledger.ensemble_of(5) == ledger.ensemble_of(9) == ledger.ensemble
    assert len(NEW.segment) == 1, "the original stays as it was"


def test_states() -> None:
    assert Ledger(1, NEW, 0).is_open
    recovering = Ledger(1, ledgers.in_recovery(NEW), 1)
    assert not recovering.is_open
    assert not recovering.is_closed
    ended = ledgers.closed(recovering.metadata, 9, 1234)
    assert Ledger(1, ended, 2).is_closed
    assert (ended.lastEntryId, ended.length) == (9, 1234)
    assert Ledger(1, NEW, 0).quorums == Quorums(3, 2, 2)


def test_metadata_comes_back() -> None:
    data = ledgers.encode(NEW)
    assert data.startswith(b"BookieMetadataFormatVersion\t3\n")
    assert ledgers.decode(data, "/l") == NEW


@pytest.mark.parametrize(
    ("data", "cause"),
    [
        (b"BookieMetadataFormatVersion\t2\nquorumSize: 2", "not b'2'"),
        (b"", "version 3 is expected"),
        (HEADER + b"\x05ab", "not the metadata"),
        (HEADER + b"\x02\xff\xff", "not the metadata"),
        (HEADER + b"\x00", "incomplete"),
    ],
)
def test_other_data(data: bytes, cause: str) -> None:
    with pytest.raises(CorruptData, match=cause):
        ledgers.decode(data, "/l")


def test_paths() -> None:
    assert ledgers.path_of("/ledgers", 0) == "/ledgers/00/0000/L0000"
    assert ledgers.path_of("/ledgers", 1234567890) == "/ledgers/12/3456/L7890"
    assert ledgers.path_of("/ledgers", 2**31 - 1) == "/ledgers/000/0000/0021/4748/L3647"
    assert ledgers.path_of("/l", 1234567890123456789) == "/l/123/4567/8901/2345/L6789"
