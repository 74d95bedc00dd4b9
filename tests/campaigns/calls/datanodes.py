"""DataNodes that store what writers give them, report it to every NameNode, and recover blocks."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from hdfsd.base.errors import IOFault, RemoteFault
from hdfsd.base.ids import Block
from hdfsd.datanode.namenodes.reporter import encode_report
from hdfsd.namenode.blocks.datanodes import Storage
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import datanode, hdfs
from simulator.ports.randomness import SimDice
from tests.campaigns.calls.namenode import NameNode
from tests.support.datanodes import registration
from tests.support.fakes.small_namenode import POOL, RECEIVED, RECEIVING, TERABYTE, call, extended

_TYPES = (hdfs.DISK, hdfs.SSD, hdfs.ARCHIVE, hdfs.RAM_DISK)
_FINALIZED, _BEING_WRITTEN = 0, 1


class _DataNode:
    def __init__(self, number: int) -> None:
        self.registration = registration(f"dn{number}", number)
        self.storages = [
            hdfs.DatanodeStorageProto(storageUuid=f"dn{number}-s{at}", storageType=kind)
            for at, kind in enumerate((hdfs.DISK, _TYPES[number % len(_TYPES)]))
        ]


class DataNodes:
    def __init__(self, dice: SimDice) -> None:
        self._dice = dice
        self._nodes = [_DataNode(number) for number in range(1, 6)]
        self._node_of = {one.storageUuid: node for node in self._nodes for one in node.storages}
        self._replicas: dict[str, dict[int, tuple[int, int, int, int]]] = {
            storage_id: {} for storage_id in self._node_of
        }

    def id_of(self, storage_id: str) -> hdfs.DatanodeIDProto:
        return self._node_of[storage_id].registration.datanodeID

    def join(self, namenode: NameNode) -> None:
        """Registers with a NameNode that has just started, and sends it full reports."""
        blocks, now_ms = namenode.state.blocks, namenode.site.clock.now_ms()
        for node in self._nodes:
            blocks.heartbeats.register(
                node.registration, node.registration.datanodeID.ipAddr, now_ms
            )
        self.send_heartbeats(namenode)
        for node in self._nodes:
            request = datanode.BlockReportRequestProto(
                registration=node.registration,
                blockPoolId=POOL,
                context=datanode.BlockReportContextProto(totalRpcs=1, curRpc=0, id=1),
            )
            for storage in node.storages:
                count, buffers = encode_report(self._replicas[storage.storageUuid].values())
                request.reports.add(storage=storage, numberOfBlocks=count, blocksBuffers=buffers)
            list(blocks.reports.process_report(request, now_ms, 0))

    def send_heartbeats(self, namenode: NameNode) -> None:
        """Sends heartbeats, and carries out the recoveries that are due."""
        blocks = namenode.state.blocks
        if namenode.state.is_active:
            for known in blocks.datanodes.nodes():
                for task in blocks.recoveries.take_recoveries(known):
                    self._recover(
                        namenode, task.block, task.recovery_id, task.truncate_to, task.storages
                    )
        for node in self._nodes:
            request = datanode.HeartbeatRequestProto(
                registration=node.registration, cacheCapacity=TERABYTE
            )
            for storage in node.storages:
                request.reports.add(
                    storageUuid=storage.storageUuid,
                    storage=storage,
                    capacity=2 * TERABYTE,
                    remaining=TERABYTE,
                )
            blocks.heartbeats.heartbeat(request, namenode.site.clock.now_ms(), 0)

    def _recover(
        self,
        namenode: NameNode,
        block: Block,
        recovery_id: int,
        truncate_to: int | None,
        storages: Sequence[Storage | None],
    ) -> None:
        """Reports a recovery. It finds all synced bytes, or no replica of a block without any."""
        storage_ids = [one.storage_id for one in storages if one is not None]
        length = truncate_to or block.num_bytes + self._dice.pick((0, 0, 1))
        request = datanode.CommitBlockSynchronizationRequestProto(
            block=extended(block),
            newGenStamp=recovery_id,
            newLength=length,
            closeFile=True,
            deleteBlock=not length,
            newTaragets=map(self.id_of, storage_ids),
            newTargetStorages=storage_ids,
        )
        with suppress(RemoteFault):  # The file may have been deleted meanwhile.
            namenode.datanode.commit_block_synchronization(request, call())

    def cache_blocks(self, namenode: NameNode) -> None:
        """Caches exactly the blocks that the NameNode asks for now, and reports them."""
        caching, now_ms = namenode.state.caching, namenode.site.clock.now_ms()
        assert not caching.commands("unknown", now_ms)
        with suppress(IOFault):
            caching.report(datanode.CacheReportRequestProto(registration=registration("new", 9)))
            assert not caching.settings.enabled, "the report of an unknown DataNode is accepted"
        for node in self._nodes:
            commands = caching.commands(node.registration.datanodeID.datanodeUuid, now_ms)
            orders = [one.blkIdCmd for one in commands]
            ids = [each for one in orders if one.action == one.CACHE for each in one.blockIds]
            caching.report(
                datanode.CacheReportRequestProto(
                    registration=node.registration, blockPoolId=POOL, blocks=ids
                )
            )

    def store(
        self, namenodes: Sequence[NameNode], storage_id: str, block: Block, *, is_finished: bool
    ) -> None:
        state = _FINALIZED if is_finished else _BEING_WRITTEN
        self._replicas[storage_id][block.block_id] = (
            *(block.block_id, block.num_bytes, block.gen_stamp),
            state,
        )
        request = datanode.BlockReceivedAndDeletedRequestProto(
            registration=self._node_of[storage_id].registration, blockPoolId=POOL
        )
        request.blocks.add(storageUuid=storage_id).blocks.add(
            block=hdfs.BlockProto(
                blockId=uint64(block.block_id), genStamp=block.gen_stamp, numBytes=block.num_bytes
            ),
            status=RECEIVED if is_finished else RECEIVING,
        )
        for namenode in namenodes:
            now_ms = namenode.site.clock.now_ms()
            namenode.state.blocks.reports.received_and_deleted(request, now_ms)
