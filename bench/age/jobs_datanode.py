"""Measures the periodic jobs of a DataNode, and what its reports cost a NameNode.

A usual DataNode has 12 volumes and 500,000 replicas. The reports need no files. The scanners get
some directories that are as full as those of a DataNode of ten times that size.
"""

from __future__ import annotations

import asyncio
import itertools
import tempfile
import threading
from array import array
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any, cast

from bench.age.job_cost import JobCost, cost_of_call, cost_of_steps
from bench.age.loop_cost import cost_on_loop
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.ids import BlockId, GenStamp, NamespaceInfo, NodeId, StorageInfo
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.namenodes.actor import Actor
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.namenodes.recoverer import Recoverer
from hdfsd.datanode.replicas import layout
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.columns import ReplicaColumns, ReplicaListing
from hdfsd.datanode.replicas.dataset import Copier, ReplicaListener
from hdfsd.datanode.replicas.outliers import WINDOW_MS, WINDOWS, Averages, find_outliers
from hdfsd.datanode.upkeep.block_scanner import ScanSettings, VolumeScan
from hdfsd.datanode.upkeep.directory_scanner import DirectoryScanner
from hdfsd.datanode.volumes.store import Store
from hdfsd.io.clock import RealClock
from hdfsd.io.files.disk import RealDisk
from hdfsd.io.process.gc_tuning import sparing_collector
from hdfsd.io.randomness import RealDice
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.replica_state import ReplicaState

VOLUMES, REPLICAS, FILES, PEERS = 12, 5_000_000, 20_000, 2_000
FIRST_ID, ID_STEP, STAMP = 5 << 30, 1_001, GenStamp(6 << 30)
INFO = NamespaceInfo(StorageInfo(-67, 1, 0, "CID-1"), "BP-1-127.0.0.1-1")
ADDRESSES = messages.DataNodeAddresses("127.0.0.1", "localhost", 9866, 9864, 9867)
SITE = {"fs.defaultFS": "hdfs://localhost:8020"}


class _Outside:
    """An idle data port, and a connection that keeps the requests."""

    copies_running = transfers_running = 0

    def __init__(self) -> None:
        self.requests: list[bytes] = []

    def send_now(
        self, method: str, request: bytes, deadline_ms: int, waiter: asyncio.Future[Any]
    ) -> None:
        self.requests.append(request)
        waiter.get_loop().call_soon(waiter.set_result, datanode.BlockReportResponseProto())


def measure(scale: float = 1.0) -> Iterator[JobCost]:
    with sparing_collector(), _store(VOLUMES) as store:
        yield from _reports(store, scale)
    with sparing_collector(), _store(1) as store:
        yield from _scans(store, scale)
    peers, averages = int(PEERS * scale), Averages()
    for window, peer in itertools.product(range(WINDOWS), range(peers)):
        averages.add(str(peer), peer % 7, window * WINDOW_MS)
    yield cost_of_call(
        "DataNode: report of slow peers",
        f"{peers:,} peers",
        lambda: find_outliers(averages.by_name(WINDOWS * WINDOW_MS), fast_ms=5, least=1),
    )


@contextmanager
def _store(count: int) -> Iterator[Store]:
    with tempfile.TemporaryDirectory() as top, ExitStack() as stack:
        paths = [f"{top}/{number}" for number in range(count)]
        opened = (Volume.open(path, "DISK", mode=0o700, lock=RealDisk().lock) for path in paths)
        volumes = [stack.enter_context(closing(volume)) for volume in opened]
        store = Store(volumes, cast("ReplicaListener", None))
        asyncio.run(store.attach(INFO))
        yield store


def _column(value: int, count: int) -> array[int]:
    return array("q", [value]) * count


def _fill(store: Store, ids: range) -> None:
    for number, volume in enumerate(store.volumes):
        listing, own = ReplicaListing(), sorted(ids[number::VOLUMES], key=layout.directory_key)
        for key, group in itertools.groupby(own, layout.directory_key):
            count = len(found := array("q", group))
            columns = found, _column(1, count), _column(STAMP, count)
            listing.columns[key] = ReplicaColumns(volume.storage_id, *columns)
        store._replicas.add_volume(volume, listing)


def _reports(store: Store, scale: float) -> Iterator[JobCost]:
    ids = range(FIRST_ID, FIRST_ID + int(REPLICAS * scale) * ID_STEP, ID_STEP)
    _fill(store, ids)
    outside = _Outside()
    actor = Actor(
        NodeId("nn1"),
        cast("RpcClient", outside),
        store,
        Nameservice(store, cast("Copier", outside), cast("Recoverer", None), ADDRESSES),
        settings=DataNodeSettings.from_configuration(Configuration.parse([], SITE)).actor,
        clock=RealClock(),
        dice=RealDice(),
    )
    node = messages.registration(ADDRESSES, store.datanode_uuid, INFO)
    size = f"{len(ids):,} replicas on {VOLUMES} volumes"
    yield cost_of_call("DataNode: heartbeat", size, lambda: actor._heartbeat_request(node))
    yield cost_on_loop("DataNode: full block report", size, actor._report_all(node))

    # A NameNode handles each volume's report by itself, so one volume stands for all.
    ids, request = ids[::VOLUMES], datanode.BlockReportRequestProto.FromString(outside.requests[0])
    del request.reports[1:]
    manager, size = _namenode(ids), f"one volume with {len(ids):,} replicas"
    manager.heartbeats.register(node, ADDRESSES.ip, 0)
    for which in ("first", "later"):
        report = manager.reports.process_report(request, 0, 0)
        yield cost_of_steps(f"NameNode: {which} full block report", size, report)

    outside.requests.clear()
    changed = ids[: int(ORDINARY.queued_changes * scale)]
    for replica in filter(None, (store.find(BlockId(block_id)) for block_id in changed)):
        actor.replica_changed(BlockChange.of(replica, BlockStatus.RECEIVED))
    size, sending = f"{len(changed):,} changes", actor._report_changes(node)
    yield cost_on_loop("DataNode: incremental block reports", size, sending)
    sent = map(datanode.BlockReceivedAndDeletedRequestProto.FromString, outside.requests)
    steps = map(manager.reports.received_and_deleted, sent, itertools.repeat(0))
    yield cost_of_steps("NameNode: incremental block reports", size, steps)


def _namenode(ids: range) -> BlockManager:
    manager, ones = BlockManager(BlockSettings(), RealDice(), INFO), _column(1, len(ids))
    columns = array("q", ids), _column(STAMP, len(ids)), ones, ones, array("h", [1]) * len(ids)
    manager.edits.add_complete_blocks(*(column.tobytes() for column in columns))
    manager.lifecycle.finish_loading(0)
    return manager


def _scans(store: Store, scale: float) -> Iterator[JobCost]:
    """Measures the scanners. They run in threads, and can hold up the event loop only while they
    have the lock of the replicas or are in one call of C, so a step is an upper limit."""
    (volume,), checksum, count = store.volumes, ChunkChecksum(), int(FILES * scale)
    per_directory = REPLICAS // VOLUMES // 1024
    for number in range(max(1, int(1024 * scale))):
        Path(volume.directory_of(_id_in(number), ReplicaState.FINALIZED)).mkdir(parents=True)
    for number in range(count):
        block_id = _id_in(*divmod(number, per_directory))
        directory = Path(volume.directory_of(block_id, ReplicaState.FINALIZED))
        (directory / layout.block_name(block_id)).write_bytes(b"x")
        meta = checksum.meta_header() + checksum.crcs(b"x")
        (directory / layout.meta_name(block_id, STAMP)).write_bytes(meta)
    store._replicas.load(volume)
    size = f"{count:,} replicas of one byte, {per_directory} in a directory"

    scanner = DirectoryScanner(store, interval_ms=1)
    whole = cost_of_call("DataNode: directory scan", size, lambda: scanner._scan_volume(volume))
    locked = cost_of_call("", "", lambda: store.reconcile(volume, _id_in(0)))
    yield JobCost(whole.job, size, whole.round_time, locked.longest_hold)

    scan = VolumeScan(store, volume, ScanSettings(1, 1 << 60), threading.Event())
    yield cost_of_steps("DataNode: block scan", size, map(VolumeScan._step, [scan] * (count + 1)))


def _id_in(directory: int, number: int = 0) -> BlockId:
    """Returns an id that belongs in one of a volume's 1,024 directories."""
    return BlockId(FIRST_ID + (number << 21) + (directory // 32 << 16) + (directory % 32 << 8))
