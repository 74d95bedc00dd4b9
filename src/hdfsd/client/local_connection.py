"""Adapter. Replaces a BlockConnection if the first DataNode of the pipeline is this process."""

from __future__ import annotations

import threading
import time

from hdfsd.base.errors import HdfsdError
from hdfsd.client.block_connection import (
    HEARTBEAT,
    OutgoingPacket,
    WriteSetup,
    newest,
    write_request,
)
from hdfsd.client.datanodes import DataNodes, LocalDataNode
from hdfsd.client.pipeline import PipelineFailed, Targets, address_of, refusing_node
from hdfsd.protocol.wire.packets import Status


class LocalConnection:
    """A pipeline that starts at the local DataNode. Methods raise PipelineFailed if a DataNode
    fails; the other DataNodes then need a new connection."""

    def __init__(
        self, local: LocalDataNode, datanodes: DataNodes, targets: Targets, setup: WriteSetup
    ) -> None:
        self._nodes = targets.nodes
        self._heartbeat_ms = datanodes.settings.heartbeat_ms
        self._sending = threading.Lock()
        self._sent_s = time.monotonic()
        self._ended = False
        try:
            self._pipeline = local.write(write_request(datanodes, targets, setup))
        except (HdfsdError, OSError) as error:
            raise PipelineFailed.at_first(targets.nodes[0], error) from error
        if (status := self._pipeline.status) != Status.SUCCESS:
            self._pipeline.close()
            index = refusing_node(self._nodes, self._pipeline.bad_link)
            is_refusal = status == Status.ERROR_ACCESS_TOKEN
            reason = "the block token is refused" if is_refusal else "no connection"
            raise PipelineFailed(index, f"{address_of(self._nodes[index])}: {reason}", status)

    def send(self, packet: OutgoingPacket) -> None:
        """Writes a packet here, and sends it to the next node."""
        with self._sending:
            self._ended = not (packet.data or packet.is_flush)
            self._send(packet.head, memoryview(packet.data))

    def _send(self, head: bytes, data: memoryview) -> None:
        try:
            self._pipeline.send(head, data)
        except (HdfsdError, OSError) as error:
            raise PipelineFailed(0, str(error)) from error
        self._sent_s = time.monotonic()

    def keep_alive(self) -> None:
        """Sends a heartbeat to the next node if nothing was sent for a while. Another thread calls
        this, and a failure is raised at the next packet."""
        idle_ms = (time.monotonic() - self._sent_s) * 1000
        if idle_ms < self._heartbeat_ms or not self._sending.acquire(blocking=False):
            return
        try:
            if not self._ended:
                self._send(HEARTBEAT, memoryview(b""))
        except PipelineFailed:
            return
        finally:
            self._sending.release()

    def acknowledged(self) -> int | None:
        """Waits for acknowledgements. Returns the newest packet that all DataNodes have, or None if
        there is no new one."""
        try:
            acks = self._pipeline.acknowledgements()
        except (HdfsdError, OSError) as error:
            raise PipelineFailed(0, str(error)) from error
        return newest(acks, self._nodes)

    def close(self) -> None:
        """Closes the pipeline; closing twice does nothing."""
        with self._sending:
            self._pipeline.close()
