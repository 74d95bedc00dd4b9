"""Core. Checks that a NameNode which loads an image and replays edits has the running one's state.

The state includes all that is derived at a start: the wanted replicas of blocks, unfinished writes,
usage, leases, policies, zones and the satisfier's queue (invariant S5). Replicas are no part of
it, because DataNodes report them again.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from hdfsd.base.ports.randomness import Dice
from hdfsd.namenode.blocks.blockmap import BEING_WRITTEN
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.image import saved_snapshots
from hdfsd.namenode.image.load import load
from hdfsd.namenode.namespace.checks import cache_pools
from hdfsd.namenode.namespace.state import attributes, inode_records, usage
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, ROOT, FileRow, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.state import NameNodeState
from simulator.deletion_checks import tree_at
from simulator.drawn_sizes import draw_limits

Facts = Iterator[tuple[str, object]]
"""Pairs of a description and a value that does not depend on the order of rows."""
SHOWN_MAX = 3


def restarted(running: NameNodeState, image: bytes, dice: Dice) -> NameNodeState:
    """Returns the state of a NameNode that has loaded the image. It has the same settings, but
    draws its own sizes."""
    limits = draw_limits(running.namespace.limits, dice)
    namespace = Namespace(limits, Permission("", "", 0), 0)
    header = load(image, namespace, "the image")
    state = NameNodeState(
        info=running.info,
        namespace=namespace,
        blocks=BlockManager(
            replace(running.blocks.settings, sizes=limits.sizes), dice, running.info
        ),
        applied_txid=header.txid,
        retry_life_ms=1,
    )
    for _ in state.load_blocks_in_steps():
        pass
    return state


def state_differences(running: NameNodeState, loaded: NameNodeState) -> str:
    """Describes the first differences between two states, or returns "". Both must be ready for an
    image (`NameNodeState.free_snapshot_states`)."""
    mine, theirs = dict(_facts(running)), dict(_facts(loaded))
    if not (running.namespace.detached or loaded.namespace.detached):
        for facts, ns in ((mine, running.namespace), (theirs, loaded.namespace)):
            facts["the number of inodes and blocks"] = (ns.inode_count, ns.blocks.total)
    wrong = [
        f"{what} is {mine.get(what)}, but {theirs.get(what)} after a restart"
        for what in mine | theirs
        if mine.get(what) != theirs.get(what)
    ]
    return "; ".join(wrong[:SHOWN_MAX])


def _facts(state: NameNodeState) -> Facts:
    ns, retained = state.namespace, state.namespace.retained
    yield "the last ids", (ns.last_inode_id, ns.last_block_id, ns.last_striped_block_id)
    yield "the counters", (ns.gen_stamp, ns.snapshots.counter, ns.snapshots.count)
    yield "the list of leases", list(ns.leased_files())
    waiting = filter(ns.is_current, (*ns.satisfier_queue, *ns.satisfier_taken))
    yield "the satisfier's queue", sorted(ns.ids[row] for row in waiting)
    yield "the queue of unfinished blocks", ns.snapshots.unfinished_blocks
    yield "the list of erasure coding policies", retained.ec_policies
    yield "the list of tokens", (retained.delegation_tokens, retained.delegation_keys)
    pools = {name: cache_pools.complete(pool) for name, pool in retained.cache_pools.items()}
    yield "the cache", (pools, retained.cache_directives, retained.next_directive_id)
    yield "the rolling upgrade", retained.rolling_upgrade_start_ms
    yield from _tree(ns)
    yield from _snapshots(ns)
    yield from _blocks(state)


def _tree(ns: Namespace) -> Facts:
    for row in ns.subtree(ROOT):
        path = ns.path_of_row(row)
        yield path, _inode(ns, row)
        use = usage.of_tree(ns, row)
        by_type = usage.types_at(ns, ROOT if row == ROOT else ns.parents[row], use)
        yield f"the usage of {path}", (use.inodes, use.size, use.space, by_type)
        policies = attributes.effective_policy(ns, row), attributes.ec_policy_name_above(ns, row)
        yield f"the policy of {path}", policies
        if ns.kinds[row] == DIRECTORY:
            yield f"the zone at {path}", ns.zones.get(row)
        elif ns.kinds[row] == FILE:
            yield f"the list of blocks of {path}", ns.blocks.of(row)
            if (record := ns.open_files.get(row)) is not None:
                # The inode's record has this only as text, which is made as for an image.
                yield f"the recovery of {path}", record.recovery


def _snapshots(ns: Namespace) -> Facts:
    for directory, record in ns.snapshots.snapshottable():
        if not ns.is_current(directory):
            continue
        path = ns.path_of_row(directory)
        yield f"the list of snapshots of {path}", record.snapshots
        for snapshot in record.snapshots:
            for _, copy in tree_at(ns, directory, snapshot.snapshot_id):
                what = f"inode {ns.ids[copy]} in the snapshot {snapshot.name} of {path}"
                children = [ns.ids[child] for child in ns.children.rows.get(copy, ())]
                yield what, (_inode(ns, copy), children)


def _inode(ns: Namespace, row: int) -> dict[str, object]:
    """Returns the attributes of an inode. Generation stamps belong to blocks, not to snapshots."""
    record = inode_records.record_of(ns, row)
    values = record._asdict() | {"permission": ns.permissions[record.permission]}
    if isinstance(record, FileRow):
        values["layout"] = ns.layouts[record.layout]
        values["blocks"] = [(block.block_id, block.num_bytes) for block in record.blocks]
    return values


def _blocks(state: NameNodeState) -> Facts:
    ns, blocks = state.namespace, state.blocks.blocks
    inode_ids = {ns.ids[row] for row in saved_snapshots.all_rows(ns)}
    lasts = (ns.blocks.last(row) for row, record in ns.open_files.items() if record.last_open)
    written = {last.block_id for last in lasts if last} | ns.snapshots.unfinished_blocks.keys()
    unowned = set(state.blocks.edits.unowned)
    for row in blocks.rows():
        block, inode_id = blocks.block(row), blocks.inode_id(row)
        if inode_id not in inode_ids or block.block_id in unowned:
            continue  # A deletion or truncation has dropped the block, which waits to be freed.
        name, construction = f"blk_{block.block_id}", blocks.open.get(row)
        policy = blocks.policy_of_file(inode_id).name
        yield f"the owner of {name}", (inode_id, block.gen_stamp, blocks.layout(row), policy)
        # A group's replication counts its units that have data, so it follows the length.
        if blocks.layout(row) is None or block.block_id not in written:
            yield f"the replication of {name}", blocks.replication(row)
        # A writer commits its last block without an edit, so only the active NameNode knows that.
        if block.block_id not in written:
            yield f"the length of {name}", block.num_bytes
            yield f"whether {name} is being written", blocks.state(row) in BEING_WRITTEN
        if construction is not None and construction.truncate_to is not None:
            source = construction.copy_of and (construction.copy_of, construction.keeps_source)
            yield f"the truncation of {name}", (construction.truncate_to, source)
