"""Core. The state of one NameNode: namespace, blocks, retry cache, HA state. Enforces P4.

The active NameNode commits ops (`commit`: apply, then log); a standby and the loader replay them
(`replay`). Both use `_apply`, so that a transaction has the same effect on every NameNode.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Sequence
from functools import partial
from typing import Any, Protocol

from hdfsd.base import native
from hdfsd.base.config.replicas.caching import CachingSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.sizes import Sizes
from hdfsd.base.errors import IllegalArgument, InvariantBroken, StandbyError
from hdfsd.base.ids import InodeId, NamespaceInfo, TxId
from hdfsd.base.priorities import Scheduler
from hdfsd.journal.editlog import codec, receipts
from hdfsd.journal.editlog.limits import check_loadable
from hdfsd.journal.editlog.ops import CloseOp, EditOp, SetXAttrOp
from hdfsd.journal.editlog.receipts import CallReader, Receipt
from hdfsd.namenode.blocks import events
from hdfsd.namenode.blocks.blockmap import NO_ROW
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.history import histories, ways_back
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.state import attributes, removal
from hdfsd.namenode.namespace.state import snapshot_history as history
from hdfsd.namenode.namespace.state.effects import (
    BlockCopied,
    BlockGivenUp,
    BlockReopened,
    BlocksAdded,
    BlocksMoved,
    BlocksRemoved,
    BlockUpdated,
    EditSkipped,
    Effect,
    ReplicationChanged,
    SnapshotsChanged,
)
from hdfsd.namenode.namespace.state.tables.inode import FILE, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.caching import Caching
from hdfsd.namenode.state.edit_counts import EditCounts
from hdfsd.namenode.state.retry_cache import KnownCall, RetryCache
from hdfsd.namenode.state.startup_progress import StartupProgress
from hdfsd.namenode.state.write_replies import (
    Created,
    Remembered,
    known_from,
    recalled_from,
)

RETRY_ENTRIES_MAX = 300_000
NATIVE_RETRY_ENTRIES_MAX = 1_000_000
"""The limit with the extension, whose entries are smaller and arrive faster."""


class Log(Protocol):
    """The log that committed ops go to (namenode.edits.committer)."""

    last_txid: TxId
    durable_txid: TxId
    segment_first_txid: TxId
    op_bytes_max: int

    def append(self, frames: bytes, count: int = 1) -> TxId: ...


def _new_retry_cache(
    life_ms: int, sizes: Sizes
) -> RetryCache[Remembered] | native.extension.RetryCache[KnownCall[Remembered]]:
    if native.AVAILABLE:
        return native.extension.RetryCache(life_ms, NATIVE_RETRY_ENTRIES_MAX, KnownCall, Created)
    return RetryCache(life_ms=life_ms, entries_max=RETRY_ENTRIES_MAX, sizes=sizes)


def _half_done(change: str, error: Exception) -> InvariantBroken:
    """Returns the error that ends a NameNode whose change was interrupted. Otherwise a call would
    only fail, and the NameNode would go on with a state that its edits do not describe."""
    return InvariantBroken(f"P4: {change} failed half-way: {error!r}")


class NameNodeState:
    """The state in memory. Only the event loop of its process uses it; no other thread may access
    it."""

    def __init__(
        self,
        *,
        info: NamespaceInfo,
        namespace: Namespace,
        blocks: BlockManager,
        applied_txid: TxId,
        retry_life_ms: int,
        caching: CachingSettings | None = None,
    ) -> None:
        self.info = info
        self.namespace = namespace
        self.blocks = blocks
        blocks.blocks.policy_of_file = partial(attributes.placement_policy, namespace)
        blocks.edits.on_unowned = self._announce_waiting
        blocks.reconciler.without_writer = namespace.snapshots.unfinished_blocks
        self.caching = Caching(namespace, blocks, info.block_pool_id, caching)
        self.applied_txid = applied_txid
        """The last transaction in memory: first that of the image, then of each edit."""
        self.retry = _new_retry_cache(retry_life_ms, namespace.sizes)
        self.replayed_calls = CallReader()
        self.ha_state = HAState.INITIALIZING
        self.in_transition = False
        self.has_other_history = False
        """Whether the shared journal has another history, so nobody may copy this namespace."""
        self.unfit: str | None = None
        """Why this NameNode must not be active, even if no other one can be; None if it may. It has
        met transactions that it can't read, such as those of a newer Hadoop, so being active would
        damage data."""
        self.upgrade_finalized = True
        """False while a rollback to the state before an upgrade is possible; DataNodes then keep
        their old state too (namenode.upgrade.pending)."""
        self.startup = StartupProgress()
        self.long_works = 0
        self.scheduler: Scheduler[Any] = Scheduler()
        namespace.leases.stalls = blocks.datanodes.stalls
        self.edit_counts = EditCounts()
        self.replayed_ms = 0
        """When this NameNode last applied a transaction of another one, or began to follow it."""
        self.log: Log | None = None
        """The open edit log; None unless this NameNode is active."""
        self.on_odd_edit: Callable[[events.Kind, str, str], None] = blocks.events.add
        """The receiver of the events about edits that were skipped or have changed snapshots."""
        self.on_waiting: Callable[[], None] | None = None
        """The function to call if deleted trees are too large to be freed at once, so that
        `free_waiting` has work."""

    @property
    def is_active(self) -> bool:
        return self.ha_state is HAState.ACTIVE

    @property
    def is_serving(self) -> bool:
        """Whether clients can write: other work must not keep them waiting."""
        return self.is_active and not self.blocks.safe_mode.active

    def load_blocks_in_steps(self) -> Generator[int]:
        """Adds every block of a freshly loaded image to the block map, in steps. Yields how many
        inodes are done."""
        namespace, blocks = self.namespace, self.blocks
        blocks.edits.set_legacy_limit(namespace.gen_stamp_v1_limit)
        yield 0
        rows: Iterable[int] = namespace.rows_by_id()
        columns = None
        if namespace.inode_count >= namespace.sizes.columns_from:
            from hdfsd.namenode.state.loaded_blocks import LoadedBlocks

            columns = LoadedBlocks(namespace, blocks)
            rows = yield from columns.add_current()
        for number, row in enumerate(rows, start=1):
            if number % namespace.sizes.loaded_inodes_step == 0:
                yield namespace.inode_count if columns else number
            if namespace.kinds[row] != FILE:
                continue
            replication = namespace.layouts[namespace.layout_of[row]].replication
            striping, last = attributes.striping(namespace, row), namespace.blocks.count(row) - 1
            record = namespace.open_files.get(row)
            for index, block in enumerate(namespace.blocks.of(row)):
                being_written = index == last and record is not None and record.last_open
                blocks.edits.add_block(
                    InodeId(namespace.ids[row]), block, replication, being_written, layout=striping
                )
        self._load_held_blocks(columns.add_deleted() if columns else namespace.snapshots.versions)
        self._load_truncations()
        blocks.edits.update_gen_stamp(namespace.gen_stamp)
        blocks.reconciler.set_gaps(ways_back.gaps_of(namespace))

    def _load_held_blocks(self, rows: Iterable[int]) -> None:
        """Adds the blocks that only snapshots have, and gives all blocks of a file the highest
        replication that its snapshots require."""
        namespace, blocks = self.namespace, self.blocks
        for row in rows:
            if namespace.kinds[row] != FILE:
                continue
            replication = history.replication(namespace, row)
            striping, inode_id = attributes.striping(namespace, row), InodeId(namespace.ids[row])
            for block in history.snapshot_blocks(namespace, row).values():
                if blocks.blocks.row(block.block_id) == NO_ROW:
                    is_open = block.block_id in namespace.snapshots.unfinished_blocks
                    blocks.edits.add_block(inode_id, block, replication, is_open, layout=striping)
            if striping is None:
                blocks.edits.set_replication(history.all_blocks(namespace, row), replication)

    def _load_truncations(self) -> None:
        """Adds the truncations that were unfinished when the image was saved."""
        namespace = self.namespace
        waiting = [(namespace.blocks.last(r), o.recovery) for r, o in namespace.open_files.items()]
        waiting += [(u.block, u.recovery) for u in namespace.snapshots.unfinished_blocks.values()]
        for last, recovery in waiting:
            if recovery is not None and recovery.truncate_to is not None and last is not None:
                self.blocks.edits.resume_truncation(
                    last.block_id, recovery.truncate_to, recovery.source
                )

    def commit(self, ops: Sequence[EditOp], now_ms: int, receipt: Receipt | None = None) -> None:
        """Applies and logs each op, and logs the receipt before the last one, or alone.

        Raises StandbyError unless this NameNode is active. Raises
        IllegalArgument or IOFault, and applies nothing, if an op does not fit into the log or an
        image."""
        log = self.log
        if log is None:
            raise StandbyError(
                f"this NameNode is {self.ha_state.value} now: its edit log is closed"
            )
        encoded, txid = [], int(log.last_txid)
        for count, op in enumerate(ops, 1):
            txid += 2 if receipt is not None and count == len(ops) else 1
            encoded.append((op, codec.encode(op, txid)))
        for op, frame in encoded:
            if len(frame) > log.op_bytes_max:
                raise IllegalArgument(
                    f"{op.NAME} takes {len(frame)} bytes in the edit log, and the shared journal"
                    f" accepts at most {log.op_bytes_max}: divide the request"
                )
            check_loadable(op, frame)
            if self.namespace.stored_names.is_any_full:
                self.namespace.stored_names.check(op)
        if receipt is not None and not ops:
            self.applied_txid = log.append(receipts.encode(receipt, txid + 1))
        for op, frame in encoded:
            if receipt is not None and frame is encoded[-1][1]:
                log.append(receipts.encode(receipt, txid - 1))
            try:
                self._apply(op, now_ms, is_strict=type(op) is not CloseOp)
            except Exception as error:
                raise _half_done(op.NAME, error) from error
            self.applied_txid = log.append(frame)

    def replay(self, op: EditOp, txid: TxId, now_ms: int) -> None:
        """Applies an op that another NameNode committed. Leases are renewed in the transition to
        active."""
        if txid != self.applied_txid + 1:
            raise InvariantBroken(f"P4: txid {txid} after {self.applied_txid}")
        histories.require_fit(self.namespace, op, txid)
        self._apply(op, 0)
        self.applied_txid = txid
        self.replayed_ms = now_ms
        if (call := self.replayed_calls.completed_by(op, txid)) is not None:
            answer = call if call.reply else known_from(op, self.namespace, self.blocks)
            self.retry.add(call.client_id, call.call_id, answer, now_ms)

    def recall(self, call: Receipt, op: EditOp, now_ms: int) -> None:
        """Remembers a call whose last edit the loaded image contains already."""
        answer = call if call.reply else recalled_from(op, self.namespace, self.blocks)
        self.retry.add(call.client_id, call.call_id, answer, now_ms)

    def forget_expired_calls(self, now_ms: int) -> Generator[None]:
        """Shrinks the retry cache in steps, for times without new calls."""
        while not self.retry.expire(now_ms):
            yield

    def free_waiting(self) -> Generator[None]:
        """Frees deleted trees in steps: inodes, leases and blocks."""
        while removal.is_waiting(self.namespace) or self.blocks.edits.unowned:
            self._free_next()
            yield

    def free_snapshot_states(self) -> Generator[None]:
        """Works like `free_waiting`, but only until all deleted inodes are checked against
        snapshots."""
        while removal.is_snapshot_cleanup_waiting(self.namespace):
            self._free_next()
            yield
            edits = self.blocks.edits
            if edits.unowned and not removal.is_snapshot_cleanup_waiting(self.namespace):
                edits.remove_unowned()
                yield

    def _free_next(self) -> None:
        """Frees some inodes, or removes the blocks that earlier steps have collected. Blocks are
        cheaper to remove in large batches."""
        edits, step = self.blocks.edits, self.namespace.sizes.removed_blocks_step
        try:
            if len(edits.unowned) >= step or not removal.is_waiting(self.namespace):
                edits.remove_unowned()
                return
            for effect in free_next(self.namespace):
                match effect:
                    case BlocksRemoved(removed):
                        edits.disown(removed)
                    case _:
                        self._update_blocks(effect)
        except Exception as error:
            raise _half_done("freeing deleted inodes", error) from error

    def _apply(self, op: EditOp, now_ms: int, *, is_strict: bool = False) -> None:
        """Applies an op. With `is_strict`, it raises InvariantBroken afterwards if the op was
        skipped or has changed a snapshot. A close is never strict, because it has to accept the
        length that a recovery has found."""
        for effect in apply(self.namespace, op, now_ms):
            if is_strict and isinstance(effect, (EditSkipped, SnapshotsChanged)):
                raise InvariantBroken(f"P4: a new edit does not fit the namespace: {effect}")
            self._update_blocks(effect)
        self.blocks.edits.update_gen_stamp(self.namespace.gen_stamp)
        if type(op) is SetXAttrOp and op.src == "/":
            self.blocks.reconciler.set_gaps(ways_back.gaps_of(self.namespace))
        if removal.is_waiting(self.namespace):
            self._announce_waiting()

    def _announce_waiting(self) -> None:
        if self.on_waiting is not None:
            self.on_waiting()

    def _update_blocks(self, effect: Effect) -> None:
        blocks = self.blocks
        match effect:
            case BlocksAdded(inode_id, replication, added, under_construction, striping):
                last = len(added) - 1
                for index, block in enumerate(added):
                    being_written = under_construction and index == last
                    blocks.edits.add_block(
                        inode_id, block, replication, being_written, layout=striping
                    )
            case BlockUpdated(inode_id, old, new, complete):
                blocks.edits.update_block(inode_id, old, new, complete)
            case BlockReopened(_, block, truncate_to):
                blocks.edits.reopen_block(block.block_id, truncate_to=truncate_to)
            case BlockCopied(inode_id, replication, copy, source, keeps_source):
                blocks.edits.add_copy(
                    inode_id, copy, replication, source, keeps_source=keeps_source
                )
            case BlockGivenUp(block_id):
                blocks.edits.give_up(block_id)
            case BlocksRemoved(removed):
                blocks.edits.remove_blocks(removed)
            case BlocksMoved(inode_id, moved, replication):
                blocks.edits.move_blocks(inode_id, moved, replication)
            case ReplicationChanged(_, changed, replication):
                blocks.edits.set_replication(changed, replication)
            case EditSkipped(name, reason):
                self.on_odd_edit(events.EDIT_SKIPPED, name, reason)
            case SnapshotsChanged(name, path):
                self.on_odd_edit(events.SNAPSHOTS_CHANGED, name, path)


def new_namespace(settings: NameNodeSettings, superuser: str, now_ms: int) -> Namespace:
    """Creates an empty namespace whose root is owned by the superuser as after a format."""
    root = Permission(superuser, settings.limits.supergroup, 0o755)
    return Namespace(settings.limits, root, now_ms)
