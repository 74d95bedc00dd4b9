"""Core. Resolves differences between the files of a block and the list of replicas.

Source: Hadoop's DirectoryScanner.scan and FsDatasetImpl.checkAndUpdate. There are two differences:
a block file without a meta file is never treated as a replica, and a meta file of another
generation than the replica makes it a new replica, which is reported to the NameNodes.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum

from hdfsd.base.ids import GenStamp
from hdfsd.datanode.replicas.replica import Replica, preference
from hdfsd.protocol.wire.replica_state import ReplicaState


@dataclass(frozen=True, slots=True)
class BlockFiles:
    """The files of one block in a directory; of several meta files, only the newest."""

    data_bytes: int | None = None
    """The size of the block file; None if there is no such file."""
    gen_stamp: GenStamp | None = None
    """The generation stamp of the meta file; None if there is no such file."""
    meta_bytes: int = 0
    error: str = ""
    """Why the inode of one of the files can't be read. The size of that file is given as 0."""


class ReconcileAction(Enum):
    """What to do about a difference; the values are Hadoop's terms for the differences."""

    NOTHING = ""
    ADOPT = "missing blocks in memory"
    """The files belong to a replica that is not in the list."""
    FORGET = "missing block files"
    MARK_CORRUPT = "mismatched blocks"
    DELETE_META = "metadata files without a block"
    DELETE_COPY = "duplicate blocks"
    """Another volume has the same replica or a newer one."""
    NO_META = "missing metadata files"
    """The block file is left alone, for an administrator to examine."""


@dataclass(frozen=True, slots=True)
class Reconciliation:
    action: ReconcileAction
    reason: str = ""


_NOTHING = Reconciliation(ReconcileAction.NOTHING)


def compare(files: BlockFiles, replica: Replica | None, storage_id: str) -> Reconciliation:
    """Compares a known replica with its `files` in the finalized directories of the volume
    `storage_id`."""
    if files.error and (replica is None or replica.storage_id != storage_id or replica.corrupt):
        return _NOTHING
    if replica is None:
        return _unknown(files)
    if replica.state is not ReplicaState.FINALIZED:
        return _NOTHING
    if replica.storage_id != storage_id:
        return _elsewhere(files, replica)
    if files.data_bytes is None:
        return Reconciliation(ReconcileAction.FORGET, "the block file is missing")
    if files.error:
        return Reconciliation(ReconcileAction.MARK_CORRUPT, files.error)
    if replica.corrupt:
        if files.data_bytes and not replica.on_disk and files.gen_stamp is not None:
            return Reconciliation(ReconcileAction.ADOPT, "the block file can be read again")
        return _NOTHING
    if files.gen_stamp is None:
        return Reconciliation(ReconcileAction.MARK_CORRUPT, "the meta file is missing")
    if files.gen_stamp != replica.gen_stamp:
        return Reconciliation(
            ReconcileAction.ADOPT, f"the meta file is of generation {files.gen_stamp}"
        )
    if files.data_bytes != replica.on_disk:
        reason = f"the block file has {files.data_bytes} of {replica.on_disk} bytes"
        return Reconciliation(ReconcileAction.MARK_CORRUPT, reason)
    return _NOTHING


def judge_duplicate(copy: Replica, replica: Replica | None) -> ReconcileAction:
    """Decides about a further copy of a block beside the replica in use. Even an outdated copy
    stays while the replica is unfinished or corrupt, because it may have the only good data. A
    corrupt copy stays if it is newer or longer, for the same reason."""
    if replica is None:
        return ReconcileAction.ADOPT
    if replica.state is not ReplicaState.FINALIZED:
        return ReconcileAction.NOTHING
    if preference(copy) > preference(replica):
        return ReconcileAction.NOTHING if copy.corrupt else ReconcileAction.ADOPT
    is_longer = copy.gen_stamp == replica.gen_stamp and copy.on_disk > replica.on_disk
    return ReconcileAction.NOTHING if replica.corrupt or is_longer else ReconcileAction.DELETE_COPY


def _unknown(files: BlockFiles) -> Reconciliation:
    if files.data_bytes is None:
        return _NOTHING if files.gen_stamp is None else Reconciliation(ReconcileAction.DELETE_META)
    return Reconciliation(
        ReconcileAction.ADOPT if files.gen_stamp is not None else ReconcileAction.NO_META
    )


def _elsewhere(files: BlockFiles, replica: Replica) -> Reconciliation:
    """Chooses between two copies: the newer one is kept, then the longer one, then the known
    one."""
    if files.data_bytes is None or files.gen_stamp is None:
        return _NOTHING
    if replica.corrupt or (files.gen_stamp, files.data_bytes) > (
        replica.gen_stamp,
        replica.on_disk,
    ):
        return Reconciliation(
            ReconcileAction.ADOPT, f"better than the copy on {replica.storage_id}"
        )
    return Reconciliation(ReconcileAction.DELETE_COPY, f"{replica.storage_id} has it too")
