"""The block manager as a whole: two NameNodes that follow the same DataNodes."""

from __future__ import annotations

import random

import pytest

from hdfsd.protocol.wire.messages import datanode
from tests.support.sizes import draw_default_sizes, kinds_of
from tests.unit.namenode.blocks.manager_parts.arrange import Kind

# --- two NameNodes ------------------------------------------------------------------------------
#
# P5 as a property: two NameNodes, DataNodes that obey the active one, and delayed messages.
#
# The model only records which disk has which replicas. The steps are random writes, replication
# changes, deletions, lost commands, late reports, lagging edits and failovers. After each step,
# every block of a file must have a replica; at the end, each file must return to exactly its
# replication factor.

RECEIVED, DELETED = 2, 3
NAMES = "abcd"
SEEDS, STEPS = 320, 40
WEIGHTS = {
    "beat": 4,
    "set_replication": 2,
    "failover": 1,
    "report": 1,
    "deliver": 1,
    "lose_commands": 1,
    "burn": 1,
    "write": 1,
    "delete": 1,
    "tail": 1,
    "tick": 1,
}


class Cluster:
    def __init__(self, worlds, seed):
        self.worlds = [
            worlds(
                active=number == 0,
                seed=seed + number,
                heartbeat_recheck_ms=20_000,
                heartbeat_interval_ms=1_000,
                work_multiplier=10,
                pending_timeout_ms=6_000,
            )
            for number in range(2)
        ]
        self.active = 0
        self.disks = {name: {} for name in NAMES}
        self.outbox = [{name: [] for name in NAMES} for _ in range(2)]
        """Per NameNode and node: received and deleted replicas that are not reported yet."""
        self.edits = []
        """Edits that the standby has not applied yet."""
        self.files = {}
        for world in self.worlds:
            for name in NAMES:
                world.add_node(name)
        for replication in (2, 3):
            self.write(replication)
        self.tail()
        for name in NAMES:
            self.report(name, 0)
            self.report(name, 1)

    # --- the namespace ---

    def edit(self, apply):
        apply(self.worlds[self.active])
        self.edits.append(apply)

    def tail(self):
        for apply in self.edits:
            apply(self.worlds[1 - self.active])
        self.edits.clear()

    def write(self, replication):
        number = len(self.files)
        stamp = 1001 + number
        world = self.worlds[self.active]
        targets = world.manager.targets.choose_targets(replication, 1, writer=None)[:replication]
        what = world.block(number, 100, stamp)
        self.edit(lambda w: w.add_block(number, replication=replication, stamp=stamp, open_=True))
        world.manager.writes.set_expected(what.block_id, targets)
        world.manager.writes.commit_block(what)
        self.edit(lambda w: w.manager.edits.update_block(16386 + number, what, what, True))
        for storage in targets:
            self.put(storage.node.host, what)
        self.files[number] = (what, replication)

    def pick(self, number):
        alive = [key for key, (what, _) in self.files.items() if what is not None]
        return alive[number % len(alive)] if alive else None

    def set_replication(self, number, replication):
        key = self.pick(number)
        if key is not None:
            what = self.files[key][0]
            self.files[key] = (what, replication)
            self.edit(lambda w: w.manager.edits.set_replication([what.block_id], replication))

    def delete(self, number):
        key = self.pick(number)
        if key is not None:
            what = self.files[key][0]
            self.files[key] = (None, 0)
            self.edit(lambda w: w.manager.edits.remove_blocks([what.block_id]))

    def failover(self):
        self.tail()
        self.worlds[self.active].manager.lifecycle.become_standby()
        self.active = 1 - self.active
        self.worlds[self.active].activate()

    # --- the DataNodes ---

    def put(self, name, what):
        self.disks[name][what.block_id] = what
        self.tell(name, RECEIVED, what)

    def tell(self, name, status, what):
        for outbox in self.outbox:
            outbox[name].append((status, what))

    def deliver(self, name, number):
        world = self.worlds[number]
        if not world.manager.datanodes.get(f"uuid-{name}").registered:
            return
        for status, what in self.outbox[number][name]:
            world.change(name, status, what)
        self.outbox[number][name].clear()

    def report(self, name, number):
        """Sends pending incremental reports before the full one, as a DataNode does."""
        self.deliver(name, number)
        if self.worlds[number].manager.datanodes.get(f"uuid-{name}").registered:
            self.worlds[number].full_report(name, list(self.disks[name].values()))

    def beat(self, name, obey=True):
        for number, world in enumerate(self.worlds):
            # The two NameNodes see different free space on the nodes, so they would choose
            # different excess replicas.
            rank = NAMES.index(name) if number else -NAMES.index(name)
            for command in world.heartbeat(name, remaining=(1 << 40) + rank):
                if command.cmdType == Kind.RegisterCommand:
                    world.register(name)
                    world.heartbeat(name)
                    self.report(name, number)
                elif command.cmdType == Kind.BlockCommand:
                    assert number == self.active, "only the active may command"
                    if obey:
                        self.carry_out(name, command.blkCmd)

    def lose_commands(self, name):
        self.beat(name, obey=False)

    def carry_out(self, name, command):
        if command.action == datanode.BlockCommandProto.INVALIDATE:
            for proto in command.blocks:
                gone = self.disks[name].pop(proto.blockId, None)
                if gone is not None:
                    self.tell(name, DELETED, gone)
            return
        for proto, targets in zip(command.blocks, command.targets):
            what = self.disks[name].get(proto.blockId)
            for info in targets.datanodes if what is not None else ():
                self.put(info.id.hostName, what)

    def burn(self, name):
        """Loses the node's disk, unless it has the last replica of a block. The NameNodes notice
        when the node counts as dead; the other nodes only send lifelines until then."""
        if any(len(self.copies(what)) == 1 for what in self.disks[name].values()):
            return
        self.disks[name].clear()
        for number, world in enumerate(self.worlds):
            self.outbox[number][name].clear()
            world.now_ms += 60_001
            for other in NAMES:
                if other != name:
                    world.lifeline(other)
            world.tick(0)

    def tick(self):
        for world in self.worlds:
            world.tick()

    # --- invariants and healing ---

    def copies(self, what):
        return [name for name in NAMES if what.block_id in self.disks[name]]

    def kept(self):
        return [(what, replication) for what, replication in self.files.values() if what]

    def heal(self):
        self.tail()
        for _ in range(12):
            for name in NAMES:
                self.beat(name)
                self.report(name, 0)
                self.report(name, 1)
            self.tick()


def draw(chance, kinds):
    """Draws a random step and its arguments."""
    kind = chance.choice(kinds)
    node, number, nameserver = chance.choice(NAMES), chance.randrange(10), chance.randrange(2)
    arguments = {
        "beat": (node,),
        "lose_commands": (node,),
        "burn": (node,),
        "report": (node, nameserver),
        "deliver": (node, nameserver),
        "set_replication": (number, chance.choice([1, 1, 1, 2, 3])),
        "delete": (number,),
        "write": (chance.randrange(1, 4),),
    }
    return (kind, *arguments.get(kind, ()))


@pytest.mark.slow
@pytest.mark.parametrize(
    "first", [0, *(pytest.param(n, marks=pytest.mark.soak) for n in range(80, SEEDS, 80))]
)
def test_no_last_copy_is_deleted_and_all_heals(worlds, first):
    for seed in range(first, first + 80):
        draw_default_sizes(seed)
        chance, kinds = random.Random(seed), kinds_of(seed, WEIGHTS, always=("write", "beat"))
        cluster, history = Cluster(worlds, seed), []
        for _ in range(STEPS):
            step = draw(chance, kinds)
            history.append(step)
            getattr(cluster, step[0])(*step[1:])
            for what, _ in cluster.kept():
                assert cluster.copies(what), f"seed {seed}: {what} has no copy after {history}"
        cluster.heal()
        check_healed(cluster, seed)


def check_healed(cluster, seed):
    for what, replication in cluster.kept():
        assert len(cluster.copies(what)) == replication, f"seed {seed}: {what}"
        for world in cluster.worlds:
            assert world.holders(what) == cluster.copies(what), f"seed {seed}: {what}"
    on_disk = {block_id for held in cluster.disks.values() for block_id in held}
    assert on_disk == {what.block_id for what, _ in cluster.kept()}, f"seed {seed}"
    for world in cluster.worlds:
        assert world.manager.redundancy.needed.count == 0
        assert world.manager.reconciler.queued_messages.count == 0
