"""Plays a random history of a few blocks, either in batches or row by row.

The cluster is tiny and faults are frequent, so that few histories reach every rule.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from random import Random
from typing import Any

import numpy as np

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.base.storage.stamp_gaps import StampGap
from hdfsd.namenode.blocks import block_columns
from hdfsd.namenode.blocks.blockmap import BlockState, CorruptReason
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.blocks.queues.packed_deletions import unpack
from hdfsd.protocol.erasure.layout import BUILT_IN
from hdfsd.protocol.wire.messages import hdfs
from tests.unit.namenode.blocks.conftest import DELETED, FIRST, RECEIVED, World
from tests.unit.namenode.blocks.repair.test_verdicts import POLICIES, state_of

NAMES = "abcdef"
STAMP = 1001


class History:
    def __init__(self, seed: int, *, in_batches: bool) -> None:
        self.dice = dice = Random(seed)
        racks = dice.choice(["1", "12", "1234"])
        self.world = World(
            active=False,
            racks={name: "/" + dice.choice(racks) for name in NAMES},
            placement=PlacementPolicy(**dice.choice(POLICIES)),
            replication_min=dice.choice([1, 2]),
            maintenance_min=dice.randrange(3),
            column_rows_min=1 if in_batches else 10**9,
        )
        self.manager = manager = self.world.manager
        self.blocks, self.ledger = manager.blocks, manager.redundancy
        self.nodes = [self._add_node(name) for name in NAMES]
        self.replicas = [Block(BlockId(one), 9, GenStamp(STAMP)) for one in (-16, FIRST + 99)]
        """The replicas that DataNodes may report. The first two belong to no block."""
        for number in range(1, 13):
            self._add_block(number, in_batches=in_batches)
        manager.edits.update_gen_stamp(STAMP + dice.choice([0, 2, 2]))
        manager.reconciler.accepts_loss = dice.random() < 0.2
        manager.edits.set_legacy_limit(dice.choice([0, 0, STAMP]))
        if dice.random() < 0.3:
            after, is_accepted = STAMP - dice.choice([0, 0, 1]), dice.random() < 0.5
            manager.reconciler.set_gaps([StampGap(after, STAMP + 2, STAMP + 2, (), is_accepted)])

    def states(self) -> Iterator[object]:
        """Plays the history, and yields the result of each step and, at intervals, the state."""
        steps = [self._report, self._change, self._delete_replicas] * 3 + [self._corrupt] * 2
        steps += [self._disturb, self._leave, self._remove, self._expect, self._commit, self._move]
        steps += [self._set_replication, self._ask]
        failover = self.dice.choice([0, 0, 5, 20])
        for turn in range(40):
            if turn == failover:
                self.world.activate()
                for storage in self.manager.datanodes.storages:
                    storage.contents_stale = False
            self.world.now_ms = self.manager.datanodes.now_ms = self.world.now_ms + 1
            for node in self.dice.sample(self.nodes, 2):
                node.last_update_ms = self.world.now_ms
            step = self.dice.choice(steps)
            yield step.__name__, step(self.dice.choice(self.nodes))
            list(self.ledger.rescan_postponed())
            if turn % 3 == 0:
                list(self.manager.decommission.check(turn * 10**6))
                yield from state_of(self.manager)
                yield {key: set(some) for key, some in self.ledger.excess.by_block.items()}

    def _add_node(self, name: str) -> Any:
        kinds = [self._mostly(hdfs.DISK, hdfs.SSD)] * self.dice.choice([1, 2])
        node = self.world.add_node(name, types=kinds, remaining=self.dice.randrange(9))
        node.upgrade_domain = self.dice.choice("wxyz")
        return node

    def _add_block(self, number: int, *, in_batches: bool) -> None:
        dice, layout = self.dice, None if number % 3 else BUILT_IN[4]
        is_random = number == 1 and dice.random() < 0.3
        block_id = 16 * number - 2**63 if layout else -77 if is_random else FIRST + number
        block = Block(BlockId(block_id), dice.choice([9, 9 << 20]), GenStamp(STAMP))
        count, is_open = dice.randint(1, 4), dice.random() < 0.2
        if is_open or is_random or not in_batches:
            targets = list(map(self.world.storage, NAMES[:3])) if is_open else []
            self.manager.edits.add_block(number, block, count, is_open, targets, layout=layout)
        else:
            values = np.array([[block_id], [STAMP], [block.num_bytes], [number]])
            columns = block_columns.BlockColumns(*values, np.array([count], np.int16))
            if layout:
                block_columns.add_groups(self.manager, columns, layout)
            else:
                block_columns.add(self.manager, columns)
        for row in self.blocks.parts(self.blocks.row(block_id)):
            self.replicas.append(self.blocks.block(row))
            for name in dice.sample(
                NAMES, self._mostly(1, 0, 2, 2) if layout else dice.randrange(6)
            ):
                self.blocks.add_replica(row, self.world.storage(name))

    def _mostly(self, usual: int, *others: int) -> int:
        return usual if self.dice.random() < 0.8 else self.dice.choice(others)

    def _varied(self, replica: Block) -> Block:
        stamp = GenStamp(STAMP + self._mostly(0, -1, -1, 1, 3))
        return replace(
            replica, gen_stamp=stamp, num_bytes=replica.num_bytes + self._mostly(0, 0, 1)
        )

    def _some_row(self) -> int:
        return self.dice.choice(self.blocks.parts(self.dice.choice(list(self.blocks.rows()))))

    def _report(self, node: Any) -> None:
        """Sends a full report that changes at most one unit of each group. A batch evaluates a
        group after all changes, so with several it may rightly choose another surplus copy."""
        index, unit = self._mostly(0, len(node.storages) - 1), self.dice.randrange(3)
        storage = self.world.storage(node.host, index)
        replicas = []
        for one in self.replicas:
            row = self.blocks.replica_row(one.block_id)
            is_held = row in storage.rows
            if one.block_id < 0 and one.block_id % 16 != unit:
                replicas += [(one, 0)] * (is_held and not self.blocks.is_corrupt(row, storage))
            elif self.dice.random() < (0.9 if is_held else 0.3):
                replicas.append((self._varied(one), self._mostly(0, 1, 2, 3, 4)))
        self.world.full_report(node.host, replicas, storage=index)

    def _change(self, node: Any) -> None:
        for replica in self.dice.sample(self.replicas, 3):
            status, index = self._mostly(DELETED, RECEIVED), self._mostly(0, len(node.storages) - 1)
            self.world.change(node.host, status, self._varied(replica), storage=index)

    def _move(self, node: Any) -> None:
        for replica in self.dice.sample(self.replicas, 5):
            self.world.received(node.host, replica, hint=self.dice.choice(self.nodes).uuid)

    def _delete_replicas(self, node: Any) -> object:
        taken = unpack(self.ledger.removals.take_deletions(node))
        # The time is left out: a batch renews it when the block is removed, and nothing reads it.
        return sorted((block_id, length, stamp) for block_id, (length, stamp, _) in taken)

    def _corrupt(self, node: Any) -> None:
        row, reason = self._some_row(), self.dice.choice(list(CorruptReason))
        replica = self._varied(self.blocks.block(row))
        self.ledger.mark_corrupt(row, self.world.storage(node.host), replica, reason)

    def _disturb(self, node: Any) -> None:
        node.connected = self.dice.random() < 0.5
        self.world.storage(node.host).contents_stale = self.dice.random() < 0.3

    def _leave(self, node: Any) -> None:
        resting = [(HostEntry(one.ip), 1 << 60) for one in self.dice.sample(self.nodes, 2)]
        excluded = [HostEntry(node.ip)][: self.dice.randrange(2)]
        lists = HostLists(excluded=excluded, maintained=resting[: self.dice.randrange(3)])
        self.manager.decommission.set_lists(lists)

    def _remove(self, node: Any) -> None:
        """Removes a block, perhaps while it is being recovered or the node is dead."""
        row = self.blocks.owner(self._some_row())
        if row in self.blocks.open:
            self.blocks.open[row].recovery_id = self.dice.choice([None, STAMP + 1])
        node.alive = False
        self.manager.edits.remove_blocks([self.blocks.block_id(row)])
        node.alive = True

    def _set_replication(self, _: Any) -> None:
        ids = [one for one in map(self.blocks.block_id, self.blocks.rows()) if one > 0]
        for row in map(self.blocks.row, ids[::2]):
            self.blocks.set_replication(row, self.dice.randint(1, 4))
        list(self.ledger.evaluate_all(np.array(list(self.blocks.rows()))))

    def _ask(self, _: Any) -> object:
        return list(map(self.ledger.is_misplaced, self.blocks.rows()))

    def _expect(self, node: Any) -> None:
        self.ledger.expect(self._some_row(), [self.world.storage(node.host)], 0)

    def _commit(self, _: Any) -> None:
        for row in list(self.blocks.rows()):
            if self.blocks.state(row) == BlockState.UNDER_CONSTRUCTION and self.dice.random() < 0.5:
                self.manager.reconciler.commit(row)
