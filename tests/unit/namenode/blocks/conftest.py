"""A BlockManager with simulated DataNodes; the tests send their heartbeats and reports."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from hdfsd.base.config.replicas.blocks import BlockSettings, SafemodeSettings
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId, NamespaceInfo, StorageInfo
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.protocol.wire.messages import datanode, hdfs
from hdfsd.protocol.wire.repair_room import offer_room
from tests.support import datanodes

POOL = "BP-1-127.0.0.1-1"
INFO = NamespaceInfo(StorageInfo(-67, 77, 0, "CID-1"), POOL)
FIRST = 1073741825
TERABYTE = 1 << 40
RECEIVING, RECEIVED, DELETED = 1, 2, 3


def registration(name, number, *, cluster="CID-1", ip=""):
    return datanodes.registration(name, number, cluster=cluster, ip=ip, c_time=0)


class SeededDice:
    def __init__(self, seed=0):
        self._random = random.Random(seed)

    def below(self, limit):
        return self._random.randrange(limit)

    def fraction(self):
        return self._random.random()

    def pick(self, items):
        return self._random.choice(items)

    def shuffle(self, items):
        self._random.shuffle(items)

    def token(self, count):
        return self._random.randbytes(count)


def block(number, length=100, stamp=1001):
    return Block(BlockId(FIRST + number), length, GenStamp(stamp))


def varint(value):
    out = bytearray()
    while value > 127:
        out.append(value & 127 | 128)
        value >>= 7
    out.append(value)
    return bytes(out)


def encode_replicas(replicas):
    """The compact form of (id, length, stamp, state) rows."""
    return b"".join(
        varint((r[0] << 1 ^ r[0] >> 63) & (1 << 64) - 1) + b"".join(varint(v) for v in r[1:])
        for r in replicas
    )


class World:
    """DataNodes are addressed by name; each has the storages `<name>-s0`, `<name>-s1` …"""

    POOL, INFO, FIRST, Dice = POOL, INFO, FIRST, SeededDice
    RECEIVING, RECEIVED, DELETED = RECEIVING, RECEIVED, DELETED
    block = staticmethod(block)
    registration = staticmethod(registration)
    encode_replicas = staticmethod(encode_replicas)
    varint = staticmethod(varint)

    def __init__(self, *, active=True, seed=0, racks=None, column_rows_min=None, **settings):
        settings = {"safemode": SafemodeSettings(extension_ms=0), **settings}
        self.settings = BlockSettings(**settings)
        if column_rows_min is not None:
            self.settings.sizes = replace(self.settings.sizes, block_columns_from=column_rows_min)
        self.manager = BlockManager(self.settings, SeededDice(seed), INFO, racks)
        self.now_ms = 1_000
        self.registrations = {}
        self.storage_counts = {}
        self.types = {}
        self.manager.lifecycle.finish_loading(self.now_ms)
        if active:
            self.activate()

    def activate(self):
        for _ in self.manager.lifecycle.become_active(self.now_ms):
            pass

    def add_node(self, name, *, storages=1, remaining=TERABYTE, xceivers=0, report=True, types=()):
        """Registers a DataNode, sends a heartbeat and, with `report`, an empty full report.
        `types` gives it one storage of each of these types."""
        storages = len(types) or storages
        self.types.update({f"{name}-s{index}": each for index, each in enumerate(types)})
        number = len(self.registrations) + 1
        self.registrations[name] = registration(name, number)
        self.storage_counts[name] = storages
        self.register(name)
        self.heartbeat(name, remaining=remaining, xceivers=xceivers)
        if report:
            for index in range(storages):
                self.full_report(name, [], storage=index)
        return self.manager.datanodes.get(f"uuid-{name}")

    def described(self, name, index):
        storage_id = f"{name}-s{index}"
        storage_type = self.types.get(storage_id, hdfs.DISK)
        return hdfs.DatanodeStorageProto(storageUuid=storage_id, storageType=storage_type)

    def register(self, name):
        reg = self.registrations[name]
        self.registrations[name] = self.manager.heartbeats.register(
            reg, reg.datanodeID.ipAddr, self.now_ms
        )

    def heartbeat(
        self, name, *, remaining=TERABYTE, xceivers=0, xmits=0, failed=(), lease=False, room=None
    ):
        """Returns the commands. `failed`: indexes of the storages to report as failed."""
        request = datanode.HeartbeatRequestProto(
            registration=self.registrations[name],
            xceiverCount=xceivers,
            xmitsInProgress=xmits,
            requestFullBlockReportLease=lease,
            reports=[
                hdfs.StorageReportProto(
                    storageUuid=f"{name}-s{index}",
                    storage=self.described(name, index),
                    capacity=2 * TERABYTE,
                    dfsUsed=TERABYTE // 2,
                    remaining=remaining,
                    blockPoolUsed=TERABYTE // 4,
                    failed=index in failed,
                )
                for index in range(self.storage_counts[name])
            ],
        )
        if room is not None:
            offer_room(request, room)
        commands, self.lease = self.manager.heartbeats.heartbeat(
            request, self.now_ms, 1_700_000_000_000
        )
        return commands

    def lifeline(self, name):
        request = datanode.HeartbeatRequestProto(
            registration=self.registrations[name],
            reports=[
                hdfs.StorageReportProto(
                    storageUuid=f"{name}-s{index}",
                    storage=self.described(name, index),
                    remaining=TERABYTE,
                )
                for index in range(self.storage_counts[name])
            ],
        )
        self.manager.heartbeats.lifeline(request, self.now_ms, 0)

    def commanded_deletions(self, *names):
        """Ids of the blocks that these nodes must delete, after a lifeline from every node."""
        self.now_ms += 1
        for name in self.registrations:
            self.lifeline(name)
        return sorted(block_id for name in names for block_id in deletions(self.heartbeat(name)))

    def report_request(self, name, replicas, *, storage=0, lease=0):
        return datanode.BlockReportRequestProto(
            registration=self.registrations[name],
            blockPoolId=POOL,
            reports=[
                datanode.StorageBlockReportProto(
                    storage=self.described(name, storage),
                    numberOfBlocks=len(replicas),
                    blocksBuffers=[encode_replicas(replicas)],
                )
            ],
            context=datanode.BlockReportContextProto(totalRpcs=1, curRpc=0, id=1, leaseId=lease),
        )

    def full_report(self, name, replicas, *, storage=0, lease=0):
        """`replicas`: Blocks (finalized) or (Block, state)."""
        rows = []
        for replica in replicas:
            what, state = replica if isinstance(replica, tuple) else (replica, 0)
            rows.append((what.block_id, what.num_bytes, what.gen_stamp, state))
        request = self.report_request(name, rows, storage=storage, lease=lease)
        steps = self.manager.reports.process_report(request, self.now_ms, 0)
        while True:
            try:
                next(steps)
            except StopIteration as done:
                return done.value

    def change(self, name, status, what, *, storage=0, hint=""):
        """Sends an incremental report for one block."""
        self.manager.reports.received_and_deleted(
            datanode.BlockReceivedAndDeletedRequestProto(
                registration=self.registrations[name],
                blockPoolId=POOL,
                blocks=[
                    datanode.StorageReceivedDeletedBlocksProto(
                        storageUuid=f"{name}-s{storage}",
                        storage=self.described(name, storage),
                        blocks=[
                            datanode.ReceivedDeletedBlockInfoProto(
                                block=hdfs.BlockProto(
                                    blockId=what.block_id & (1 << 64) - 1,
                                    genStamp=what.gen_stamp,
                                    numBytes=what.num_bytes,
                                ),
                                status=status,
                                deleteHint=hint,
                            )
                        ],
                    )
                ],
            ),
            self.now_ms,
        )

    def received(self, name, what, **kwargs):
        self.change(name, RECEIVED, what, **kwargs)

    def add_replicas(self, names, what):
        """Lets these nodes report a replica, and adds those that do not exist yet."""
        for name in names:
            if self.manager.datanodes.get(f"uuid-{name}") is None:
                self.add_node(name)
        for name in names:
            self.received(name, what)

    def deleted(self, name, what, **kwargs):
        self.change(name, DELETED, what, **kwargs)

    def tick(self, ms=3_000):
        self.now_ms += ms
        for _ in self.manager.tick(self.now_ms):
            pass

    def obey(self, *silent):
        """Lets one round pass, in which all nodes but the silent ones carry out their commands.
        Returns the block ids and target names of the copies."""
        self.tick()
        copies = []
        blocks = self.manager.blocks
        for name in [name for name in self.registrations if name not in silent]:
            commands = self.heartbeat(name)
            for command in (each.blkCmd for each in commands):
                for proto, targets, ids in zip(
                    command.blocks, command.targets, command.targetStorageUuids
                ):
                    what = blocks.block(blocks.require_row(proto.blockId))
                    for node, storage_id in zip(targets.datanodes, ids.storageUuids):
                        if node.id.hostName not in silent:
                            index = int(storage_id.rpartition("-s")[2])
                            self.received(node.id.hostName, what, storage=index)
                            copies.append((what.block_id, node.id.hostName))
            for block_id in deletions(commands):
                self.deleted(name, blocks.block(blocks.require_row(block_id)))
        return copies

    def add_block(self, number=0, *, replication=3, length=100, stamp=1001, open_=False):
        what = block(number, length, stamp)
        self.manager.edits.add_block(InodeId(16386 + number), what, replication, open_)
        return what

    def storage(self, name, index=0):
        return self.manager.datanodes.get(f"uuid-{name}").storages[f"{name}-s{index}"]

    def holders(self, what):
        """Names of the nodes that have a finalized replica according to the block map."""
        row = self.manager.blocks.row(what.block_id)
        return sorted(s.node.host for s in self.manager.blocks.holders(row))

    def counts(self, what):
        return self.manager.redundancy.counts(self.manager.blocks.require_row(what.block_id))


def deletions(commands):
    """Block ids in the INVALIDATE commands."""
    return sorted(
        proto.blockId
        for command in commands
        if command.HasField("blkCmd")
        and command.blkCmd.action == datanode.BlockCommandProto.INVALIDATE
        for proto in command.blkCmd.blocks
    )


def transfers(commands):
    """(block id, target names) of each block in the TRANSFER commands."""
    return [
        (proto.blockId, sorted(node.id.hostName for node in targets.datanodes))
        for command in commands
        if command.HasField("blkCmd")
        and command.blkCmd.action == datanode.BlockCommandProto.TRANSFER
        for proto, targets in zip(command.blkCmd.blocks, command.blkCmd.targets)
    ]


World.deletions = staticmethod(deletions)
World.transfers = staticmethod(transfers)


@pytest.fixture(scope="session")
def worlds():
    """The class itself, for tests that create several worlds or use its static methods."""
    return World


@pytest.fixture
def world():
    """An active NameNode out of safe mode, without DataNodes."""
    return World()
