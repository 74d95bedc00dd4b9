"""The recovery of block groups, with the stores of real DataNodes."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, cast

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import GenStamp
from hdfsd.datanode.namenodes import recoverer
from hdfsd.datanode.namenodes.messages import extended_block_message
from hdfsd.protocol.wire.messages import hdfs_server, inter_datanode
from hdfsd.protocol.wire.own_fields import numbers_of
from tests.support.fakes.stored_group import Store, StoredGroup, store
from tests.support.fakes.token_cluster import POOL

__all__ = ["store"]
METHODS = {
    "initReplicaRecovery": recoverer.init_replica_recovery,
    "updateReplicaUnderRecovery": recoverer.update_replica_under_recovery,
}


def abandoned(store: Store, *lengths: int) -> StoredGroup:
    """Returns a group whose writer has died after so many bytes of each unit."""
    group: StoredGroup = store(36_864, lost=range(5))
    for index, length in enumerate(lengths):
        if length:
            group.put(index, group.units[index][:length], finalize=False)
    return group


def recover(
    group: StoredGroup, nodes: Sequence[int], indices: Sequence[int], fails: Any = None
) -> Any:
    """Returns the request that ends the recovery, if any. The call `fails` gets no connection."""
    commits = []

    class WithoutRpc(recoverer.Recoverer):
        async def _call(self, node: Any, method: str, request: Any) -> Any:
            index = [one.store.datanode_uuid for one in group.nodes].index(node.datanodeUuid)
            if (index, method) == fails:
                raise ConnectFailed("refused")
            return await METHODS[method](group.nodes[index].store, request)

    async def commit(request: Any) -> None:
        commits.append(request)

    command = hdfs_server.RecoveringBlockProto(
        newGenStamp=1005, ecPolicy=group.policy, blockIndices=bytes(indices)
    )
    command.block.b.CopyFrom(extended_block_message(replace(group.block, num_bytes=0), POOL))
    command.block.locs.extend(group.nodes[index].target for index in nodes)
    unused = cast(Any, None)
    primary = WithoutRpc(
        group.worker.store, network=unused, dice=unused, user="", timeout_ms=1, use_hostname=False
    )
    asyncio.run(primary.recover(command, commit))
    return commits[0] if commits else None


def test_a_stale_node_shifts_no_index(store: Store) -> None:
    """HDFS-17094: the command leaves out the location of a stale node, but not its index."""
    group = abandoned(store, 12_288, 9520, 8192, 8192, 5000)
    assert recover(group, [0, 2, 3, 4], range(5)) is None
    assert group.stored() == {}
    commit = recover(group, [4, 3, 2, 0], [4, 3, 2, 0])
    assert (commit.newLength, commit.closeFile, commit.deleteBlock) == (24_576, True, False)
    uuids = [group.nodes[i].store.datanode_uuid if i in (0, 2, 3) else "null" for i in range(5)]
    assert [target.datanodeUuid for target in commit.newTaragets] == uuids
    assert [bool(storage) for storage in commit.newTargetStorages] == [1, 0, 1, 1, 0]
    group.block = replace(group.block, num_bytes=24_576, gen_stamp=GenStamp(1005))
    group.check(absent=[1, 4])
    group.reconstruct(group.command([0, 2, 3], [4, 1]))
    group.check()


def test_one_failed_update_ends_the_attempt(store: Store) -> None:
    group = abandoned(store, *[9000] * 5)
    assert recover(group, range(5), range(5), (3, "updateReplicaUnderRecovery")) is None


def test_a_group_without_a_whole_stripe_is_deleted_once_that_is_certain(store: Store) -> None:
    lengths = (4096, 4096, 0, 0, 0)
    silent = (2, "initReplicaRecovery")
    assert recover(abandoned(store, *lengths), range(5), range(5), silent) is None
    group = abandoned(store, *lengths)
    current, group.block = group.block, replace(group.block, gen_stamp=GenStamp(1000))
    group.put(2, bytes(4096), finalize=False)
    group.block = current
    commit = recover(group, range(5), range(5))
    assert (commit.newLength, commit.deleteBlock) == (0, True)


def test_indices_that_do_not_fit_delete_no_group(store: Store) -> None:
    group = abandoned(store)
    for indices in ([0, 1, 2], [0, 1, 2, 5], [0, 1, 2, 6]):
        assert recover(group, range(4), indices) is None


def test_a_datanode_says_whether_it_has_a_verified_replica(store: Store) -> None:
    group, request = abandoned(store, 100), inter_datanode.InitReplicaRecoveryRequestProto()
    request.block.block.b.CopyFrom(extended_block_message(replace(group.block, num_bytes=0), POOL))
    request.block.newGenStamp = 1005
    found, missing = (
        asyncio.run(recoverer.init_replica_recovery(one.store, request)) for one in group.nodes[:2]
    )
    assert (numbers_of(found, recoverer.VERIFIED_FIELDS), missing.replicaFound) == ([1], False)
