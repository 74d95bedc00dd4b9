"""Measures the periodic jobs of a NameNode, except those of its edit log and checkpoints."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from functools import partial

from bench.age.job_cost import JobCost, cost_of_call, cost_of_steps
from bench.age.loop_cost import cost_on_loop
from hdfsd.base.paths import ZONE_XATTR
from hdfsd.base.ports.http import HttpRequest
from hdfsd.base.tokens import DelegationKey, DelegationTokenIdentifier
from hdfsd.io.process.gc_tuning import sparing_collector
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import XATTR_RAW, CacheDirective, CachePool, XAttr
from hdfsd.namenode.blocks.events import WINDOW_MS
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.blocks.summaries.datanode_totals import node_totals
from hdfsd.namenode.namespace.mutate.reencryption import next_zone
from hdfsd.protocol.security.tokens.delegation import DAY_MS, RECENT_KEYS
from hdfsd.protocol.wire.messages import hdfs
from tests.support.fakes.driven_namenode import DrivenNameNode
from tests.support.fakes.small_namenode import CLIENT
from tests.support.http_requests import nothing


class _Link:
    """The connection of a DataNode that sends pulses."""

    heard_ms, pulse_ms, is_lossy = 0, 500, False


class _MeasuredNameNode(DrivenNameNode):
    def tick(self, job: str, size: str) -> JobCost:
        return cost_of_steps(f"NameNode: {job}", size, self.blocks.tick(self.clock.ms))

    def scrapes(self, size: str) -> Iterator[JobCost]:
        for path in ("/metrics", "/prom", "/jmx"):
            answer = self.pages.handle(HttpRequest("GET", path, {}, {}, nothing()))
            yield cost_on_loop(f"NameNode: `{path}`", size, answer)


def measure(scale: float = 1.0) -> Iterator[JobCost]:
    for jobs in (_open_files, _repairs, _snapshots, _tokens_and_calls, _homes):
        with sparing_collector():
            yield from jobs(_MeasuredNameNode(scale))
        gc.unfreeze()
        gc.collect()


def _open_files(node: _MeasuredNameNode) -> Iterator[JobCost]:
    blocks, files, retired = node.blocks, node.scaled(100_000), node.scaled(5_000)
    live = [f"live{number}" for number in range(node.scaled(1_000))]
    node.add_nodes(*live, *(f"retired{number}" for number in range(retired)))
    node.wait(blocks.settings.dead_after_ms + 1, live)
    list(blocks.tick(node.clock.ms))
    for later_ms in (0, WINDOW_MS):  # Otherwise a later job would log these deaths.
        blocks.events.take(node.clock.ms + later_ms)
    size = f"{len(live):,} live and {retired:,} retired DataNodes"
    yield node.tick("check of DataNodes and blocks", size)
    for one in blocks.datanodes.live():
        blocks.suspicion.listen(one.uuid, _Link())
    yield cost_of_call("NameNode: suspicion", size, lambda: blocks.suspicion.check(node.clock.ms))
    yield cost_of_steps("NameNode: sample for graphs", size, node_totals(blocks, node.clock.ms))
    for number in range(files):
        first = number % (len(live) - 2)
        block = node.create(f"/f{number:06}", closes=False)
        blocks.writes.set_expected(block.block_id, blocks.datanodes.storages[first : first + 3])
    size = f"{files:,} open files"
    yield from node.scrapes(f"{size}, {len(live) + retired:,} DataNodes")
    leaving = [HostEntry(one.ip) for one in blocks.datanodes.live()[: node.scaled(40)]]
    blocks.decommission.set_lists(HostLists(excluded=leaving))
    yield node.tick("decommissioning", f"{len(leaving)} DataNodes, {size}")
    yield cost_on_loop("NameNode: leases", size, node.monitors.check_leases())
    node.wait(node.ns.leases.hard_limit_ms, live)
    for holder in node.ns.leases.hard_expired(node.clock.ms)[files // 5 :]:
        node.ns.leases.renew(holder, node.clock.ms)
    yield cost_on_loop("NameNode: leases", f"{size}, a fifth expired", node.monitors.check_leases())
    gc.collect()
    # A busy daemon collects after about as much work as this (gc_tuning.collect_while_busy).
    for number in range(node.scaled(5_000)):
        node.create(f"/g{number:06}", closes=False)
    yield cost_of_call("NameNode: garbage collection", size, gc.collect)


def _repairs(node: _MeasuredNameNode) -> Iterator[JobCost]:
    blocks, count = node.blocks, node.scaled(20_000)
    names = [f"node{number}" for number in range(2 * node.scaled(500))]
    node.add_nodes(*names)
    for number in range(count):
        node.received(node.create(f"/f{number:06}"), names[number % len(names)])
    yield node.tick("orders of copies", f"{count:,} blocks, {len(names):,} DataNodes")
    for _ in range(count // len(names)):
        node.wait(blocks.settings.heartbeat_interval_ms, names)
        list(blocks.tick(node.clock.ms))
    lost, pending = node.scaled(40), blocks.redundancy.pending.count
    node.wait(blocks.settings.dead_after_ms + 1, names[lost:])
    yield node.tick("dead DataNodes and overdue copies", f"{lost} DataNodes, {pending:,} blocks")


def _snapshots(node: _MeasuredNameNode) -> Iterator[JobCost]:
    """Each directory is a zone, and its oldest snapshot has files that no other one has."""
    roots, each, files = [f"/d{one}" for one in range(10)], node.scaled(3_000), node.scaled(10_000)
    zone = hdfs.ZoneEncryptionInfoProto(
        suite=hdfs.AES_CTR_NOPADDING, cryptoProtocolVersion=hdfs.ENCRYPTION_ZONES, keyName="key"
    )
    for root in roots:
        node.mkdir(root)
        node.replay(ops.SetXAttrOp(root, (XAttr(XATTR_RAW, ZONE_XATTR, zone.SerializeToString()),)))
        node.replay(ops.AllowSnapshotOp(root))
        node.mkdir(f"{root}/old")
        for number in range(files if root == roots[0] else 1):
            node.create(f"{root}/old/f{number:06}")
        node.replay(ops.CreateSnapshotOp(root, "s0", 1))
        node.replay(ops.DeleteOp(f"{root}/old", 1))
        list(node.state.free_waiting())
        for number in range(1, each):
            node.replay(ops.CreateSnapshotOp(root, f"s{number}", 1))
    size = f"{node.ns.snapshots.count:,} snapshots"
    yield from node.scrapes(size)
    yield cost_of_call("NameNode: search for re-encryptions", size, partial(next_zone, node.ns))
    node.replay(ops.DeleteSnapshotOp(roots[0], "s0", 1))
    size = f"{files:,} files, {size}"
    yield cost_of_steps("NameNode: freeing a deleted snapshot", size, node.state.free_waiting())


def _tokens_and_calls(node: _MeasuredNameNode) -> Iterator[JobCost]:
    tokens, calls, now_ms = node.scaled(100_000), node.scaled(1_000_000), node.clock.wall_ms()

    def roll_key() -> None:
        key = DelegationKey(node.ns.retained.delegation_key_id + 1, now_ms, b"secret")
        node.replay(ops.UpdateMasterKeyOp(key))

    for _ in range(RECENT_KEYS):
        roll_key()
    for number in range(tokens):
        token = DelegationTokenIdentifier(f"user{number}", "yarn", "", now_ms, now_ms, number, 1)
        node.replay(ops.GetDelegationTokenOp(token, now_ms))
    for number in range(calls):
        node.state.retry.add(CLIENT, number, None, node.clock.ms)
    node.clock.ms += DAY_MS
    size = f"{tokens:,} tokens"
    yield cost_of_call("NameNode: new master key", size, roll_key)
    yield cost_of_steps("NameNode: expired tokens", size, node.tokens.remove_expired())
    steps = node.state.forget_expired_calls(node.clock.ms)
    yield cost_of_steps("NameNode: retry cache", f"{len(node.state.retry):,} calls", steps)


def _homes(node: _MeasuredNameNode) -> Iterator[JobCost]:
    users, directives = node.scaled(30_000), node.scaled(10_000)
    node.mkdir("/user")
    node.replay(ops.AddCachePoolOp(CachePool("pool", "hdfs", "hdfs", 0o755, 1 << 60, 1 << 60, 1)))
    for number in range(users):
        home = f"/user/u{number:06}"
        for below in ("", "/.Trash", "/.Trash/Current", "/.Trash/200101000000"):
            node.mkdir(home + below)
        if number % 10 == 0:
            node.replay(ops.AllowSnapshotOp(home))
        if number < directives:
            node.create(f"{home}/cached")
            directive = CacheDirective(number + 1, home, 1, "pool", 1 << 60)
            node.replay(ops.AddCacheDirectiveInfoOp(directive))
    size = f"{users:,} homes, a tenth snapshottable"
    yield cost_on_loop("NameNode: trash", size, node.monitors.trash.empty_all())
    steps = node.state.caching.scan(node.clock.wall_ms(), assigns=True)
    yield cost_of_steps("NameNode: cache directives", f"{directives:,} directives", steps)
