"""The primary DataNode's updates and its report, for given replies of the other DataNodes."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any, cast

import pytest

from hdfsd.base.errors import ConnectFailed, IOFault, RecoveryInProgress
from hdfsd.datanode.namenodes import recoverer
from hdfsd.datanode.replicas.replica import IS_CORRUPT, NOT_LOADED
from hdfsd.protocol.wire.messages import hdfs_server, inter_datanode
from hdfsd.protocol.wire.own_fields import add_numbers
from hdfsd.protocol.wire.replica_state import ReplicaState

Reply = inter_datanode.InitReplicaRecoveryResponseProto
NONE, DOWN, DAMAGED = Reply(replicaFound=False), ConnectFailed("refused"), IOFault(IS_CORRUPT)


def restarted(length: int, *, is_verified: bool = True) -> Reply:
    reply = Reply(replicaFound=True, state=cast(Any, ReplicaState.RWR))
    reply.block.blockId, reply.block.genStamp, reply.block.numBytes = 7, 1001, length
    if is_verified:
        add_numbers(reply, recoverer.VERIFIED_FIELDS, [1])
    return reply


def recover(replies: list[Any], failing: str = "", **fields: Any) -> list[str]:
    """Returns the updates of the DataNodes a, b and c and the report, in their order."""
    calls, reply_of = [], dict(zip("abc", replies, strict=True))

    class Peer:
        def __init__(self, network: None, address: Any, protocol: str, **options: Any) -> None:
            self.name = address.host

        async def call(self, method: str, request: Any, deadline_ms: int) -> Any:
            reply = reply_of[self.name]
            if isinstance(reply, Exception):
                raise reply
            if method == "initReplicaRecovery":
                return reply
            if self.name in failing:
                raise DOWN
            assert (request.block.numBytes, request.recoveryId) == (reply.block.numBytes, 1005)
            calls.append(f"{self.name}: blk_{request.newBlockId} {request.newLength}")
            return SimpleNamespace(storageUuid=self.name)

        async def close(self) -> None:
            pass

    async def commit(request: Any) -> None:
        kept = f"{request.newLength} on {''.join(request.newTargetStorages)}"
        calls.append("delete" if request.deleteBlock else kept)

    command = hdfs_server.RecoveringBlockProto(newGenStamp=1005, **fields)
    command.block.b.blockId, command.block.b.generationStamp = 7, 1001
    for name in reply_of:
        command.block.locs.add(id={"ipAddr": name, "datanodeUuid": name})
    own, unused = cast(Any, SimpleNamespace(datanode_uuid="between")), cast(Any, None)
    primary = recoverer.Recoverer(
        own, network=unused, dice=unused, user="", timeout_ms=1, use_hostname=False
    )
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(recoverer, "RpcClient", Peer)
        asyncio.run(primary.recover(command, commit))
    return calls


@pytest.mark.parametrize(
    ("replies", "calls"),
    [
        ([restarted(5), NONE, DOWN], ["a: blk_7 5", "5 on a"]),
        ([restarted(5), DAMAGED, DAMAGED], ["a: blk_7 5", "5 on a"]),
        ([restarted(5), DAMAGED, DOWN], []),
        ([restarted(5), DAMAGED, IOFault(NOT_LOADED)], []),
        ([restarted(5), restarted(5), RecoveryInProgress("newer")], []),
        ([restarted(0), DAMAGED, DAMAGED], ["delete"]),
        ([restarted(0), DAMAGED, IOFault("unreadable")], []),
        ([NONE, NONE, NONE], ["delete"]),
        ([NONE, NONE, DOWN], []),
    ],
)
def test_a_recovery_waits_for_datanodes_that_may_have_more_data(
    replies: list[Any], calls: list[str]
) -> None:
    assert recover(replies) == calls


def test_an_unverified_replica_is_cut_only_after_a_verified_one() -> None:
    replies = [restarted(9, is_verified=False), restarted(5), restarted(5)]
    assert recover(replies, failing="b") == ["c: blk_7 5", "a: blk_7 5", "5 on ca"]
    assert recover(replies, failing="bc") == []


def test_a_truncation_names_the_copy_and_its_length() -> None:
    calls = recover([restarted(9), restarted(2), NONE], truncateBlock={"blockId": 8, "numBytes": 3})
    assert calls == ["a: blk_8 3", "3 on a"]
