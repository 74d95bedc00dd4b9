"""Adapter. A client's connection to the pipeline of one block: packets out, acknowledgements in.

Source: Hadoop's DataStreamer and its ResponseProcessor.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.errors import DataNodeLost, DeadlineExceeded, HdfsdError, LinkError
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.pipeline import PipelineFailed, Targets, address_of, failed_node, refusing_node
from hdfsd.client.silence.lost_datanodes import Spares
from hdfsd.protocol.wire.checksum import BytesLike
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import (
    HEARTBEAT_SEQNO,
    Ack,
    Op,
    Stage,
    Status,
    operation,
    packet_header,
)

HEARTBEAT = packet_header(offset=0, seqno=HEARTBEAT_SEQNO, data_bytes=0, crcs_bytes=0, last=False)


@dataclass(frozen=True, slots=True)
class OutgoingPacket:
    """A packet, kept until it is acknowledged; `end` is the block offset after it."""

    seqno: int
    end: int
    head: bytes
    """Header and checksums."""
    data: BytesLike
    """The data; empty in the last packet of the block, and in a packet that only asks for a
    sync."""
    is_flush: bool = False


@dataclass(frozen=True, slots=True)
class WriteSetup:
    """The fields of OpWriteBlockProto that describe the block to the DataNodes."""

    block: hdfs.LocatedBlockProto
    stage: Stage
    bytes_min: int = 0
    bytes_max: int = 0
    new_stamp: int = 0
    pinnings: tuple[bool, ...] = ()
    """Whether each DataNode should keep its replica from being moved away."""
    lazy_persist: bool = False


class BlockConnection:
    """A connection to the first DataNode of a pipeline. Methods raise PipelineFailed if a DataNode
    fails; the other DataNodes then need a new connection."""

    def __init__(
        self,
        datanodes: DataNodes,
        targets: Targets,
        setup: WriteSetup,
        spares: Spares | None = None,
    ) -> None:
        """`spares` are the DataNodes with which the write could go on after a loss; by default
        they are those of the pipeline."""
        watch = datanodes.watch(targets.nodes, spares or (lambda: targets.nodes))
        self._nodes = targets.nodes
        self._silence_ms = datanodes.timeout_ms(len(targets.nodes))
        self._heartbeat_ms = datanodes.settings.heartbeat_ms
        self._sending = threading.Lock()
        self._sent_s = time.monotonic()
        self._ended = False
        try:
            self._stream = datanodes.connect(
                targets.nodes[0], len(targets.nodes), token=setup.block.blockToken, watch=watch
            )
        except HdfsdError as error:
            raise PipelineFailed.at_first(targets.nodes[0], error) from error
        try:
            self._set_up(operation(Op.WRITE_BLOCK, write_request(datanodes, targets, setup)))
        except BaseException:
            self._stream.close()
            raise

    def _set_up(self, request: bytes) -> None:
        try:
            self._stream.send(request)
            reply = self._stream.message(data_transfer.BlockOpResponseProto)
        except DeadlineExceeded as error:
            raise PipelineFailed.of_silence(error) from error
        except HdfsdError as error:
            raise PipelineFailed(0, str(error)) from error
        if reply.status != Status.SUCCESS:
            index = refusing_node(self._nodes, reply.firstBadLink)
            reason = reply.message or f"no connection from {self._stream.peer}"
            raise PipelineFailed(index, f"{address_of(self._nodes[index])}: {reason}", reply.status)

    def send(self, packet: OutgoingPacket) -> None:
        try:
            with self._sending:
                if packet.data:
                    self._stream.send_more(packet.head)
                    self._stream.send(packet.data)
                else:
                    self._ended = not packet.is_flush
                    self._stream.send(packet.head)
                self._sent_s = time.monotonic()
        except DeadlineExceeded as error:
            raise PipelineFailed.of_silence(error) from error
        except LinkError:
            # The replies that the DataNode sent before it closed the
            # connection show which node failed.
            while True:
                self.acknowledged()

    def keep_alive(self) -> None:
        """Sends a heartbeat if nothing was sent for a while. Another thread calls this, and a
        failure is raised at the next packet."""
        idle_ms = (time.monotonic() - self._sent_s) * 1000
        if idle_ms < self._heartbeat_ms or not self._sending.acquire(blocking=False):
            return
        try:
            if not self._ended:
                self._stream.send(HEARTBEAT)
                self._sent_s = time.monotonic()
        except LinkError:
            return
        finally:
            self._sending.release()

    def acknowledged(self) -> int | None:
        """Waits for acknowledgements. Returns the newest packet that all DataNodes have, or
        None if there is no new one."""
        try:
            acks = self._stream.acks()
        except DataNodeLost as error:
            raise PipelineFailed.of_silence(error) from error
        except DeadlineExceeded as error:
            reason = f"{self._stream.peer}: no acknowledgement in {self._silence_ms} ms"
            raise PipelineFailed(None, reason) from error
        except HdfsdError as error:
            raise PipelineFailed(0, str(error)) from error
        return newest(acks, self._nodes)

    def close(self) -> None:
        """Closes the connection; closing twice does nothing."""
        with self._sending:
            self._stream.close()


def newest(acks: Sequence[Ack], nodes: Sequence[hdfs.DatanodeInfoProto]) -> int | None:
    """Returns the newest packet that all nodes have, or None if there is no new one. Raises
    PipelineFailed."""
    for ack in acks:
        if (index := failed_node(ack.statuses)) is not None:
            status = Status.Name(ack.statuses[index])
            raise PipelineFailed(
                index, f"{address_of(nodes[index])}: {status}", ack.statuses[index]
            )
    return max((ack.seqno for ack in acks if ack.seqno != HEARTBEAT_SEQNO), default=None)


def write_request(
    datanodes: DataNodes, targets: Targets, setup: WriteSetup
) -> data_transfer.OpWriteBlockProto:
    """Returns the request to the first DataNode of a pipeline."""
    request = data_transfer.OpWriteBlockProto(
        stage=int(setup.stage),  # type: ignore[arg-type]
        pipelineSize=len(targets.nodes),
        minBytesRcvd=setup.bytes_min,
        maxBytesRcvd=setup.bytes_max,
        latestGenerationStamp=setup.new_stamp,
        targets=targets.nodes[1:],
        targetStorageTypes=targets.storage_types[1:],  # type: ignore[arg-type]
        targetStorageIds=targets.storage_ids[1:],
    )
    request.header.CopyFrom(datanodes.header(setup.block))
    request.requestedChecksum.type = int(datanodes.checksum.kind)  # type: ignore[assignment]
    request.requestedChecksum.bytesPerChecksum = datanodes.checksum.bytes_per_checksum
    if setup.lazy_persist:
        request.allowLazyPersist = True
    if targets.storage_types:
        request.storageType = targets.storage_types[0]  # type: ignore[assignment]
    if setup.pinnings:
        request.pinning = setup.pinnings[0]
        request.targetPinnings.extend(setup.pinnings[1:])
    if targets.storage_ids:
        request.storageId = targets.storage_ids[0]
    return request
