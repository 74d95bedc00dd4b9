"""Bugs of the block layer, one function each, that the simulator must find."""

from __future__ import annotations

import hmac
from collections.abc import Callable, Iterable
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

from pytest import MonkeyPatch  # noqa: PT013

from hdfsd.base.errors import CorruptData, ReplicaNotFound
from hdfsd.client import file_reader
from hdfsd.client.block_writer import BlockWriter
from hdfsd.datanode import services
from hdfsd.datanode.disk import replica_files as files
from hdfsd.datanode.disk import replica_loader, volume
from hdfsd.datanode.disk.shared_syncs import DirectorySyncs
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.namenodes.actor import Actor
from hdfsd.datanode.namenodes.repair_requests import RepairRequests
from hdfsd.datanode.namenodes.reporter import encode_report
from hdfsd.datanode.replicas.torn_writes import VerifiedPrefix
from hdfsd.datanode.volumes import replica_map
from hdfsd.datanode.volumes.local_recovery import LocalRecovery
from hdfsd.datanode.volumes.open_replicas import OpenReplicas
from hdfsd.datanode.writes.pipeline import Hop
from hdfsd.namenode.blocks import decommission, reconcile
from hdfsd.namenode.blocks.blockmap import CorruptReason
from hdfsd.namenode.blocks.datanodes import DataNodeRegistry
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.blocks.manager_parts import suspicion
from hdfsd.namenode.blocks.manager_parts.reports import ReplicaReports
from hdfsd.namenode.blocks.manager_parts.status import BlockStatus
from hdfsd.namenode.blocks.manager_parts.targets import WriteTargets
from hdfsd.namenode.blocks.pacing.grants import RepairGrants
from hdfsd.namenode.blocks.repair import removals
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.namenode.calls.block_access import BlockAccess
from hdfsd.namenode.image.inodes import InodePacker
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate import leases as mutate_leases
from hdfsd.namenode.namespace.state import growing_copies, inode_records, usage
from hdfsd.namenode.namespace.state.tables.inode import FileRow
from hdfsd.namenode.services import datanode as datanode_service
from hdfsd.namenode.services.client_reads import ClientReads
from hdfsd.protocol.security.tokens import block_keys
from hdfsd.protocol.wire.packets import NOTICE_SEQNO, Ack
from hdfsd.protocol.wire.replica_state import ReplicaState


def wrap(patch: MonkeyPatch, owner: Any, name: str, wrapper: Callable[..., Any]) -> None:
    """Replaces a function by `wrapper`, which gets the original as its first argument."""
    original = getattr(owner, name)
    patch.setattr(owner, name, lambda *args, **options: wrapper(original, *args, **options))


def accept_late_calls_of_a_datanode(patch: MonkeyPatch) -> None:
    patch.setattr(datanode_service, "is_late", lambda *calls, registers=False: False)


def hide_a_replica_that_awaits_recovery(patch: MonkeyPatch) -> None:
    def length(original: Any, replica: Any, block: Any, **options: Any) -> Any:
        if replica is not None and replica.visible < 0:
            raise ReplicaNotFound(f"Replica not found for {block}")
        return original(replica, block, **options)

    wrap(patch, services, "visible_length", length)


def take_a_block_without_locations_as_empty(patch: MonkeyPatch) -> None:
    def length(original: Any, ask: Any, datanodes: Any, block: Any) -> Any:
        return original(ask, datanodes, block) if block.locs else 0

    wrap(patch, file_reader, "_visible_length", length)


def let_hadoops_client_take_such_a_block_as_empty(patch: MonkeyPatch) -> None:
    def check(original: Any, service: Any, request: Any, found: Any, located: Any) -> None:
        original(service, request, found, located)
        if found.blocks:
            located.lastBlock.b.numBytes = found.blocks[-1].num_bytes

    wrap(patch, ClientReads, "_check_locations", check)


def drop_a_block_that_no_datanode_has_reported_yet(patch: MonkeyPatch) -> None:
    patch.setattr(BlockStatus, "is_unwritten", lambda self, block: not self.location_count(block))


def send_block_keys_only_at_the_registration(patch: MonkeyPatch) -> None:
    patch.setattr(BlockAccess, "commands", lambda self, registration: [])


def ignore_the_password_of_a_block_token(patch: MonkeyPatch) -> None:
    trusting = SimpleNamespace(new=hmac.new, compare_digest=lambda ours, theirs: True)
    patch.setattr(block_keys, "hmac", trusting)


def do_not_relay_the_notice_of_a_restart(patch: MonkeyPatch) -> None:
    def acknowledged(original: Any, hop: Hop, acks: Iterable[Ack]) -> Any:
        return original(hop, [a._replace(seqno=-3) if a.seqno == NOTICE_SEQNO else a for a in acks])

    wrap(patch, Hop, "acknowledged", acknowledged)


def write_no_restart_marker(patch: MonkeyPatch) -> None:
    patch.setattr(volume, "write_marker", lambda *arguments: None)


def do_not_wait_for_a_restart(patch: MonkeyPatch) -> None:
    patch.setattr(BlockWriter, "_await_restart", lambda self, failure: False)


def do_not_hold_a_writer_for_a_restart(patch: MonkeyPatch) -> None:
    patch.setattr(WriteTargets, "awaits_restart", lambda self, pipeline=(): False)


def never_repeat_a_recovery(patch: MonkeyPatch) -> None:
    patch.setattr(mutate, "files_in_recovery", lambda namespace: [])


def recover_no_block_of_a_deleted_file(patch: MonkeyPatch) -> None:
    patch.setattr(mutate, "recover_unfinished", lambda *_: mutate.EditPlan())


def save_deleted_files_as_closed(patch: MonkeyPatch) -> None:
    def inode(original: Any, self: Any, record: Any) -> Any:
        if isinstance(record, FileRow) and record.writer and record.writer[1] == " (recovering)":
            record = record._replace(writer=None)
        return original(self, record)

    wrap(patch, InodePacker, "inode", inode)


def forget_the_length_of_a_committed_block(patch: MonkeyPatch) -> None:
    def release(original: Any, ns: Any, now_ms: int, row: int, holder: str, blocks: Any) -> Any:
        with MonkeyPatch.context() as during:
            during.setattr(BlockStatus, "stored", lambda self, block_id: None)
            return original(ns, now_ms, row, holder, blocks)

    wrap(patch, mutate_leases, "release", release)


def forget_recoveries_in_images(patch: MonkeyPatch) -> None:
    patch.setattr(inode_records, "machine_in_image", lambda machine, recovery: machine)


def take_a_replica_under_recovery_for_corrupt(patch: MonkeyPatch) -> None:
    def report(original: Any, storage: Any, replicas: Any) -> Any:
        message = original(storage, replicas)
        entries = ((r.block_id, r.on_disk, r.gen_stamp, r.state) for r in replicas)
        message.blocksBuffers[:] = encode_report(entries)[1]
        return message

    def corruption(original: Any, reconciler: Any, row: int, block: Any, state: int) -> Any:
        is_recovering = state == ReplicaState.RUR
        return CorruptReason.STATE if is_recovering else original(reconciler, row, block, state)

    wrap(patch, messages, "storage_report", report)
    wrap(patch, reconcile.Reconciler, "_corruption", corruption)


def report_a_corrupt_replica_only_once(patch: MonkeyPatch) -> None:
    def report(actor: Any, storage: Any, replicas: Any) -> Any:
        return messages.storage_report(storage, replicas)

    patch.setattr(Actor, "_storage_report", report)
    wrap(
        patch, ReplicaReports, "report_bad_blocks", lambda original, *args: original(*args) or True
    )


def overlook_open_blocks_in_a_decommission(patch: MonkeyPatch) -> None:
    patch.setattr(decommission.Decommission, "_staying_writers", lambda self, row: 1)


def keep_outdated_replicas_beside_a_leaving_one(patch: MonkeyPatch) -> None:
    def others(original: Any, *arguments: Any, leaving: bool) -> Any:
        return original(*arguments, leaving=False)

    wrap(patch, removals.Removals, "_other_confirmed_nodes", others)


def keep_hadoops_list_of_replicas(patch: MonkeyPatch) -> None:
    patch.setattr(volume.Volume, "_delete_hadoop_caches", lambda self, current: None)


def sync_no_names_at_hsync(patch: MonkeyPatch) -> None:
    patch.setattr(OpenReplicas, "sync", lambda self, opened: opened.files.sync())


def sync_no_parent_directories(patch: MonkeyPatch) -> None:
    patch.setattr(DirectorySyncs, "_sync_parents", lambda self, directory: None)


def keep_the_first_of_two_replicas(patch: MonkeyPatch) -> None:
    def preference(replica: Any) -> tuple[int, int]:
        return replica.gen_stamp, -replica.state

    patch.setattr(replica_map, "preference", preference)
    patch.setattr("hdfsd.datanode.replicas.reconcile.preference", preference)


def drop_the_whole_last_chunk_after_a_crash(patch: MonkeyPatch) -> None:
    def length(original: Any, path: str, meta_path: str) -> Any:
        if not (valid := original(path, meta_path)).length:
            return valid
        opened = files.ReplicaFiles.open(path, meta_path)
        start = opened.checksum.chunk_start(valid.length)
        try:
            opened.read_verified(start, min(512, opened.data_bytes() - start))
        except CorruptData:
            return replace(valid, length=start)
        finally:
            opened.close()
        return valid

    wrap(patch, replica_loader, "examine", length)


def verify_only_the_last_chunk(patch: MonkeyPatch) -> None:
    def prefix(original: Any, opened: files.ReplicaFiles) -> Any:
        found, chunks = original(opened), (opened.meta_bytes() - 7) // 4
        last = opened.checksum.chunk_start(min(opened.data_bytes(), chunks * 512) - 1)
        return found if found.length >= last else VerifiedPrefix(last)

    wrap(patch, files.ReplicaFiles, "verified_prefix", prefix)


def offer_a_replica_without_verifying_it(patch: MonkeyPatch) -> None:
    patch.setattr(LocalRecovery, "_verify", lambda self, before, replica, block: replica)


def take_a_damaged_replica_for_torn(patch: MonkeyPatch) -> None:
    wrap(patch, files, "judge_chunk", lambda original, *args: replace(original(*args), damage=""))


def take_a_torn_replica_for_damaged(patch: MonkeyPatch) -> None:
    wrap(patch, files, "judge_chunk", lambda original, *args: replace(original(*args), damage="?"))


def report_no_damaged_header(patch: MonkeyPatch) -> None:
    def mark(original: Any, replicas: Any, replica: Any, reason: str) -> Any:
        return ".meta at offset" not in reason and original(replicas, replica, reason)

    wrap(patch, replica_map.ReplicaMap, "mark_corrupt", mark)


def fail_a_volume_for_one_inode(patch: MonkeyPatch) -> None:
    patch.setattr(files, "is_read_failure", lambda error: False)
    patch.setattr(replica_loader, "is_read_failure", lambda error: False)


def ignore_sync_on_close(patch: MonkeyPatch) -> None:
    def start(original: Any, *arguments: Any, **options: Any) -> None:
        original(*arguments, **options | {"sync_on_close": False})

    wrap(patch, OpenReplicas, "__init__", start)


def leave_no_trace_of_a_new_block(patch: MonkeyPatch) -> None:
    patch.setattr(OpenReplicas, "leave_trace", lambda self, opened: None)


def follow_every_delete_hint(patch: MonkeyPatch) -> None:
    def choose(original: Any, replicas: Any, datanodes: Any, hint: Any, **options: Any) -> Any:
        hinted = (storage for storage in replicas if storage.node is hint)
        return next(hinted, None) or original(replicas, datanodes, hint, **options)

    wrap(patch, removals, "choose_excess_replica", choose)
    patch.setattr(removals, "ensure", lambda *arguments: None)
    patch.setattr(Redundancy, "shortfall", lambda self, row, nodes: (0, 0))


def grant_more_than_the_site_allows(patch: MonkeyPatch) -> None:
    def begin(original: Any, grants: Any, *arguments: Any) -> Any:
        grants._settings.site_limits = frozenset()
        return original(grants, *arguments)

    wrap(patch, RepairGrants, "begin", begin)


def ask_for_repairs_only_at_regular_heartbeats(patch: MonkeyPatch) -> None:
    patch.setattr(RepairRequests, "answered", lambda self, reply: None)


def leave_misplaced_blocks_where_they_are(patch: MonkeyPatch) -> None:
    patch.setattr(Redundancy, "is_misplaced", lambda self, row: False)


def suspect_only_while_active(patch: MonkeyPatch) -> None:
    def start(original: Any, manager: Any, *arguments: Any) -> None:
        original(manager, *arguments)
        check = manager.suspicion.check
        manager.suspicion.check = lambda now_ms: check(now_ms) if manager.lifecycle.active else []

    wrap(patch, BlockManager, "__init__", start)


def suspect_most_datanodes(patch: MonkeyPatch) -> None:
    patch.setattr(suspicion, "MAJORITY", 1)


def send_writers_to_suspects(patch: MonkeyPatch) -> None:
    patch.setattr(DataNodeRegistry, "is_avoided_by_writers", lambda self, node: False)


def take_a_suspect_for_dead(patch: MonkeyPatch) -> None:
    def is_dead(original: Any, datanodes: Any, node: Any, now_ms: int) -> Any:
        return node.suspect or original(datanodes, node, now_ms)

    wrap(patch, DataNodeRegistry, "is_dead", is_dead)


def suspect_after_one_late_pulse(patch: MonkeyPatch) -> None:
    patch.setattr(suspicion.Suspicion, "_limit_ms", lambda self, watch: watch.link.pulse_ms)


def count_no_usage_in_images(patch: MonkeyPatch) -> None:
    patch.setattr(usage, "count_all", lambda namespace: None)


def freeze_the_copies_of_open_files(patch: MonkeyPatch) -> None:
    patch.setattr(growing_copies, "mark", lambda ns, row, copy: None)
