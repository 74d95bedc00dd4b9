"""Core. The directories of a storage directory through upgrade, finalization and rollback.

Used for name directories, journals and block pools. States and texts follow Hadoop's
Storage.analyzeStorage, Storage.doRecover and NNUpgradeUtil. Each step is a series of renames. After
a crash between any two of them, the directories match an entry of the table below, and the step is
finished or undone at the next start. A temporary directory shows which step was interrupted:

  previous.tmp   an upgrade renamed `current`; it fills a new `current`, writes its VERSION, and
                 then renames this directory to `previous`
  removed.tmp    a rollback renamed `current`; `previous` takes its place
  finalized.tmp  a finalization renamed `previous`, and removes it

For journals, two rules are stricter than Hadoop's (J1): the epochs are in the new `current` before
its VERSION makes it valid, and a rollback keeps the newest promise.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from types import MappingProxyType

from hdfsd.base.errors import (
    IllegalState,
    InconsistentStorage,
    IOFault,
)
from hdfsd.base.ids import StorageInfo

CURRENT = "current"
SEEN_TXID = "seen_txid"
RESTORED = "hdfsd-restored"
"""The file in `current` that describes a restore, until the shared journal is known to match."""
WENT_BACK = "hdfsd-went-back"
"""The file beside `current` that exists from a way back in time until ids have been skipped."""
BEFORE_FORMAT = "before-format"
"""The former `current` of a JournalNode or SecondaryNameNode that was formatted."""
ARRIVING = "arriving"
"""The directory beside `current` with the content that will replace it. It exists until the
replacement is complete."""
PREVIOUS = "previous"
PREVIOUS_TMP = "previous.tmp"
REMOVED_TMP = "removed.tmp"
FINALIZED_TMP = "finalized.tmp"
TEMPORARY = (PREVIOUS_TMP, REMOVED_TMP, FINALIZED_TMP)


def has_content(root: str, list_names: Callable[[str], Collection[str]]) -> bool:
    """Returns whether a storage directory has files. Raises OSError if it can't be read."""
    for name in (CURRENT, PREVIOUS, *TEMPORARY):
        with suppress(FileNotFoundError):
            if list_names(f"{root}/{name}"):
                return True
    return False


class Repair(Enum):
    """The first action when a directory is opened (Storage.StorageState, with Hadoop's names)."""

    NONE = "needs no repair"
    COMPLETE_UPGRADE = "completes the upgrade: previous.tmp becomes previous"
    RECOVER_UPGRADE = "undoes the upgrade: previous.tmp becomes current again"
    COMPLETE_ROLLBACK = "completes the rollback: removed.tmp is removed"
    RECOVER_ROLLBACK = "undoes the rollback: removed.tmp becomes current again"
    COMPLETE_FINALIZE = "completes the finalization: finalized.tmp is removed"


@dataclass(frozen=True, slots=True)
class Directories:
    """The directories in the root of a storage directory."""

    valid_current: bool
    """Whether `current/VERSION` exists."""
    present: frozenset[str]
    """The names from PREVIOUS and TEMPORARY that exist."""


REPAIRS: Mapping[tuple[str, bool, bool], Repair] = MappingProxyType(
    {
        (FINALIZED_TMP, True, False): Repair.COMPLETE_FINALIZE,
        (FINALIZED_TMP, False, False): Repair.COMPLETE_FINALIZE,
        (PREVIOUS_TMP, True, False): Repair.COMPLETE_UPGRADE,
        (PREVIOUS_TMP, False, False): Repair.RECOVER_UPGRADE,
        (REMOVED_TMP, True, False): Repair.COMPLETE_ROLLBACK,
        (REMOVED_TMP, False, True): Repair.RECOVER_ROLLBACK,
    }
)
"""The repair for each state: (the temporary directory, whether `current` is valid, whether
`previous` exists)."""


def repair_of(root: str, found: Directories) -> Repair:
    """Returns the repair for this state after a crash. Raises InconsistentStorage for an unknown
    state."""
    temporary = [name for name in TEMPORARY if name in found.present]
    has_previous = PREVIOUS in found.present
    if not temporary:
        if has_previous and not found.valid_current:
            raise _inconsistent(root, "version file in current directory is missing.")
        return Repair.NONE
    if len(temporary) > 1:
        raise _inconsistent(root, "too many temporary directories.")
    repair = REPAIRS.get((temporary[0], found.valid_current, has_previous))
    if repair is not None:
        return repair
    if temporary[0] == REMOVED_TMP:
        raise _inconsistent(
            root,
            f"one and only one directory {CURRENT} or {PREVIOUS} must be present when"
            f" {REMOVED_TMP} exists.",
        )
    raise _inconsistent(root, f"{PREVIOUS} and {temporary[0]} cannot exist together.")


def check_pre_upgrade(has_current: bool, present: frozenset[str]) -> None:
    """Raises IllegalState unless the directory is ready for an upgrade to begin."""
    _require(has_current, "Current directory must exist for preupgrade.")
    _require(PREVIOUS not in present, "Previous directory must not exist for preupgrade.")
    _require(
        PREVIOUS_TMP not in present,
        "Previous.tmp directory must not exist for preupgrade.Consider restarting for recovery.",
    )


def check_upgrade(present: frozenset[str]) -> None:
    """Raises IllegalState unless the upgrade of the directory has been prepared."""
    _require(PREVIOUS not in present, "previous directory must not exist for upgrade.")
    _require(PREVIOUS_TMP in present, "previous.tmp directory must exist for upgrade.")


def check_rollback(has_current: bool, present: frozenset[str]) -> None:
    """Raises IllegalState unless a directory that has a `previous` can be rolled back."""
    _require(
        REMOVED_TMP not in present,
        "removed.tmp directory must not exist for rollback.Consider restarting for recovery.",
    )
    _require(has_current, "Current directory must exist for rollback.")


def check_finalize(has_current: bool) -> None:
    """Raises IllegalState unless a directory that has a `previous` can be finalized."""
    _require(has_current, "Current directory must exist.")


def check_can_roll_back(
    previous: StorageInfo, asked: StorageInfo, *, root: str, target_layout_version: int
) -> None:
    """Checks that a NameNode with that layout version can read `previous`.

    `asked` is the NameNode's information about the old storage. Raises InconsistentStorage or
    IOFault.
    """
    check_same_storage(previous, asked, root=root)
    if previous.layout_version != target_layout_version:
        raise IOFault(
            f"Cannot rollback to storage version {previous.layout_version} using this version of"
            f" the NameNode, which uses storage version {target_layout_version}. Please use the"
            " previous version of HDFS to perform the rollback."
        )


def check_same_storage(ours: StorageInfo, asked: StorageInfo, *, root: str) -> None:
    """Raises InconsistentStorage if the namespace ids or cluster ids differ. Empty fields of
    `asked` are not compared."""
    if asked.namespace_id not in (0, ours.namespace_id):
        raise _inconsistent(root, "namespaceID is incompatible with others.")
    if asked.cluster_id not in ("", ours.cluster_id):
        raise _inconsistent(root, "cluster Id is incompatible with others.")


def _require(holds: bool, text: str) -> None:
    if not holds:
        raise IllegalState(text)


def _inconsistent(root: str, cause: str) -> InconsistentStorage:
    return InconsistentStorage(f"Directory {root} is in an inconsistent state: {cause}")
