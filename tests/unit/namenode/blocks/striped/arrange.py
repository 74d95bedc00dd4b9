"""A block manager with one group, and DataNodes that carry out its commands on real bytes."""

from __future__ import annotations

import random
from dataclasses import replace

from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.namenode.blocks.host_lists import FOR_EVER_MS, HostEntry, HostLists
from hdfsd.protocol.erasure import coder, reconstruction
from hdfsd.protocol.erasure.layout import Layout, layout_of, unit_index
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import datanode, hdfs
from tests.support.real.units import encode
from tests.unit.namenode.blocks.conftest import World

GROUP_ID = BlockId(-(1 << 63) + 16)
INODE = InodeId(16400)
STAMP = GenStamp(1001)
CELL = 1024
RS_3_2 = Layout("rs", 3, 2, CELL)
RS_6_3 = Layout("rs", 6, 3, CELL)
NAMES = "abcdefghijklmnop"
DAMAGED = b"damaged"
States = hdfs.DatanodeInfoProto


class Groups(World):
    """`racks` has one letter for the rack of each DataNode. Unit 0 is on a, unit 1 on b, and so on,
    unless `stored` is false."""

    def __init__(self, nodes=6, *, layout=RS_3_2, length=None, racks="", stored=True, **settings):
        places = {name: f"/{rack}" for name, rack in zip(NAMES, racks)}
        super().__init__(racks=places, decommission_interval_ms=1, **settings)
        self.layout, self.blocks = layout, self.manager.blocks
        length = 2 * layout.stripe_bytes + CELL + 7 if length is None else length
        self.group = Block(GROUP_ID, length, STAMP)
        self.contents = encode(layout, random.Random(0).randbytes(length))
        self.disks = {}
        """The bytes of each DataNode's units, by index."""
        self.down = set()
        self.log = []
        """The commands carried out: their kind, the unit's index, and the DataNode that changed."""
        for name in NAMES[:nodes]:
            self.add_node(name)
        if stored:
            self.open_group(NAMES[: min(nodes, layout.units)])
            for index in layout.stored_indices(length):
                if index < nodes:
                    self.put(NAMES[index], index)
            self.close_group()

    def add_node(self, name, **options):
        self.disks[name] = {}
        return super().add_node(name, **options)

    def node(self, name):
        return self.manager.datanodes.get(f"uuid-{name}")

    def open_group(self, names=""):
        empty, targets = replace(self.group, num_bytes=0), [self.storage(name) for name in names]
        self.manager.edits.add_block(INODE, empty, 1, True, targets, layout=self.layout)

    def close_group(self):
        self.manager.edits.update_block(INODE, self.group, self.group, True)

    @property
    def row(self):
        return self.blocks.require_row(GROUP_ID)

    @property
    def census(self):
        return self.manager.redundancy.census(self.row)

    @property
    def figures(self):
        return self.manager.statistics.striped()

    def unit(self, index):
        return self.layout.unit(self.group, index)

    def put(self, name, index, content=None, **options):
        self.disks[name][index] = self.contents[index] if content is None else content
        length = len(self.disks[name][index])
        self.received(name, replace(self.unit(index), num_bytes=length), **options)

    def lose(self, *names):
        for name in names:
            for index in list(self.disks[name]):
                del self.disks[name][index]
                self.deleted(name, self.unit(index))

    def damage(self, name, *, named=None, indices=None):
        """Spoils the DataNode's unit, and reports that as a reader does."""
        (index,) = self.disks[name]
        self.disks[name][index] = DAMAGED
        self._report_bad(name, index, named, indices)

    def _report_bad(self, name, index, named=None, indices=None):
        bad = self.manager.locations.new_located_block(named or self.unit(index), (), 0)
        bad.locs.add().id.datanodeUuid = f"uuid-{name}"
        if indices:
            bad.blockIndices = indices
        self.manager.reports.report_bad_blocks([bad])

    def leave(self, names="", *, maintained=""):
        def entry(name):
            return HostEntry(self.node(name).ip)

        kept = [(entry(name), FOR_EVER_MS) for name in maintained]
        lists = HostLists(excluded=list(map(entry, names)), maintained=kept)
        self.manager.decommission.set_lists(lists)

    def report_all(self, name):
        self.full_report(name, [self.unit(index) for index in self.disks[name]])
        for index, content in self.disks[name].items():
            if content is DAMAGED:
                self._report_bad(name, index)

    def fail_over(self):
        self.manager.lifecycle.become_standby()
        self.activate()

    def located(self, **options):
        """Returns each location's index and DataNode, in the order of the reply."""
        return pairs(self.manager.locations.located_block(GROUP_ID, 0, **options))

    def run(self, rounds=6, *, ms=3_000):
        """Lets rounds pass, and returns the commands that were carried out in them."""
        start = len(self.log)
        for _ in range(rounds):
            self.tick(ms)
            for name in [name for name in self.disks if name not in self.down]:
                for command in self.heartbeat(name):
                    assert command.IsInitialized()
                    self._carry_out(name, command)
        return self.log[start:]

    def _carry_out(self, name, command):
        if command.HasField("registerCmd"):
            self.register(name)
            self.heartbeat(name)
            self.report_all(name)
        for task in command.blkECReconstructionCmd.blockECReconstructioninfo:
            assert task.targetDnInfos.datanodes[0].id.hostName == name
            self._rebuild(task)
        for at, block in enumerate(command.blkCmd.blocks):
            index = unit_index(int64(block.blockId))
            if command.blkCmd.action == datanode.BlockCommandProto.INVALIDATE:
                self.disks[name].pop(index, None)
                self.deleted(name, self.unit(index))
                self.log.append(("delete", index, name))
                continue
            for target in command.blkCmd.targets[at].datanodes:
                if self._can_read(name, index):
                    assert block.numBytes == len(self.disks[name][index])
                    self._write("copy", target, index, self.disks[name][index])

    def _can_read(self, name, index):
        return self.disks[name].get(index, DAMAGED) is not DAMAGED

    def _rebuild(self, task):
        layout, length = layout_of(task.ecPolicy), task.block.numBytes
        sources, targets = task.sourceDnInfos.datanodes, task.targetDnInfos.datanodes
        live, excluded = task.liveBlockIndices, task.excludeReconstructedIndices
        plan = reconstruction.plan(layout, length, live, excluded, len(targets))
        units = dict.fromkeys(range(layout.used_data_units(length), layout.data_units), b"")
        named = [(sources[at].id.hostName, index) for at, index in plan.sources]
        units |= {i: self.disks[name][i] for name, i in named if self._can_read(name, i)}
        if len(units) < layout.data_units:
            return
        rebuilt = coder.decode(layout, units, plan.targets)
        for target, index, content in zip(targets, plan.targets, rebuilt, strict=True):
            self._write(
                "rebuild", target, index, bytes(content[: layout.unit_bytes(length, index)])
            )

    def _write(self, kind, target, index, content):
        name = target.id.hostName
        if index in self.disks[name]:
            self.log.append(("refused", index, name))
        elif name not in self.down:
            self.put(name, index, content)
            self.log.append((kind, index, name))

    def check(self):
        """Checks that each unit is on one DataNode in service, and that all stored bytes equal a
        new encoding of the data."""
        running = {name: units for name, units in self.disks.items() if name not in self.down}
        for name, units in running.items():
            assert units == {index: self.contents[index] for index in units}, name
        staying = [list(units) for name, units in running.items() if self.node(name).in_service]
        wanted = self.layout.stored_indices(self.group.num_bytes)
        assert sorted(filter(None, staying)) == [[index] for index in wanted]
        assert self.figures[1:] == (0,) * 7


def pairs(located):
    hosts = [info.id.hostName for info in located.locs]
    return list(zip(located.blockIndices, hosts, strict=True))


def kinds(log):
    """Returns the kind and the index of each command, sorted."""
    return sorted(entry[:2] for entry in log)
