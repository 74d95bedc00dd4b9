"""Core. Passes full, incremental and bad-block reports on to blocks.reconcile."""

from __future__ import annotations

from collections.abc import Generator, Iterator, Sequence

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.errors import InvalidReportLease, IOFault
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.blocks import located
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap, CorruptReason
from hdfsd.namenode.blocks.columns.changes import change_columns
from hdfsd.namenode.blocks.columns.table import Mask, Numbers, among
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.namenode.blocks.leases import ReportLeases
from hdfsd.namenode.blocks.manager_parts.lifecycle import BlockLifecycle
from hdfsd.namenode.blocks.reconcile import Reconciler
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.namenode.blocks.striped.locating import reported_unit
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import datanode, hdfs
from hdfsd.protocol.wire.replica_state import ReplicaState

_RECEIVED = datanode.ReceivedDeletedBlockInfoProto.RECEIVED
_RECEIVING = datanode.ReceivedDeletedBlockInfoProto.RECEIVING
_DELETED = datanode.ReceivedDeletedBlockInfoProto.DELETED
Changes = datanode.BlockReceivedAndDeletedRequestProto
_Entry = tuple[Storage, datanode.StorageReceivedDeletedBlocksProto]


class ReplicaReports:
    """The handler of the messages in which DataNodes and clients report replicas."""

    def __init__(
        self,
        *,
        pool: str,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
        reconciler: Reconciler,
        leases: ReportLeases,
        lifecycle: BlockLifecycle,
        column_rows_min: int = ORDINARY.block_columns_from,
    ) -> None:
        self._column_rows_min = column_rows_min
        self._pool = pool
        self._blocks = blocks
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._reconciler = reconciler
        self._leases = leases
        self._lifecycle = lifecycle

    def process_report(
        self, request: datanode.BlockReportRequestProto, now_ms: int, wall_ms: int
    ) -> Generator[None, None, datanode.DatanodeCommandProto | None]:
        """Processes a full report, and yields after about every thousand blocks. Returns the
        command for the reply, if any.

        Raises UnregisteredNode if the DataNode belongs to another namespace or registers again
        meanwhile, InvalidReportLease for a wrong lease, and IOFault for an invalid report.
        """
        node = self._datanodes.find_registered(request.registration)
        if node is None:
            return located.register_command()
        context = request.context
        if not self._leases.valid(node.uuid, context.leaseId, now_ms):
            raise InvalidReportLease(
                f"Block report 0x{context.id & (1 << 64) - 1:x} was rejected"
                f" as lease 0x{context.leaseId:x} is invalid"
            )
        role_changes, storage = self._lifecycle.role_changes, self._datanodes.storage
        reports = {storage(node, report.storage): report for report in request.reports}
        yield from self._reconciler.full_reports(reports)
        node.last_report_ms, node.last_report_wall_ms = now_ms, wall_ms
        node.info = None
        if context.curRpc >= context.totalRpcs - 1:
            self._leases.release(node.uuid)
            node.dropped_deletions &= role_changes != self._lifecycle.role_changes
        yield from self._redundancy.evaluate_reported()
        self._lifecycle.check_safe_mode(max(now_ms, self._datanodes.now_ms))
        if self._lifecycle.active and not any(s.contents_stale for s in node.storages.values()):
            node.report_wanted = False
            return located.finalize_command(self._pool)
        return None

    def received_and_deleted(self, request: Changes, now_ms: int) -> None:
        """Works like `process_changes` without pauses."""
        for _ in self.process_changes(request, now_ms):
            pass

    def process_changes(self, request: Changes, now_ms: int) -> Generator[None]:
        """Processes an incremental report, and yields if it is long (P7).

        Raises IOFault for a node that is not registered. It does so too if the node registers or
        begins another report meanwhile, because the rest could undo newer changes. The DataNode
        then calls again.
        """
        self._datanodes.verify(request.registration)
        node = self._datanodes.find(request.registration)
        if node is None:
            raise IOFault("Got incremental block report from unregistered or dead node")
        began = node.registrations, node.reports_begun
        entries, cost = [(self._storage_of(node, entry), entry) for entry in request.blocks], 0
        for storage, entry in entries:
            if storage.scan is not None:
                # The DataNode has stopped waiting for the answer to its full report.
                storage.scan.newer_ids.update(int64(one.block.blockId) for one in entry.blocks)
        for work in self._process_entries(entries):
            if (cost := cost + work) >= self._blocks.sizes.single_changes_step:
                cost = 0
                yield
                now_ms = max(now_ms, self._datanodes.now_ms)
                if not node.registered or began != (node.registrations, node.reports_begun):
                    raise IOFault(f"A newer message of {node} has overtaken its incremental report")
        self._lifecycle.check_safe_mode(now_ms)

    def _storage_of(
        self, node: DataNode, entry: datanode.StorageReceivedDeletedBlocksProto
    ) -> Storage:
        if entry.HasField("storage"):
            return self._datanodes.storage(node, entry.storage)
        proto = hdfs.DatanodeStorageProto(storageUuid=entry.storageUuid)
        return self._datanodes.storage(node, proto)

    def _process_entries(self, entries: list[_Entry]) -> Iterator[int]:
        """Processes the changes of some storages, and yields the cost of each part of the work."""
        counts = [len(entry.blocks) for _, entry in entries]
        if sum(counts) >= self._column_rows_min:
            # This cost forces a pause before any work, so that the reports of many DataNodes don't
            # all run in one iteration of the event loop.
            yield self._blocks.sizes.single_changes_step
            yield from self._process_columns(entries, counts)
            return
        for storage, entry in entries:
            for change in entry.blocks:
                self._process_change(storage, change)
                yield 1

    def _process_columns(self, entries: list[_Entry], counts: list[int]) -> Iterator[int]:
        parts, node, sizes = [], entries[0][0].node, self._blocks.sizes
        step, size = sizes.single_changes_step, sizes.reported_deletions
        messages = [entry for _, entry in entries]
        for some in [messages] if sum(counts) <= size else zip(messages):
            parts.append(change_columns(*some))
            yield step if parts[-1].shape[1] > size else 0
        columns, numbers = np.hstack(parts), np.arange(len(entries)).repeat(counts)
        firsts = np.cumsum([0, *counts]).tolist()
        for start in range(0, len(numbers), size):
            batch = slice(start, start + size)
            ids, stamps, statuses = columns[:, batch]
            slots = np.array([0 if one.failed else one.index + 1 for one, _ in entries])
            slots = slots[numbers[batch]] * (statuses == _DELETED)
            rows, is_left = self._remove_deleted(node, slots, ids.view(np.int64), stamps)
            for _ in self._redundancy.evaluate_all(rows):
                yield step
            left = np.flatnonzero(is_left) + start
            yield (len(ids) - len(left)) * step // size
            for at, number in zip(left.tolist(), numbers[left].tolist()):
                storage, entry = entries[number]
                self._process_change(storage, entry.blocks[at - firsts[number]])
                yield 1

    def _remove_deleted(
        self, node: DataNode, slots: Numbers, ids: Numbers, stamps: NDArray[np.uint64]
    ) -> tuple[Numbers, Mask]:
        """Processes the deletions that do not depend on other changes. A change whose slot is 0 is
        skipped. Returns the rows that have lost a replica, and which changes remain."""
        reconciler = self._reconciler
        if not slots.any():
            return slots[:0], slots == 0
        order = ids.argsort()  # Neighbouring ids share the processor's cache.
        ordered = ids[order]
        is_left = (slots == 0) | among(ids, set(ordered[1:][ordered[1:] == ordered[:-1]].tolist()))
        if reconciler.standby:
            is_left |= stamps >= reconciler.gen_stamp_seen
        at, storages = order[~is_left[order]], list(node.storages.values())
        rows, is_left[at] = reconciler.remove_deleted(storages, slots[at], ids[at])
        return rows, is_left

    def _process_change(
        self, storage: Storage, change: datanode.ReceivedDeletedBlockInfoProto
    ) -> None:
        if storage.failed:
            return
        proto, status = change.block, change.status
        block_id, length, stamp = BlockId(int64(proto.blockId)), proto.numBytes, proto.genStamp
        if status == _RECEIVED and not change.deleteHint:
            if self._reconciler.store_ordinary(storage, block_id, length, stamp):
                storage.node.block_arrived(storage.storage_type)
                return
        block = Block(block_id, length, GenStamp(stamp))
        if status == _RECEIVED:
            self._reconciler.replica_received(
                storage, block, self._datanodes.get(change.deleteHint)
            )
        elif status == _RECEIVING:
            self._reconciler.process_replica(storage, block, ReplicaState.RBW)
        else:
            self._reconciler.replica_deleted(storage, block)

    def report_bad_blocks(self, blocks: Sequence[hdfs.LocatedBlockProto]) -> bool:
        """Marks replicas that a client or DataNode found corrupt, and returns whether all of them
        are in the map (BlockManager.findAndMarkBlockAsCorrupt). A report with another generation
        stamp is ignored: its reader may have seen the replica while it was changed."""
        all_known = True
        for bad in blocks:
            row = named = self._blocks.replica_row(int64(bad.b.blockId))
            if row == NO_ROW or self._blocks.gen_stamp(row) != bad.b.generationStamp:
                all_known = False
                continue
            for position, info in enumerate(bad.locs):
                if self._blocks.is_unit(named):
                    row = reported_unit(self._blocks, named, bad, position)
                reported = Block(
                    self._blocks.block_id(row), bad.b.numBytes, GenStamp(bad.b.generationStamp)
                )
                if (construction := self._blocks.open.get(row)) is not None:
                    construction.note_damage(info.id.datanodeUuid)
                holders = {storage.node.uuid: storage for storage in self._blocks.holders(row)}
                storage = holders.get(info.id.datanodeUuid)
                if storage is None:
                    all_known = False
                elif not self._blocks.is_outdated(row, storage):
                    self._redundancy.mark_corrupt(row, storage, reported, CorruptReason.REPORTED)
        return all_known
