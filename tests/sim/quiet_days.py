"""Driver. A simulated HA cluster that passes weeks with one change an hour (`make sim-quiet`).

The retention has its defaults, and the cluster begins with as many segments as they allow. Rolls,
checkpoints and above all polls are rarer than by default, because a month has millions of them.
"""

from __future__ import annotations

import asyncio
import gc
import hashlib
import logging
import sys
from collections import Counter
from collections.abc import Sized
from dataclasses import dataclass
from typing import Any

import pytest

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import SPARE_BYTES
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.journal.editlog import files, segment
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.layout import COMMITTED_TXID
from hdfsd.namenode.blocks.manager_parts.suspicion import Suspicion
from hdfsd.namenode.edits import committer
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.cluster import INFO, JOURNAL_DIR, JOURNALNODES, Cluster
from simulator.ports.disk import SimDisk
from simulator.ports.file_pages import File
from simulator.ports.world import SimWorld
from tests.sim import one_client

HOUR_S, ROLLS_PER_HOUR, CHECKPOINT_HOURS, POLL_MS = 3_600, 3, 6, 1_800_000
RETAINED = "dfs.namenode.max.extra.edits.segments.retained"
RETAINED_DEFAULT = 10_000
PERIODS = {
    "dfs.ha.tail-edits.period": "1100s",
    "dfs.ha.log-roll.period": f"{HOUR_S // ROLLS_PER_HOUR}s",
    "dfs.namenode.checkpoint.period": f"{CHECKPOINT_HOURS * HOUR_S}s",
    "dfs.namenode.checkpoint.check.period": "600s",
    "hdfsd.namenode.disk.hang.timeout": str(10 * POLL_MS),
    "dfs.journalnode.sync.interval": str(2 * POLL_MS),
    "dfs.namenode.redundancy.interval.seconds": f"{POLL_MS}ms",
    **dict.fromkeys(
        (
            "dfs.namenode.reencrypt.sleep.interval",
            "dfs.namenode.lease-recheck-interval-ms",
            "dfs.namenode.path.based.cache.refresh.interval.ms",
            "dfs.namenode.resource.check.interval",
            "ha.health-monitor.check-interval.ms",
            "ipc.client.connection.maxidletime",
        ),
        str(POLL_MS),
    ),
}


@dataclass(frozen=True)
class Day:
    """This record counts what a cluster holds after a day, and the work of that day."""

    segments: int
    """The number of segments in the fullest directory; `images` is counted likewise."""
    images: int
    tasks: int
    allocations: int
    callbacks: int
    listed_names: int
    manifest_rows: int


def _current(machine: str) -> str:
    return JOURNAL_DIR if machine in JOURNALNODES else "/name/current"


class _FullCluster(Cluster):
    """A cluster that begins with all the segments that it may retain, and an image after them."""

    async def format(self) -> None:
        await super().format()
        txid = TxId(2 * int(self.options.get(RETAINED, RETAINED_DEFAULT)))
        edits = {
            files.finalized_name(first, first + 1): segment.header() + segment.empty_frames(first)
            for first in range(1, txid, 2)
        }
        name = files.image_name(txid)
        image = b"".join(save(self.new_namespace(), ImageHeader(INFO.storage.namespace_id, txid)))
        digest = files.md5_line(hashlib.md5(image).hexdigest(), name).encode()
        for machine in self.machines.values():
            more = {} if machine.name in JOURNALNODES else {name: image, f"{name}.md5": digest}
            entries = machine.platter.directory(_current(machine.name)).entries
            for file, data in (edits | more).items():
                # Each file has as many objects of its own as the one that will replace it, because
                # a difference would look like a leak.
                seeded = File(bytearray(data), bytearray(data), mtime_ms=machine.clock.wall_ms())
                if machine.name in JOURNALNODES:
                    seeded.spare = bytes(seeded.data[:SPARE_BYTES])
                    seeded.spare_mtime_ms = machine.clock.wall_ms()
                entries[file.encode().decode()] = seeded
            machine.platter.make_durable(_current(machine.name))
        await self.restart_journalnodes(1_000)


class QuietCluster:
    def __init__(
        self,
        patch: pytest.MonkeyPatch,
        seed: str,
        retained: int,
        day_hours: int,
        sizes: Sizes = ORDINARY,
    ) -> None:
        options = PERIODS | ({} if retained == RETAINED_DEFAULT else {RETAINED: str(retained)})
        self._cluster = _FullCluster(
            SimWorld(seed), options, session_ms=4 * POLL_MS, restart_ms=1_000
        )
        self._cluster.fixed_sizes = sizes
        self._retained, self._day_hours = retained, day_hours
        self._work = Counter[str]()
        self._hours = 0
        patch.setattr(committer, "CONFIRM_MS", POLL_MS)
        patch.setattr(Suspicion, "check_ms", POLL_MS)
        patch.setattr("hdfsd.journal.editlog.segment.PREALLOCATION_BYTES", 512)
        # Pings and the search for idle connections would be most of the remaining events.
        patch.setattr("hdfsd.protocol.rpc.server.RpcServer._schedule_idle_scan", lambda _: None)
        patch.setattr("hdfsd.protocol.rpc.calling.client._Link._schedule_ping", lambda _: None)
        self._count_results(patch, SimDisk, "list")
        self._count_results(patch, Acceptor, "manifest")

    def _count_results(self, patch: pytest.MonkeyPatch, owner: type, name: str) -> None:
        method = getattr(owner, name)

        def counted(*arguments: Any) -> Sized:
            found: Sized = method(*arguments)
            self._work[name] += len(found)
            return found

        patch.setattr(owner, name, counted)

    def run(self, days: int) -> None:
        """Passes the days, a failover and a restart. Raises AssertionError if a check fails."""

        async def story(proxy: NameNodeProxy) -> None:
            await proxy.call(
                "mkdirs", pb.MkdirsRequestProto(src="/0", masked=one_client.MODE, createParent=True)
            )
            first = None
            for number in range(1, days + 1):
                day = await self._day(proxy)
                print(f"day {number}: {day}", flush=True)  # noqa: T201
                if number > 1:  # The first day includes the start.
                    first = first or day
                    self._check(day, first)
            await self._fail_over_and_restart(proxy)

        one_client.run(self._cluster, story)

    async def _change(self, proxy: NameNodeProxy) -> None:
        """Renames the only directory, which fails if any earlier change is lost."""
        request = pb.RenameRequestProto(src=f"/{self._hours}", dst=f"/{self._hours + 1}")
        assert (await proxy.call("rename", request)).result, "a change is lost"
        self._hours += 1

    async def _day(self, proxy: NameNodeProxy) -> Day:
        cluster, loop = self._cluster, self._cluster.world.loop
        self._work.clear()
        steps = loop._steps
        for _ in range(self._day_hours):
            await self._change(proxy)
            await asyncio.sleep(HOUR_S)
        self._drop_records()
        allocations = sys.getallocatedblocks()
        await asyncio.sleep(30)  # A purge may be running, with all names in memory.
        stored = [
            one.platter.directory(_current(name)).entries for name, one in cluster.machines.items()
        ]
        return Day(
            segments=max(sum(name.startswith("edits") for name in names) for names in stored),
            images=max(sum(bool(files.parse_image(name)) for name in names) for names in stored),
            tasks=sum(len(lane.tasks) for lane in loop.lanes),
            allocations=min(allocations, sys.getallocatedblocks()),
            callbacks=loop._steps - steps,
            listed_names=self._work["list"],
            manifest_rows=self._work["manifest"],
        )

    def _drop_records(self) -> None:
        """Frees what the simulator itself has collected, which would look like a leak."""
        cluster, fabric = self._cluster, self._cluster.world.fabric
        for pipe in list(fabric._pipes):
            if pipe.sender.is_closing() and pipe.receiver.is_closing():
                fabric.leave(pipe)
        cluster.checker._ends.clear()
        cluster.checker._written.clear()
        for platter in cluster.checker.platters.values():
            never_synced = platter.file(f"{JOURNAL_DIR}/{COMMITTED_TXID}")
            never_synced.sync(never_synced.change_count)
        for lane in cluster.world.loop.lanes:
            lane.tasks = {task: None for task in lane.tasks if not task.done()}
        gc.collect()

    def _check(self, day: Day, first: Day) -> None:
        """Compares a day with its limits, and with the first ordinary day."""
        hours, segments_max = (
            self._day_hours,
            self._retained + (2 * CHECKPOINT_HOURS + 2) * ROLLS_PER_HOUR,
        )
        assert self._retained < day.segments <= segments_max, f"segments: {day}"
        assert day.images <= 3, f"images: {day}"
        assert day.tasks <= first.tasks + 20, f"tasks: {day} after {first}"
        # A segment that was written takes a few more objects than one that was loaded.
        assert day.allocations <= first.allocations + 15_000, f"memory: {day} after {first}"
        assert day.callbacks <= 1.2 * first.callbacks, f"callbacks: {day} after {first}"
        # A checkpoint lists three journals for their purge, and two name directories for the
        # image's lineage and twice for their purge. The daily scan lists both once more.
        names_max = (9 * (hours // CHECKPOINT_HOURS + 1) + 2) * (segments_max + 20)
        assert day.listed_names <= names_max, f"listings: {day}"
        # Six syncs see each new segment up to three times. On day 30 they compare all segments.
        rows_max = 6 * (segments_max + 3 * hours * ROLLS_PER_HOUR)
        assert day.manifest_rows <= rows_max, f"manifests: {day}"

    async def _fail_over_and_restart(self, proxy: NameNodeProxy) -> None:
        cluster = self._cluster
        (former,) = cluster.actives()
        session_end_s = 3 * HOUR_S  # The session of the lock is as slow as the polls.
        cluster.power_off(former)
        await asyncio.sleep(session_end_s)
        await self._change(proxy)
        for name in cluster.machines:
            if name != former:
                cluster.power_off(name)
        for name in cluster.machines:
            cluster.power_on(name)
        await asyncio.sleep(session_end_s)
        await self._change(proxy)
        txids = [state.applied_txid for state in one_client.states(cluster)]
        assert len(txids) == 2, "a NameNode does not start"
        assert max(txids) - min(txids) < 10, "the standby does not follow"


if __name__ == "__main__":
    logging.disable(logging.WARNING)
    with pytest.MonkeyPatch.context() as patched:
        QuietCluster(patched, sys.argv[1], RETAINED_DEFAULT, 24).run(30)
    print("The run has covered: 30 quiet days, a failover and a restart")  # noqa: T201
