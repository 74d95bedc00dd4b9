"""Adapter. Syncs a block after its end, which hdfsd's DataNodes offer and Hadoop's do not.

A writer can then leave the wait for the disks until somebody asks for durability. Source:
docs/reference/protocol.md#syncing-a-finished-block.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass

from hdfsd.base.errors import HdfsdError, IOFault
from hdfsd.client.datanodes import DataNodes, name_of
from hdfsd.client.pipeline import reason_of
from hdfsd.transfer.replica_reads import require_success
from hdfsd.transfer.stream import Stream
from hdfsd.wire.messages import data_transfer, hdfs
from hdfsd.wire.packets import Op, operation


@dataclass(frozen=True, slots=True, eq=False)
class UnsyncedBlock:
    """A finished block that its DataNodes may have only in memory."""

    datanodes: DataNodes
    located: hdfs.LocatedBlockProto
    nodes: Sequence[hdfs.DatanodeInfoProto]

    def sync(self) -> None:
        """Lets all DataNodes sync the block at the same time. As in a pipeline, failed ones are
        left out. Raises IOFault if none has the whole block on its disk."""
        header = self.datanodes.header(self.located).baseHeader
        request = operation(Op.SYNC_BLOCK, data_transfer.OpCopyBlockProto(header=header))
        asked, reasons = [], []
        with ExitStack() as streams:
            for node in self.nodes:
                try:
                    stream = streams.enter_context(closing(self._connect(node)))
                    stream.send(request)
                    asked.append((node, stream))
                except HdfsdError as error:
                    reasons.append(reason_of(node, error))
            for node, stream in asked:
                try:
                    require_success(stream.message(data_transfer.BlockOpResponseProto))
                except HdfsdError as error:
                    reasons.append(reason_of(node, error))
        if len(reasons) == len(self.nodes):
            raise IOFault(f"no DataNode has synced {name_of(self.located.b)}: {'; '.join(reasons)}")

    def _connect(self, node: hdfs.DatanodeInfoProto) -> Stream:
        watch = self.datanodes.watch((node,), lambda: self.nodes)
        return self.datanodes.connect(node, token=self.located.blockToken, watch=watch)
