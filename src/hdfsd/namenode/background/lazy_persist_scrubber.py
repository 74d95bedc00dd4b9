"""Driver. Deletes LAZY_PERSIST files that have lost a block (LazyPersistFileScrubber).

Hadoop also deletes files that only inherit this policy, although they were written to disks. Here
only a file that was created with the policy is deleted: its writer has accepted the loss. In a
cluster without RAM_DISK volumes nothing is deleted, because such files are on disks there, as are
all those that earlier releases wrote.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Generator

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import BlockId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.priorities import Priority
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.namespace.state.tables.storage_policy import LAZY_PERSIST_ID
from hdfsd.namenode.state.background_work import run_in_steps
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.wire.storage_policies import RAM_DISK

log = logging.getLogger(__name__)

SCRUBBER = Principal("lazy persist scrubber", is_superuser=True)


async def scrub_regularly(state: NameNodeState, clock: Clock, interval_ms: int) -> None:
    """Runs on an active NameNode until it is cancelled; returns at once if the interval is 0."""
    while interval_ms > 0:
        await asyncio.sleep(interval_ms / 1000)
        await run_in_steps(scrub(state, clock), state, Priority.HOUSEKEEPING)


def scrub(state: NameNodeState, clock: Clock) -> Generator[None]:
    """Deletes the lost files in steps. In safe mode, replicas may not have been reported yet."""
    ns = state.namespace
    if all(layout.storage_policy_id != LAZY_PERSIST_ID for layout in ns.layouts):
        return
    storages = (one for node in state.blocks.datanodes.nodes() for one in node.storages.values())
    if all(storage.storage_type != RAM_DISK for storage in storages):
        return
    for number, block_id in enumerate(state.blocks.redundancy.needed.missing(), start=1):
        if not state.is_serving:
            return
        if (path := _lost_file(state, block_id)) is not None:
            _delete(state, clock, path)
        if number % ns.sizes.scrubbed_blocks_step == 0:
            yield


def _lost_file(state: NameNodeState, block_id: BlockId) -> str | None:
    """Returns the path of the block's file, if it is a LAZY_PERSIST file and the block is still
    without an intact replica."""
    ns, blocks = state.namespace, state.blocks.blocks
    inode_id = state.blocks.status.inode_of(block_id)
    row = NO_ROW if inode_id is None else ns.row_of(inode_id)
    if row == NO_ROW or attributes.own_policy(ns, row) != LAZY_PERSIST_ID:
        return None
    if attributes.striping(ns, row) is not None:
        return None  # The policy does not apply to striped files.
    if block_id not in ns.blocks.tail(row, 0)[0]:
        return None  # A truncation has dropped the block.
    block_row = blocks.row(block_id)
    is_lost = all(blocks.is_corrupt(block_row, storage) for storage in blocks.holders(block_row))
    return ns.path_of_row(row) if is_lost else None


def _delete(state: NameNodeState, clock: Clock, path: str) -> None:
    request = mutate.RequestInfo(SCRUBBER, clock.wall_ms())
    try:
        ops = mutate.delete(state.namespace, request, path, False)
        assert not isinstance(ops, Generator), "only the deletion of a directory needs steps"
        state.commit(ops or (), clock.now_ms())
    except RemoteFault as error:
        log.warning("can't remove the lost LAZY_PERSIST file %s: %s", path, error)
    else:
        log.warning("Removing lazyPersist file %s with no replicas.", path)
