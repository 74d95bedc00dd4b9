"""Core. One replica of a block: its states, and the operations that each state allows.

TRANSITIONS is the state machine; a pair that is not in it is refused with Hadoop's reason. Lengths
of a replica under construction: `acked <= on_disk`, and readers see `acked` bytes (invariant P8:
never bytes whose checksum is unknown). Source: Hadoop's FsDatasetImpl (createRbw, append,
recoverRbw, recoverCheck, initReplicaRecovery, updateReplicaUnderRecovery).
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import Enum

from hdfsd.base.errors import IOFault, RecoveryInProgress, RemoteFault, ReplicaNotFound
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.protocol.wire.replica_state import ReplicaState

OLDER_STAMP = "replica.getGenerationStamp() < block.getGenerationStamp()"
"""Hadoop's words for a replica that is too old to take part in a recovery."""
IS_CORRUPT = " is corrupt: "
"""The words by which the primary of a recovery recognises a damaged replica."""
NOT_LOADED = "this DataNode has not loaded its replicas"
NO_RECOVERY = GenStamp(0)


class ReplicaAlreadyExists(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.datanode.ReplicaAlreadyExistsException"


class ReplicaEvent(Enum):
    """An operation on a replica; its value is the verb in the error message."""

    CREATE = "create"
    CREATE_TEMPORARY = "receive a copy of"
    RECOVER_RBW = "recover the pipeline of"
    APPEND = "append to"
    RECOVER_APPEND = "recover append to"
    RECOVER_CLOSE = "recover close of"
    CONVERT = "convert to RBW"
    FINALIZE = "finalize"
    RESTART = "load"
    START_RECOVERY = "start recovery of"
    UPDATE = "update after recovery"


_S, _E = ReplicaState, ReplicaEvent
TRANSITIONS: dict[tuple[ReplicaState | None, ReplicaEvent], ReplicaState] = {
    (None, _E.CREATE): _S.RBW,
    (None, _E.CREATE_TEMPORARY): _S.TEMPORARY,
    (_S.RBW, _E.RECOVER_RBW): _S.RBW,
    (_S.FINALIZED, _E.APPEND): _S.RBW,
    (_S.FINALIZED, _E.RECOVER_APPEND): _S.RBW,
    (_S.RBW, _E.RECOVER_APPEND): _S.RBW,
    (_S.FINALIZED, _E.RECOVER_CLOSE): _S.FINALIZED,
    (_S.RBW, _E.RECOVER_CLOSE): _S.FINALIZED,
    (_S.TEMPORARY, _E.CONVERT): _S.RBW,
    (_S.RBW, _E.FINALIZE): _S.FINALIZED,
    (_S.TEMPORARY, _E.FINALIZE): _S.FINALIZED,
    (_S.FINALIZED, _E.RESTART): _S.FINALIZED,
    (_S.RBW, _E.RESTART): _S.RWR,
    (_S.FINALIZED, _E.START_RECOVERY): _S.RUR,
    (_S.RBW, _E.START_RECOVERY): _S.RUR,
    (_S.RWR, _E.START_RECOVERY): _S.RUR,
    (_S.TEMPORARY, _E.START_RECOVERY): _S.RUR,
    (_S.RUR, _E.START_RECOVERY): _S.RUR,
    (_S.RUR, _E.UPDATE): _S.FINALIZED,
}


@dataclass(frozen=True, slots=True, weakref_slot=True)
class Replica:
    """A DataNode's copy of a block. Immutable: changes create a new object."""

    block_id: BlockId
    gen_stamp: GenStamp
    state: ReplicaState
    on_disk: int
    """Bytes in the block file that have checksums."""
    acked: int
    """Bytes that every node downstream has too; readers may see these."""
    storage_id: str
    corrupt: str = ""
    """Why the replica must not be served; empty if it is good."""
    recovery_id: GenStamp = NO_RECOVERY
    original: ReplicaState | None = None
    """The state before recovery began; set in RUR only."""
    is_unverified: bool = field(default=False, compare=False)
    """Whether the start has read only the end of this RWR replica. Its good part may be shorter."""

    @property
    def block(self) -> Block:
        return Block(self.block_id, self.on_disk, self.gen_stamp)

    @property
    def base_state(self) -> ReplicaState:
        """Returns the state, or the former state during a recovery. It decides where the files are,
        and what readers and NameNodes see."""
        return self.state if self.original is None else self.original

    @property
    def visible(self) -> int:
        """Returns the number of bytes that readers may see. It is -1 for a copy that is still being
        received, and for a replica whose writer died: nothing here shows how much of that was
        acknowledged."""
        state = self.base_state
        if state is ReplicaState.FINALIZED:
            return self.on_disk
        return self.acked if state is ReplicaState.RBW else -1

    def describe(self) -> str:
        return (
            f"blk_{self.block_id}_{self.gen_stamp} {self.state.name} on {self.storage_id}, "
            f"{self.on_disk} bytes on disk, {self.acked} acknowledged"
        )

    def with_lengths(self, on_disk: int, acked: int) -> Replica:
        """Returns a copy with new lengths. It runs for every packet, where `dataclasses.replace`
        would take twice as long."""
        return Replica(
            self.block_id,
            self.gen_stamp,
            self.state,
            on_disk,
            acked,
            self.storage_id,
            self.corrupt,
            self.recovery_id,
            self.original,
        )

    def after(self, event: ReplicaEvent) -> Replica:
        """Returns the replica in the state after `event`; raises IOFault if the current state does
        not allow it."""
        return replace(self, state=self._state_after(event))

    def completed(self, event: ReplicaEvent, length: int) -> Replica:
        """Works like `after` for an open replica, all of whose `length` bytes are acknowledged."""
        state = self._state_after(event)
        return Replica(
            self.block_id,
            self.gen_stamp,
            state,
            length,
            length,
            self.storage_id,
            self.corrupt,
            self.recovery_id,
            self.original,
        )

    def _state_after(self, event: ReplicaEvent) -> ReplicaState:
        state = TRANSITIONS.get((self.state, event))
        if state is None:
            raise IOFault(f"Cannot {event.value} {self.describe()}")
        return state


def refuse_create(existing: Replica, wanted: Block) -> None:
    """Raises ReplicaAlreadyExists unless the existing replica is of an older generation and not
    under recovery."""
    if existing.gen_stamp >= wanted.gen_stamp or existing.state is ReplicaState.RUR:
        raise ReplicaAlreadyExists(
            f"Block {wanted} already exists in state {existing.state.name} "
            "and thus cannot be created."
        )


def refuse_temporary(existing: Replica, wanted: Block, *, transfer: bool) -> None:
    """Raises ReplicaAlreadyExists unless a copy is accepted in spite of the existing replica.

    A copy replaces every outdated replica. Hadoop waits until the NameNode has it deleted, which
    may take until the next full report. In a `transfer`, a client takes this DataNode back into its
    pipeline, and may have no other DataNode (P16). The copy is then also accepted beside the
    replica that the client had left here, and it replaces another copy that is still arriving.
    """
    is_outdated = max(existing.gen_stamp + 1, existing.recovery_id) <= wanted.gen_stamp
    is_rival = existing.state is ReplicaState.TEMPORARY and existing.gen_stamp == wanted.gen_stamp
    if not (is_outdated or (transfer and (is_rival or is_left_behind(existing, wanted)))):
        raise ReplicaAlreadyExists(
            f"Block {wanted} already exists in state {existing.state.name} "
            "and thus cannot be created."
        )


def is_left_behind(existing: Replica, copy: Block) -> bool:
    """Returns whether a replica is still valid, although its DataNode has dropped out of the
    pipeline. It may be one of only two, so it stays until the copy is complete (P21)."""
    is_stored = existing.state in (ReplicaState.FINALIZED, ReplicaState.RBW, ReplicaState.RWR)
    return is_stored and existing.gen_stamp >= copy.gen_stamp


def outranks(existing: Replica, copy: Block) -> bool:
    """Returns whether this DataNode keeps its own replica and discards the arriving copy. It does
    so if its replica is finalized, or got a newer stamp in a set-up that then failed."""
    if existing.corrupt:
        return False
    if existing.state is ReplicaState.FINALIZED:
        return existing.gen_stamp >= copy.gen_stamp
    return existing.state is ReplicaState.RBW and existing.gen_stamp > copy.gen_stamp


def is_abandoned(stamp: GenStamp, block: Block, new_stamp: GenStamp) -> bool:
    """Returns whether a request to set up a pipeline proves that no byte was written with `stamp`.

    A writer uses a stamp for data only after it has given that stamp to its block. So it has
    skipped every stamp between that of `block` and `new_stamp`. The stamp of a copy proves nothing,
    because the copy's source may have been paused for any time (P11).
    """
    return block.gen_stamp < stamp < new_stamp


def outlives_order(changed: Replica, order: Block) -> bool:
    """Returns whether a change of a replica cancels the waiting order to delete it. A good replica
    that was finalized, moved or repaired is reported, so a NameNode may count on it again (P5)."""
    is_good = changed.state is ReplicaState.FINALIZED and not changed.corrupt
    return is_good or changed.gen_stamp != order.gen_stamp


def preference(replica: Replica) -> tuple[int, bool, int, int]:
    """Returns the key that ranks two replicas of one block on one DataNode. The better one has the
    newer stamp, is not corrupt, is longer, or is finalized, in this order."""
    return replica.gen_stamp, not replica.corrupt, replica.on_disk, -replica.state


def check_movable(replica: Replica, block: Block) -> None:
    """Raises IOFault unless the replica is a finalized, good and complete one of exactly this
    block."""
    if replica.state is not ReplicaState.FINALIZED:
        raise IOFault(f"Can't move unfinalized {replica.describe()}")
    if replica.corrupt:
        raise IOFault(f"{replica.describe()} is corrupt: {replica.corrupt}")
    if replica.gen_stamp != block.gen_stamp:
        raise IOFault(f"{replica.describe()} is of another generation than {block}")
    check_length(replica, block)


def check_length(replica: Replica, block: Block) -> None:
    """Raises IOFault if the replica is shorter than the block."""
    if replica.on_disk < block.num_bytes:
        raise IOFault(f"{replica.describe()} is shorter than the {block.num_bytes} known bytes")


def visible_length(replica: Replica | None, block: Block, *, may_be_lost: bool) -> int:
    """Answers a reader that asks for the length of a block under construction (invariant P11).

    A client that gets ReplicaNotFound from every DataNode takes the block as empty. So that error
    is raised only if the writer may not have reached this DataNode yet, and IOFault in every other
    case. `may_be_lost` means that a volume has failed so recently that the NameNode may not know of
    it.
    """
    if replica is None:
        if may_be_lost or block.num_bytes:
            raise IOFault(f"The replica of {block} is missing")
        raise ReplicaNotFound(f"Replica not found for {block}")
    if replica.gen_stamp < block.gen_stamp:
        raise IOFault(f"{replica.describe()} is older than {block}")
    if replica.corrupt:
        raise IOFault(f"{replica.describe()} is corrupt: {replica.corrupt}")
    if replica.visible < 0:
        raise IOFault(f"The length of {replica.describe()} is unknown until the lease is recovered")
    if replica.gen_stamp == block.gen_stamp and replica.visible < block.num_bytes:
        raise IOFault(f"{replica.describe()} is shorter than the {block.num_bytes} known bytes")
    return replica.visible


def check_append(replica: Replica, block: Block, new_stamp: GenStamp, expected: int) -> Replica:
    """Returns the replica opened for append with `new_stamp`; raises IOFault or ReplicaNotFound."""
    if new_stamp < block.gen_stamp:
        raise IOFault(
            f"The new generation stamp {new_stamp} should be greater than the replica "
            f"{block}'s generation stamp"
        )
    if replica.gen_stamp != block.gen_stamp:
        raise ReplicaNotFound(
            f"Cannot append to a replica with unexpected generation stamp {replica.gen_stamp}"
        )
    if replica.state is not ReplicaState.FINALIZED:
        raise ReplicaNotFound(f"Cannot append to an unfinalized replica {replica.describe()}")
    _check_length(replica, expected)
    return replace(replica.after(ReplicaEvent.APPEND), gen_stamp=new_stamp)


def check_recover_append(
    replica: Replica, block: Block, new_stamp: GenStamp, expected: int
) -> Replica:
    """Returns the replica for an append that is retried after a failed setup: it may be open
    already."""
    _check_recoverable(replica, block, new_stamp, expected)
    return replace(replica.after(ReplicaEvent.RECOVER_APPEND), gen_stamp=new_stamp)


def check_recover_close(
    replica: Replica, block: Block, new_stamp: GenStamp, expected: int
) -> Replica:
    """Returns the replica for a close whose last acknowledgement was lost: it may be finalized
    already."""
    _check_recoverable(replica, block, new_stamp, expected)
    return replace(replica.after(ReplicaEvent.RECOVER_CLOSE), gen_stamp=new_stamp)


def check_recover_rbw(
    replica: Replica, block: Block, new_stamp: GenStamp, *, bytes_min: int, bytes_max: int
) -> Replica:
    """Returns the replica for a pipeline that is rebuilt, truncated to its acknowledged bytes.

    Bytes after these may be corrupt unnoticed: only the last node of a pipeline verifies them, and
    it may be the one that was lost. Raises ReplicaNotFound.
    """
    if replica.state is not ReplicaState.RBW:
        raise ReplicaNotFound(f"Cannot recover a non-RBW replica {replica.describe()}")
    if not block.gen_stamp <= replica.gen_stamp <= new_stamp:
        raise ReplicaNotFound(
            f"Cannot append to a replica with unexpected generation stamp {replica.gen_stamp}. "
            f"Expected GS range is [{block.gen_stamp}, {new_stamp}]."
        )
    if replica.acked < bytes_min or replica.on_disk > bytes_max:
        raise ReplicaNotFound(
            f"Unmatched length replica {replica.describe()}: BytesAcked = {replica.acked} "
            f"BytesRcvd = {replica.on_disk} are not in the range of [{bytes_min}, {bytes_max}]."
        )
    recovered = replica.after(ReplicaEvent.RECOVER_RBW)
    return replace(recovered, gen_stamp=new_stamp, on_disk=replica.acked)


def check_start_recovery(replica: Replica, block: Block, recovery_id: GenStamp) -> Replica:
    """Returns the replica under the recovery `recovery_id`. A higher recovery id preempts a lower
    one.

    Raises RecoveryInProgress or IOFault.
    """
    if replica.gen_stamp < block.gen_stamp:
        raise IOFault(f"{OLDER_STAMP}, block={block}, replica={replica.describe()}")
    if replica.gen_stamp >= recovery_id:
        raise IOFault(
            "THIS IS NOT SUPPOSED TO HAPPEN: replica.getGenerationStamp() >= recoveryId = "
            f"{recovery_id}, block={block}, replica={replica.describe()}"
        )
    if replica.state is ReplicaState.RUR:
        if replica.recovery_id >= recovery_id:
            raise RecoveryInProgress(
                f"rur.getRecoveryID() >= recoveryId = {recovery_id}, block={block}, "
                f"rur={replica.describe()}"
            )
        return replace(replica, recovery_id=recovery_id)
    original = replica.state
    return replace(
        replica.after(ReplicaEvent.START_RECOVERY), recovery_id=recovery_id, original=original
    )


def check_update(replica: Replica, block: Block, recovery_id: GenStamp, new_length: int) -> Replica:
    """Returns the finalized replica that ends a recovery: new stamp, agreed length. Raises
    IOFault."""
    if replica.state is not ReplicaState.RUR:
        raise IOFault(f"replica.getState() != RUR, replica={replica.describe()}")
    if replica.on_disk != block.num_bytes:
        raise IOFault(
            "THIS IS NOT SUPPOSED TO HAPPEN: replica.getBytesOnDisk() != block.getNumBytes(), "
            f"block={block}, replica={replica.describe()}"
        )
    if replica.recovery_id != recovery_id:
        raise IOFault(
            f"rur.getRecoveryID() != recoveryId = {recovery_id}, replica={replica.describe()}"
        )
    if new_length > replica.on_disk:
        raise IOFault(f"rur.getNumBytes() < newlength = {new_length}, replica={replica.describe()}")
    return replace(
        replica.after(ReplicaEvent.UPDATE),
        gen_stamp=recovery_id,
        on_disk=new_length,
        acked=new_length,
        recovery_id=NO_RECOVERY,
        original=None,
    )


def _check_recoverable(replica: Replica, block: Block, new_stamp: GenStamp, expected: int) -> None:
    if replica.state not in (ReplicaState.FINALIZED, ReplicaState.RBW):
        raise ReplicaNotFound(
            "Cannot recover append/close to a replica that's not FINALIZED and not RBW "
            + replica.describe()
        )
    if not block.gen_stamp <= replica.gen_stamp <= new_stamp:
        raise ReplicaNotFound(
            f"Cannot append to a replica with unexpected generation stamp {replica.gen_stamp}. "
            f"Expected GS range is [{block.gen_stamp}, {new_stamp}]."
        )
    if replica.state is ReplicaState.RBW and replica.acked != replica.on_disk:
        raise ReplicaAlreadyExists(
            f"RBW replica {replica.describe()}: bytesOnDisk and bytesAcked are not the same."
        )
    _check_length(replica, expected)


def _check_length(replica: Replica, expected: int) -> None:
    if replica.on_disk != expected:
        raise IOFault(
            f"Corrupted replica {replica.describe()} with a length of {replica.on_disk} "
            f"expected length is {expected}"
        )
