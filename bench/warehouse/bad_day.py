"""Adapter. The events of the bad day, each of which is a row of the table."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Callable, Sequence
from contextlib import closing
from pathlib import Path
from time import monotonic
from typing import Any

from bench.clients.namenode_client import CLIENT_METHODS, USER, Connection
from bench.servers.cpu_time import cpu_s, own_cpu_s
from bench.servers.single_namenode import PATIENCE_S
from bench.warehouse import table
from bench.warehouse.datanodes import DataNode, ip_of
from bench.warehouse.history import AREAS, DAYS, LOGS, RACK_NODES, RAW, REPLAYED, TOP, History
from bench.warehouse.meter import ROUND_S, Meter
from bench.warehouse.namenode import Standby
from hdfsd.protocol.wire.services import HA_SERVICE_PROTOCOL, NAMENODE_PROTOCOL, PROTOCOLS

REPORT_LEASES, WARMUP_HEARTBEATS, POLL_S = 6, 20, 0.25
LACKING_SHARE = 0.12
"""The share of the blocks that must lack replicas before the loss of a rack counts as noticed."""


async def _report(nodes: Sequence[DataNode]) -> None:
    waiting = iter(nodes)

    async def in_turn() -> None:
        for node in waiting:
            await node.report()

    await asyncio.gather(*(in_turn() for _ in range(REPORT_LEASES)))


class BadDay:
    def __init__(self, namenode: Standby, history: History, meter: Meter) -> None:
        self._namenode, self._history, self._meter = namenode, history, meter
        self._call, self._row = namenode.call, meter.row
        self._nodes = [DataNode(*one, namenode.address) for one in enumerate(history.replicas)]

    async def run(self, edits: Path, results: table.Results) -> None:
        namenode = self._namenode
        async with self._row("a standby replays Spark's jobs"):
            Path(shutil.copy(edits, namenode.directory)).rename(namenode.shared / edits.name)
            await self._until("getFileInfo", lambda reply: reply.HasField("fs"), src=REPLAYED)
        self._meter.subtract_idling()
        async with asyncio.TaskGroup() as group:
            heartbeats = [group.create_task(node.run()) for node in self._nodes]
            await self._first_reports()
            results.costs[table.FULL] = await asyncio.to_thread(namenode.needed_mib)
            for part in (self._failover, self._reads, self._save, self._racks, self._deletions):
                await part()
            for task in heartbeats:
                task.cancel()
        self._meter.subtract_idling()
        results.blocks_left = namenode.bean()["BlocksTotal"]

    async def _until(self, method: str, holds: Callable[[Any], bool], **fields: Any) -> None:
        async with asyncio.timeout(PATIENCE_S):
            while not holds(await self._call(method, **fields)):  # noqa: ASYNC110
                await asyncio.sleep(POLL_S)

    async def _first_reports(self) -> None:
        present = self._nodes[:-1]
        for node in present:
            await node.join()
        for node in present * WARMUP_HEARTBEATS:
            await node.beat()
        await self._meter.calibrate()
        async with self._row(table.REPORTS[0]):
            await _report(present)
        assert self._namenode.bean()["BlocksTotal"] == self._history.blocks

    async def _failover(self) -> None:
        async with self._row("failover, with the check of all blocks"):
            await self._until("setSafeMode", lambda reply: not reply.result, action="SAFEMODE_GET")
            await self._call("transitionToActive", HA_SERVICE_PROTOCOL, reqInfo={"reqSource": 0})
            await self._until("getFsStats", lambda _: any(node.copies for node in self._nodes))
        async with self._row("one DataNode returns"):
            await self._nodes[-1].report()
        async with self._row(table.REPORTS[1]):
            await _report(self._nodes)

    async def _reads(self) -> None:
        async with self._row("`fsck /`"):
            said = await asyncio.to_thread(self._namenode.page, f"/fsck?ugi={USER}&path=/")
            assert "is HEALTHY" in said
        async with self._row("`count /`, three times"):
            for _ in range(3):
                assert (await self._call("getContentSummary", path="/")).summary.fileCount
        method = PROTOCOLS[NAMENODE_PROTOCOL].methods["getBlocks"]
        async with self._row("the balancer's `getBlocks`, 1,000 times"):
            with closing(await Connection.open(self._namenode.address, NAMENODE_PROTOCOL)) as link:
                for node in self._nodes * 10:
                    asked = node.registration.datanodeID
                    request = method.request(datanode=asked, size=2 << 30, minBlockSize=10 << 20)
                    assert (await link.call(method, request, PATIENCE_S)).blocks.blocks

    async def _save(self) -> None:
        """hdfsd's first child saves the image, so its end separates the save from the check."""
        namenode, pid = self._namenode, self._namenode.pid
        async with self._row(table.CHECKPOINT):
            await self._call("setSafeMode", action="SAFEMODE_ENTER")
            began_s, before_s, ended_s = monotonic(), namenode.cpu_s(), cpu_s(pid) - own_cpu_s(pid)
            saving = asyncio.create_task(self._call("saveNamespace"))
            while not saving.done() and cpu_s(pid) - own_cpu_s(pid) < ended_s + 0.015:
                await asyncio.wait([saving], timeout=0.01)
            self._meter.add(table.SAVE, namenode.cpu_s() - before_s, monotonic() - began_s)
            await saving
            await self._call("setSafeMode", action="SAFEMODE_LEAVE")

    async def _racks(self) -> None:
        lacking, rack = self._history.blocks * LACKING_SHARE, self._nodes[:RACK_NODES]
        async with self._row(table.RACK[0]):
            await asyncio.gather(*(node.die() for node in rack))
            await self._until("getFsStats", lambda reply: reply.under_replicated > lacking)
        async with self._row(table.RACK[1]):
            await _report(rack)
        async with self._row(table.RACK[2]):
            await self._exclude(range(RACK_NODES, 2 * RACK_NODES))
            await self._until("getFsStats", lambda reply: reply.under_replicated > lacking)
        async with self._row("the decommission is called off"):
            await self._exclude(())
            await asyncio.sleep(ROUND_S)

    async def _exclude(self, numbers: Sequence[int]) -> None:
        (self._namenode.conf / "exclude").write_text("\n".join(map(ip_of, numbers)))
        await self._call("refreshNodes")

    async def _deletions(self) -> None:
        method = CLIENT_METHODS["setReplication"]
        async with self._row("`setrep -R 2` of a tenth"):
            with closing(await Connection.open(self._namenode.address)) as link:
                for area, path, names in self._history.partitions:
                    if AREAS[area] == RAW:
                        asked = (method.request(src=f"{path}/{n}", replication=2) for n in names)
                        await asyncio.gather(*(link.call(method, one, PATIENCE_S) for one in asked))
            await self._await_deletions()
        for title, path in ("a tenth", LOGS), ("a tenth under snapshots", AREAS[2]):
            async with self._row(f"deleting {title}"):
                assert (await self._call("delete", src=path, recursive=True)).result
                await self._await_deletions()
        for title, days in ("oldest snapshot", range(1)), ("other snapshots", range(1, DAYS + 1)):
            async with self._row(f"deleting the {title}"):
                for day in days:
                    await self._call("deleteSnapshot", snapshotRoot=TOP, snapshotName=f"day{day}")
                await self._await_deletions()

    async def _await_deletions(self) -> None:
        """Waits until no deletion is pending and none has arrived during a quiet round."""
        before = -1
        while before != (before := sum(node.deletions for node in self._nodes)):
            await self._meter.settle()
            await self._until("getFsStats", lambda reply: not reply.pending_deletion_blocks)
