"""Adapter. Copies a local replica to other DataNodes, which form one pipeline.

A NameNode orders this for replication, and a client when its pipeline lost a node (operation 86).
Source: Hadoop's DataNode.DataTransfer.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.errors import CorruptData, IOFault
from hdfsd.base.ids import Block
from hdfsd.datanode.namenodes.messages import extended_block_message
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.datanode.transfer.sender import BlockSender, Range
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.store import ReplicaSnapshot, Store
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, Stage, Status, operation
from hdfsd.protocol.wire.replica_state import ReplicaState


@dataclass(frozen=True, slots=True)
class BlockCopy:
    """A local replica and the pipeline of DataNodes that receives the copy."""

    block: Block
    targets: Sequence[hdfs.DatanodeInfoProto]
    storage_types: Sequence[int]
    storage_ids: Sequence[str]

    def run(self, store: Store, peers: Peers, *, stage: Stage, client: str) -> None:
        """Sends the replica. Raises RemoteFault, LinkError, CorruptData or OSError."""
        if not self.targets:
            raise IOFault(f"Can't copy {self.block}: no target was given")
        snapshot = store.open_for_read(self.block)
        try:
            replica = self._check(store, snapshot, stage)
            span = Range.of(snapshot, 0, replica.visible)
            sender = BlockSender(
                snapshot,
                span,
                with_checksums=True,
                readahead_bytes=peers.settings.readahead_bytes,
                # A client that rebuilds its pipeline waits for the copy.
                throttle=None if client else peers.limits.transfers,
                # The receiver would only drop a damaged copy, and nobody would learn the cause.
                verifies=stage is not Stage.TRANSFER_RBW,
            )
            request = self.request(store, peers, sender.checksum, stage, client)
            token = request.header.baseHeader.token
            stream = peers.connect(self.targets[0], len(self.targets), token=token)
            try:
                stream.send(operation(Op.WRITE_BLOCK, request))
                sender.send(stream)
                if client:
                    self._await_close(stream)
                else:
                    # A copy counts as running until the target has stored it, so a slow target
                    # gets fewer of them.
                    stream.discard_until_closed()
            except CorruptData as error:
                if stage is not Stage.TRANSFER_RBW:
                    store.corrupt_replicas.mark(replica, str(error))
                raise
            finally:
                stream.close()
        finally:
            snapshot.files.close()

    def _check(self, store: Store, snapshot: ReplicaSnapshot, stage: Stage) -> Replica:
        replica = snapshot.replica
        if stage is not Stage.TRANSFER_RBW:
            if replica.base_state is not ReplicaState.FINALIZED:
                raise IOFault(f"Can't send unfinalized {replica.describe()}")
            if replica.on_disk < self.block.num_bytes:
                reason = f"{replica.on_disk} bytes, the NameNode has {self.block.num_bytes}"
                # A replica with a newer stamp may have been truncated since the order (P8).
                if replica.gen_stamp <= self.block.gen_stamp:
                    store.corrupt_replicas.mark(replica, reason)
                raise IOFault(f"Can't replicate {replica.describe()}: {reason}")
        return replica

    def request(
        self, store: Store, peers: Peers, checksum: ChunkChecksum, stage: Stage, client: str
    ) -> data_transfer.OpWriteBlockProto:
        """Returns the request to the first target, with a token that this DataNode has signed."""
        request = data_transfer.OpWriteBlockProto(
            stage=int(stage),  # type: ignore[arg-type]
            pipelineSize=0,
            minBytesRcvd=0,
            maxBytesRcvd=0,
            latestGenerationStamp=0,
            targets=self.targets[1:],
            targetStorageTypes=self.storage_types[1:],  # type: ignore[arg-type]
            targetStorageIds=self.storage_ids[1:],
        )
        header = request.header.baseHeader
        namespace = store.namespace
        pool_id = namespace.block_pool_id if namespace else ""
        header.block.CopyFrom(extended_block_message(self.block, pool_id))
        header.token.CopyFrom(
            peers.token(self.block, AccessMode.WRITE, self.storage_types, self.storage_ids)
        )
        request.header.clientName = client
        request.source.id.CopyFrom(peers.datanode_id())
        request.requestedChecksum.type = int(checksum.kind)  # type: ignore[assignment]
        request.requestedChecksum.bytesPerChecksum = checksum.bytes_per_checksum
        if self.storage_types:
            request.storageType = self.storage_types[0]  # type: ignore[assignment]
        if self.storage_ids:
            request.storageId = self.storage_ids[0]
        return request

    def _await_close(self, stream: ReplicaStream) -> None:
        status = stream.message(data_transfer.DNTransferAckProto).status
        if status != Status.SUCCESS:
            raise IOFault(f"{stream.peer} rejected the copy of {self.block}: status {status}")
