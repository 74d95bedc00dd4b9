"""Core. Decides about all name directories of a NameNode together during upgrades and rollbacks.

Hadoop repairs each directory for itself after a crash (storage.upgrade_states.REPAIRS), which may
leave some in the old state and some in the new one. Here every step is done in all directories
before the next step begins, so that the furthest directory shows whether the others go forward or
back.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.errors import InconsistentStorage, IOFault
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo
from hdfsd.base.storage import upgrade_states as upgrade
from hdfsd.base.storage.upgrade_states import PREVIOUS, Directories, Repair


class Follow(Enum):
    """Repairs that another directory decides."""

    UPGRADE = "completes the upgrade: VERSION is copied, then previous.tmp becomes previous"
    ROLLBACK = "completes the rollback: previous becomes current, and removed.tmp is removed"


@dataclass(frozen=True, slots=True)
class States:
    """The namespace in a name directory: now, and before its upgrade."""

    current: NamespaceInfo
    previous: NamespaceInfo | None


def repairs(found: Mapping[str, Directories]) -> Mapping[str, Repair | Follow]:
    """Decides what to do in each directory after a crash. Raises InconsistentStorage."""
    alone = {root: upgrade.repair_of(root, state) for root, state in found.items()}
    has_new_version = any(
        repair is Repair.COMPLETE_UPGRADE
        or (repair is Repair.NONE and PREVIOUS in found[root].present)
        for root, repair in alone.items()
    )
    has_old_state = Repair.COMPLETE_ROLLBACK in alone.values()
    together: dict[str, Repair | Follow] = {}
    for root, repair in alone.items():
        if repair is Repair.RECOVER_UPGRADE and has_new_version:
            together[root] = Follow.UPGRADE
        elif repair is Repair.RECOVER_ROLLBACK and has_old_state:
            together[root] = Follow.ROLLBACK
        else:
            together[root] = repair
    return together


def check_no_upgrade(upgraded: Sequence[str]) -> None:
    """Raises InconsistentStorage if `upgraded`, the directories with a `previous`, is not empty
    (FSImage.checkUpgrade)."""
    if upgraded:
        raise InconsistentStorage(
            f"Directory {upgraded[0]} is in an inconsistent state: previous fs state should not"
            " exist during upgrade. Finalize or rollback first."
        )


def to_roll_back(local: Mapping[str, States], *, shared: bool) -> Collection[str]:
    """Returns the directories to roll back, or none if only the shared edits are left to be rolled
    back.

    `shared` says whether the shared edits can be rolled back. Raises IOFault and
    InconsistentStorage.
    """
    before = {root: state.previous for root, state in local.items() if state.previous is not None}
    if not before and not shared:
        raise IOFault("Cannot rollback. None of the storage directories contain previous fs state.")
    target = next(iter(before.values()), None)
    for root, previous in before.items():
        upgrade.check_can_roll_back(
            previous.storage,
            local[root].current.storage,
            root=root,
            target_layout_version=NAMENODE_LAYOUT_VERSION,
        )
    for root, state in local.items():
        if target is not None and target not in (state.previous, state.current):
            raise InconsistentStorage(
                f"Directory {root} is in an inconsistent state: it does not contain the previous fs"
                f" state {target.storage.colon_form()} of the others. Take it out of"
                " dfs.namenode.name.dir, roll back, and fill it with -bootstrapStandby or copy"
                " another one to it"
            )
    return tuple(before)
