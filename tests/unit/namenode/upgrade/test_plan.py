"""What happens in all name directories together after a crash, and which are rolled back."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import InconsistentStorage, IOFault
from hdfsd.base.ids import NamespaceInfo, StorageInfo
from hdfsd.base.storage.upgrade_states import Directories, Repair
from hdfsd.namenode.upgrade.plan import Follow, States, check_no_upgrade, repairs, to_roll_back


def found(valid_current: bool, *present: str) -> Directories:
    return Directories(valid_current, frozenset(present))


def info(ctime_ms: int, layout_version: int = -67) -> NamespaceInfo:
    return NamespaceInfo(StorageInfo(layout_version, 77, ctime_ms, "CID-x"), "BP-1")


OLD, NEW = info(1), info(2)
UNTOUCHED = found(True)
ASIDE = found(False, "previous.tmp")
VALID = found(True, "previous.tmp")
UPGRADED = found(True, "previous")
REMOVED = found(False, "previous", "removed.tmp")
RETURNED = found(True, "removed.tmp")


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        (UNTOUCHED, UNTOUCHED, (Repair.NONE, Repair.NONE)),
        (ASIDE, UNTOUCHED, (Repair.RECOVER_UPGRADE, Repair.NONE)),
        (ASIDE, ASIDE, (Repair.RECOVER_UPGRADE, Repair.RECOVER_UPGRADE)),
        (VALID, ASIDE, (Repair.COMPLETE_UPGRADE, Follow.UPGRADE)),
        (UPGRADED, ASIDE, (Repair.NONE, Follow.UPGRADE)),
        (UPGRADED, VALID, (Repair.NONE, Repair.COMPLETE_UPGRADE)),
        (REMOVED, UPGRADED, (Repair.RECOVER_ROLLBACK, Repair.NONE)),
        (REMOVED, REMOVED, (Repair.RECOVER_ROLLBACK, Repair.RECOVER_ROLLBACK)),
        (RETURNED, REMOVED, (Repair.COMPLETE_ROLLBACK, Follow.ROLLBACK)),
        (RETURNED, RETURNED, (Repair.COMPLETE_ROLLBACK, Repair.COMPLETE_ROLLBACK)),
        (UNTOUCHED, RETURNED, (Repair.NONE, Repair.COMPLETE_ROLLBACK)),
        (found(True, "finalized.tmp"), UPGRADED, (Repair.COMPLETE_FINALIZE, Repair.NONE)),
    ],
)
def test_the_furthest_directory_decides(
    first: Directories, second: Directories, expected: tuple[Repair | Follow, ...]
) -> None:
    assert tuple(repairs({"/a": first, "/b": second}).values()) == expected
    assert tuple(repairs({"/b": second, "/a": first}).values()) == expected[::-1]


def test_an_upgrade_begins_only_when_the_last_one_is_finalized() -> None:
    check_no_upgrade([])
    with pytest.raises(InconsistentStorage, match=r"/a .*Finalize or rollback first"):
        check_no_upgrade(["/a"])


def test_all_directories_with_the_same_old_state_are_rolled_back() -> None:
    local = {"/a": States(NEW, OLD), "/b": States(NEW, OLD)}
    assert to_roll_back(local, shared=False) == ("/a", "/b")
    # Hadoop's NameNode was interrupted after the first one.
    local = {"/a": States(OLD, None), "/b": States(NEW, OLD)}
    assert to_roll_back(local, shared=False) == ("/b",)


def test_only_the_shared_edits_may_be_left() -> None:
    assert to_roll_back({"/a": States(OLD, None)}, shared=True) == ()
    with pytest.raises(IOFault, match="None of the storage directories contain previous fs state"):
        to_roll_back({"/a": States(OLD, None)}, shared=False)


@pytest.mark.parametrize(
    ("local", "reason"),
    [
        ({"/a": States(NEW, info(1, -63))}, "Cannot rollback to storage version -63 using this"),
        ({"/a": States(NEW, OLD), "/b": States(NEW, None)}, "/b .*does not contain the previous"),
        ({"/a": States(NEW, OLD), "/b": States(NEW, info(0))}, "/b .*does not contain"),
    ],
)
def test_a_rollback_that_would_mix_states_is_refused(local: dict[str, States], reason: str) -> None:
    with pytest.raises((IOFault, InconsistentStorage), match=reason):
        to_roll_back(local, shared=False)
