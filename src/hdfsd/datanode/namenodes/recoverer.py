"""Driver. Block recovery with this DataNode as the primary.

Each DataNode of the block stops its writer and reports its replica, `recovery.decide` chooses the
length, and the replicas are updated. All are called at once, so that several silent DataNodes take
no more time than one. Source: Hadoop's BlockRecoveryWorker.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from dataclasses import replace
from typing import Any

from hdfsd.base.errors import HdfsdError, IOFault, RecoveryInProgress, RemoteFault
from hdfsd.base.ids import Address, Block, BlockId, GenStamp
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.replicas.dataset import Dataset
from hdfsd.datanode.replicas.recovery import (
    BlockRecoveryDecision,
    ReplicaRecoveryInfo,
    decide,
    decide_striped,
    update_rounds,
)
from hdfsd.datanode.replicas.replica import IS_CORRUPT, NOT_LOADED, OLDER_STAMP
from hdfsd.protocol.erasure.layout import layout_of
from hdfsd.protocol.rpc.calling.client import ClientLimits, RpcClient
from hdfsd.protocol.wire.integers import int64, uint64
from hdfsd.protocol.wire.messages import datanode, hdfs, hdfs_server, inter_datanode
from hdfsd.protocol.wire.own_fields import add_numbers, numbers_of
from hdfsd.protocol.wire.replica_state import ReplicaState
from hdfsd.protocol.wire.services import INTER_DATANODE_PROTOCOL

log = logging.getLogger(__name__)
Commit = Callable[[datanode.CommitBlockSynchronizationRequestProto], Awaitable[object]]
VERIFIED_FIELDS = (1000,)
"""The field of InitReplicaRecoveryResponseProto that is 1 for a verified replica."""
NO_DATANODE = hdfs.DatanodeIDProto(
    ipAddr="null", hostName="null", datanodeUuid="null", xferPort=0, infoPort=0, ipcPort=0
)
"""The target of a missing unit (Hadoop's DatanodeID.EMPTY_DATANODE_ID)."""


class Recoverer:
    """Runs the recoveries that a NameNode orders."""

    def __init__(
        self,
        dataset: Dataset,
        *,
        network: Network,
        dice: Dice,
        user: str,
        timeout_ms: int,
        use_hostname: bool,
        connect_ms: int = 0,
    ) -> None:
        """A DataNode whose machine accepts no connection in `connect_ms` is left out."""
        self._limits = ClientLimits(connect_ms=connect_ms) if connect_ms else None
        self._dataset = dataset
        self._network = network
        self._dice = dice
        self._user = user
        self._timeout_ms = timeout_ms
        self._use_hostname = use_hostname

    async def recover(self, command: hdfs_server.RecoveringBlockProto, commit: Commit) -> None:
        """Recovers a block and logs the outcome; the NameNode orders another
        recovery if it gets no report."""
        block = messages.extended_block_of(command.block.b)
        try:
            kind = _GroupRecovery if command.HasField("ecPolicy") else _Recovery
            await kind(self, command, block).run(commit)
        except RecoveryInProgress as error:
            log.info("another DataNode is recovering %s: %s", block, error)
        except HdfsdError as error:
            log.warning("recovery of %s failed: %s", block, error)

    async def start(
        self, node: hdfs.DatanodeIDProto, request: inter_datanode.InitReplicaRecoveryRequestProto
    ) -> inter_datanode.InitReplicaRecoveryResponseProto:
        if node.datanodeUuid == self._dataset.datanode_uuid:
            return await init_replica_recovery(self._dataset, request)
        answer: inter_datanode.InitReplicaRecoveryResponseProto = await self._call(
            node, "initReplicaRecovery", request
        )
        return answer

    async def update(
        self,
        node: hdfs.DatanodeIDProto,
        request: inter_datanode.UpdateReplicaUnderRecoveryRequestProto,
    ) -> inter_datanode.UpdateReplicaUnderRecoveryResponseProto:
        if node.datanodeUuid == self._dataset.datanode_uuid:
            return await update_replica_under_recovery(self._dataset, request)
        answer: inter_datanode.UpdateReplicaUnderRecoveryResponseProto = await self._call(
            node, "updateReplicaUnderRecovery", request
        )
        return answer

    async def _call(
        self,
        node: hdfs.DatanodeIDProto,
        method: str,
        request: inter_datanode.InitReplicaRecoveryRequestProto
        | inter_datanode.UpdateReplicaUnderRecoveryRequestProto,
    ) -> Any:
        host = node.hostName if self._use_hostname else node.ipAddr
        client = RpcClient(
            self._network,
            Address(host, node.ipcPort),
            INTER_DATANODE_PROTOCOL,
            user=self._user,
            dice=self._dice,
            limits=self._limits,
        )
        try:
            return await client.call(method, request, deadline_ms=self._timeout_ms)
        finally:
            await client.close()


class _Recovery:
    """The recovery of one block."""

    def __init__(
        self, recoverer: Recoverer, command: hdfs_server.RecoveringBlockProto, block: Block
    ) -> None:
        self._recoverer = recoverer
        self._command = command
        self._block = block
        self._nodes = [info.id for info in command.block.locs]
        self._recovery_id = GenStamp(command.newGenStamp)

    async def run(self, commit: Commit) -> None:
        """Recovers the block and commits the outcome. Raises RecoveryInProgress, and HdfsdError for
        any other failure."""
        replicas, failed = await self._start()
        truncate = self._command.HasField("truncateBlock")
        decision = decide(
            replicas,
            node_count=len(self._nodes),
            failed=len(failed),
            gen_stamp=self._block.gen_stamp,
            truncate_to=self._command.truncateBlock.numBytes if truncate else None,
            absent=sum(map(_is_absence, failed.values())),
            damaged=sum(IS_CORRUPT in str(error) for error in failed.values()),
        )
        log.info("recovery of %s: %d bytes, %s", self._block, decision.length, decision.reason)
        lengths = {replica.node: replica.num_bytes for replica in replicas}
        first, others = update_rounds(decision, replicas)
        updated = await self._update(replace(decision, nodes=first), lengths)
        if decision.nodes and not updated:
            raise IOFault("no replica could be updated")
        updated += await self._update(replace(decision, nodes=others), lengths)
        await commit(self._outcome(decision, updated))

    async def _start(self) -> tuple[list[ReplicaRecoveryInfo], dict[int, HdfsdError]]:
        replicas, failed = [], {}
        answers = await _all(
            self._recoverer.start(node, self._beginning(index))
            for index, node in enumerate(self._nodes)
        )
        for index, answer in enumerate(answers):
            node = self._nodes[index]
            if isinstance(answer, RecoveryInProgress):
                raise answer
            if isinstance(answer, HdfsdError):
                log.warning(
                    "recovery of %s: %s:%d did not start it: %s",
                    self._block,
                    node.ipAddr,
                    node.ipcPort,
                    answer,
                )
                failed[index] = answer
            elif answer.replicaFound:
                stamp = GenStamp(answer.block.genStamp)
                state = ReplicaState(answer.state)
                length, is_verified = (
                    answer.block.numBytes,
                    numbers_of(answer, VERIFIED_FIELDS) == [1],
                )
                replicas.append(ReplicaRecoveryInfo(index, state, length, stamp, is_verified))
        return replicas, failed

    def _beginning(self, node: int) -> inter_datanode.InitReplicaRecoveryRequestProto:
        return inter_datanode.InitReplicaRecoveryRequestProto(block=self._command)

    async def _update(
        self, decision: BlockRecoveryDecision, lengths: dict[int, int]
    ) -> list[tuple[int, str]]:
        answers = await _all(
            self._recoverer.update(
                self._nodes[index], self._change(decision, index, lengths[index])
            )
            for index in decision.nodes
        )
        updated = []
        for index, answer in zip(decision.nodes, answers, strict=True):
            if isinstance(answer, HdfsdError):
                address = self._nodes[index].ipAddr
                log.warning("update of %s on %s failed: %s", self._block, address, answer)
            else:
                updated.append((index, answer.storageUuid))
        return updated

    def _change(
        self, decision: BlockRecoveryDecision, node: int, old_length: int
    ) -> inter_datanode.UpdateReplicaUnderRecoveryRequestProto:
        request = inter_datanode.UpdateReplicaUnderRecoveryRequestProto(
            recoveryId=self._recovery_id,
            newLength=decision.length,
            newBlockId=self._new_block_id(),
        )
        request.block.CopyFrom(self._command.block.b)
        request.block.numBytes = old_length
        return request

    def _new_block_id(self) -> int:
        if self._command.HasField("truncateBlock"):
            return self._command.truncateBlock.blockId
        return self._command.block.b.blockId

    def _outcome(
        self, decision: BlockRecoveryDecision, updated: list[tuple[int, str]]
    ) -> datanode.CommitBlockSynchronizationRequestProto:
        return datanode.CommitBlockSynchronizationRequestProto(
            block=self._command.block.b,
            newGenStamp=self._recovery_id,
            newLength=decision.length,
            closeFile=True,
            deleteBlock=decision.delete,
            newTaragets=[self._nodes[index] for index, _ in updated],
            newTargetStorages=[storage for _, storage in updated],
        )


class _GroupRecovery(_Recovery):
    """The recovery of a block group, in which each node has another unit."""

    def __init__(
        self, recoverer: Recoverer, command: hdfs_server.RecoveringBlockProto, block: Block
    ) -> None:
        super().__init__(recoverer, command, block)
        self._layout = layout_of(command.ecPolicy)
        self._indices = indices = list(command.blockIndices)
        if len(indices) != len(self._nodes) or max(indices, default=0) >= self._layout.units:
            # With shifted indices no unit would be found, and the group would be deleted.
            raise IOFault(f"the indices {indices} don't fit the {len(self._nodes)} locations")
        if command.HasField("truncateBlock"):
            raise IOFault("a block group can't be truncated")

    async def run(self, commit: Commit) -> None:
        replicas, failed = await self._start()
        decision = decide_striped(
            self._layout,
            self._indices,
            replicas,
            silent=[node for node, error in failed.items() if OLDER_STAMP not in str(error)],
            gen_stamp=self._block.gen_stamp,
            written_bytes=self._block.num_bytes,
        )
        log.info("recovery of %s: %d bytes, %s", self._block, decision.length, decision.reason)
        updated = await self._update(decision, {one.node: one.num_bytes for one in replicas})
        if len(updated) < len(decision.nodes):
            raise IOFault("not every unit could be updated")
        outcome = self._outcome(decision, [])
        by_index = {self._indices[node]: (self._nodes[node], storage) for node, storage in updated}
        for index in range(self._layout.units):
            target, storage = by_index.get(index, (NO_DATANODE, ""))
            outcome.newTaragets.append(target)
            outcome.newTargetStorages.append(storage)
        await commit(outcome)

    def _unit_id(self, node: int) -> int:
        return uint64(self._block.block_id + self._indices[node])

    def _beginning(self, node: int) -> inter_datanode.InitReplicaRecoveryRequestProto:
        request = super()._beginning(node)
        request.block.ClearField("ecPolicy")
        request.block.ClearField("blockIndices")
        request.block.block.b.blockId = self._unit_id(node)
        return request

    def _change(
        self, decision: BlockRecoveryDecision, node: int, old_length: int
    ) -> inter_datanode.UpdateReplicaUnderRecoveryRequestProto:
        request = super()._change(decision, node, old_length)
        request.block.blockId = request.newBlockId = self._unit_id(node)
        request.newLength = self._layout.unit_bytes(decision.length, self._indices[node])
        return request


def _is_absence(error: HdfsdError) -> bool:
    """Returns whether a DataNode is down or starting, as opposed to having a useless replica."""
    return not isinstance(error, RemoteFault) or NOT_LOADED in str(error)


async def _all[T](calls: Iterable[Coroutine[Any, Any, T]]) -> list[T | HdfsdError]:
    """Returns the result or error of each call, in order."""

    async def outcome(call: Coroutine[Any, Any, T]) -> T | HdfsdError:
        try:
            return await call
        except HdfsdError as error:
            return error

    return await asyncio.gather(*map(outcome, calls))


async def init_replica_recovery(
    dataset: Dataset, request: inter_datanode.InitReplicaRecoveryRequestProto
) -> inter_datanode.InitReplicaRecoveryResponseProto:
    """Starts the recovery of the local replica and returns its state. Raises RemoteFault."""
    block = messages.extended_block_of(request.block.block.b)
    replica = await dataset.start_recovery(block, GenStamp(request.block.newGenStamp))
    if replica is None:
        return inter_datanode.InitReplicaRecoveryResponseProto(replicaFound=False)
    original = replica.original
    assert original is not None
    answer = inter_datanode.InitReplicaRecoveryResponseProto(
        replicaFound=True,
        state=int(original),  # type: ignore[arg-type]
        block=messages.block_message(replica.block),
    )
    add_numbers(answer, VERIFIED_FIELDS, [1])
    return answer


async def update_replica_under_recovery(
    dataset: Dataset, request: inter_datanode.UpdateReplicaUnderRecoveryRequestProto
) -> inter_datanode.UpdateReplicaUnderRecoveryResponseProto:
    """Updates the local replica to the agreed length. Raises RemoteFault."""
    replica = await dataset.update_recovered(
        messages.extended_block_of(request.block),
        GenStamp(request.recoveryId),
        request.newLength,
        BlockId(int64(request.newBlockId)),
    )
    return inter_datanode.UpdateReplicaUnderRecoveryResponseProto(storageUuid=replica.storage_id)
