"""Writes closed files without a client: those of the first image, and whole directories later."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import astuple, replace

from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.history.ways_back import WayBack
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.erasure.layout import UNITS_MAX, Layout
from hdfsd.protocol.wire.messages import hdfs
from simulator.ports.randomness import SimDice
from tests.campaigns.replicas.datanode import DataNode, Replica
from tests.campaigns.replicas.namenode import image_of
from tests.campaigns.replicas.site import BLOCK_BYTES, Site
from tests.support.fakes.small_namenode import FrameLog, new_state

OWNER = ops.PermissionStatus("hdfs", "supergroup", 0o777)


def first_image(
    site: Site, journal: FrameLog, nodes: Sequence[DataNode], damaged: set[BlockId], dice: SimDice
) -> bytes:
    """Returns an image with files whose replicas are on the DataNodes. Some images have the random
    ids of Hadoop 1, and some are restored backups."""
    state = new_state(site.settings)
    state.log, ns = journal, state.namespace
    for layout in site.layouts:
        policy = ops.ErasureCodingPolicy(*astuple(layout), ())
        state.commit([ops.AddErasureCodingPolicyOp(policy)], 0)
        state.commit([ops.EnableErasureCodingPolicyOp(layout.name)], 0)
    if dice.chance(0.2):
        add_directory(state, nodes, dice, None, lambda: int.from_bytes(dice.token(8), signed=True))
        ns.gen_stamp_v1_limit = GenStamp(ns.gen_stamp + 1)
    for _ in range(dice.below(4)):
        add_directory(state, nodes, dice, dice.pick((None, None, *site.layouts)))
    if dice.chance(0.2):
        damaged.update(_write_after_backup(state, nodes, dice))
    elif dice.chance(0.03):
        # Old directories were copied into place, so nothing announces the way back.
        unknown = Block(BlockId(ns.last_block_id + 10_000), 5, GenStamp(ns.gen_stamp + 10_000))
        nodes[0].store(Replica(unknown, nodes[0].disks[0]))
    return image_of(state)


def _write_after_backup(
    state: NameNodeState, nodes: Sequence[DataNode], dice: SimDice
) -> list[BlockId]:
    """Leaves changes on the DataNodes that the image does not know. Returns the blocks that were
    rewritten, and so can't be cut back."""
    ns, rewritten = state.namespace, []
    stamp = GenStamp(ns.gen_stamp + 5)
    lasts = [last for row in ns.rows_by_id() if (last := ns.blocks.last(row))]
    for last in (one for one in lasts if one.block_id > 0 and dice.chance(0.4)):
        grown = replace(last, num_bytes=last.num_bytes + dice.below(3), gen_stamp=stamp)
        rewritten += [last.block_id] * dice.chance(0.04)
        for node in nodes:
            if (replica := node.replicas.get(last.block_id)) is not None:
                node.store(replace(replica, block=grown))
    if dice.chance(0.2):
        nodes[0].store(Replica(Block(BlockId(ns.last_block_id + 1), 5, stamp), nodes[0].disks[0]))
    state.commit([WayBack(appends_end=stamp + 100, truncated=rewritten).op], 0)
    return rewritten


def add_directory(
    state: NameNodeState,
    nodes: Sequence[DataNode],
    dice: SimDice,
    layout: Layout | None,
    random_id: Callable[[], int] | None = None,
) -> None:
    """Commits a directory with closed files, and puts their replicas on random DataNodes."""
    ns = state.namespace
    directory = f"/d{ns.last_inode_id}"
    state.commit([ops.MkdirOp(InodeId(ns.last_inode_id + 1), directory, 1, 1, OWNER)], 0)
    replication = 1 if layout else dice.pick((1, 2, 2, 3, 3, 3, 5))
    policy = ns.retained.ec_policies[layout.name].policy_id if layout else 0
    for number in range(dice.pick((2, 5, 12))):
        path, stamp, blocks = f"{directory}/f{number}", GenStamp(ns.gen_stamp + 1), []
        for count in range(1, dice.pick((2, 2, 4))):
            if layout is None:
                block_id = random_id() if random_id else ns.last_block_id + count
                blocks.append(Block(BlockId(block_id), 1 + dice.below(BLOCK_BYTES), stamp))
            else:
                length = dice.pick(
                    (0, 700, 1500, 1500, layout.stripe_bytes, layout.stripe_bytes + 1)
                )
                blocks.append(
                    Block(BlockId(ns.last_striped_block_id + UNITS_MAX * count), length, stamp)
                )
        inode_id, common = InodeId(ns.last_inode_id + 1), (path, replication, 1, 1, BLOCK_BYTES)
        made = [
            ops.AddOp(inode_id, *common, (), OWNER, (), (), "loader", "m", False, 0, policy),
            *([] if random_id else [ops.AllocateBlockIdOp(blocks[-1].block_id)]),
            ops.SetGenstampV2Op(stamp),
            ops.CloseOp(0, *common, tuple(blocks), OWNER),
        ]
        state.commit(made, 0)
        for block in (one for one in blocks if one.num_bytes):
            _place(block, replication, layout, nodes, dice)


def _place(
    block: Block, replication: int, layout: Layout | None, nodes: Sequence[DataNode], dice: SimDice
) -> None:
    parts = [block] * (replication + dice.pick((0, 0, 0, 0, 1)))
    if layout is not None:
        parts = [layout.unit(block, index) for index in layout.stored_indices(block.num_bytes)]
        parts += parts[: dice.pick((0, 0, 0, 1, 2))]
    dice.shuffle(order := list(nodes))
    for part, node in zip(parts, order):
        node.store(Replica(part, node.disk_of(hdfs.DISK)))
