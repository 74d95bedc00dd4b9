"""What a crash during an upgrade, a rollback or a finalization leaves, and its repair."""

from __future__ import annotations

import itertools

import pytest

from hdfsd.base.errors import InconsistentStorage
from hdfsd.base.storage import upgrade_states as upgrade
from hdfsd.base.storage.upgrade_states import Directories, Repair, repair_of

ALL = (upgrade.PREVIOUS, *upgrade.TEMPORARY)

WAYS: list[tuple[set[str], bool, Repair | str]] = [
    (set(), True, Repair.NONE),
    (set(), False, Repair.NONE),
    ({"previous"}, True, Repair.NONE),
    ({"previous"}, False, "version file in current directory is missing."),
    ({"previous.tmp"}, True, Repair.COMPLETE_UPGRADE),
    ({"previous.tmp"}, False, Repair.RECOVER_UPGRADE),
    ({"previous.tmp", "previous"}, True, "previous and previous.tmp cannot exist together."),
    ({"removed.tmp"}, True, Repair.COMPLETE_ROLLBACK),
    ({"removed.tmp", "previous"}, False, Repair.RECOVER_ROLLBACK),
    ({"removed.tmp", "previous"}, True, "one and only one directory current or previous"),
    ({"removed.tmp"}, False, "one and only one directory current or previous"),
    ({"finalized.tmp"}, True, Repair.COMPLETE_FINALIZE),
    ({"finalized.tmp"}, False, Repair.COMPLETE_FINALIZE),
    ({"finalized.tmp", "previous"}, True, "previous and finalized.tmp cannot exist together."),
    ({"removed.tmp", "finalized.tmp"}, True, "too many temporary directories."),
]


@pytest.mark.parametrize(("present", "valid_current", "expected"), WAYS)
def test_what_a_crash_leaves(
    present: set[str], valid_current: bool, expected: Repair | str
) -> None:
    found = Directories(valid_current, frozenset(present))
    if isinstance(expected, Repair):
        assert repair_of("/jn/ns", found) is expected
    else:
        with pytest.raises(InconsistentStorage, match=expected):
            repair_of("/jn/ns", found)


def test_every_combination_of_directories_has_an_answer() -> None:
    answers = []
    for count in range(len(ALL) + 1):
        for present in itertools.combinations(ALL, count):
            for valid_current in (True, False):
                try:
                    repair_of("/jn/ns", Directories(valid_current, frozenset(present)))
                    answers.append("ok")
                except InconsistentStorage:
                    answers.append("no")
    assert (answers.count("ok"), answers.count("no")) == (9, 23)
