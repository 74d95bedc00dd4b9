"""Adapter. Syncs a block after its end, which hdfsd's DataNodes offer and Hadoop's do not.

A writer can then leave the wait for the disks until somebody asks for durability.

The client asks all DataNodes of the pipeline. If none confirms, it asks the NameNode whether the
file still has the block, and then tries any new holders. A DataNode refuses a replica of another
length, and first verifies one that it may have stored before a restart.

Hadoop's hsync reaches only the block that is being written. hdfsd adds operation 120, which has the
request of operation 84 and needs the write's token. Each DataNode offers it by adding `+sync` to
the `message` of its answer to operation 80.
"""

from __future__ import annotations

import logging
from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass

from hdfsd.base.errors import HdfsdError, IOFault
from hdfsd.client.datanodes import DataNodes, located_again, name_of
from hdfsd.client.pipeline import reason_of
from hdfsd.transfer.replica_reads import require_success
from hdfsd.transfer.stream import Stream
from hdfsd.wire.messages import data_transfer, hdfs
from hdfsd.wire.packets import Op, operation

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, eq=False)
class UnsyncedBlock:
    """A finished block that its DataNodes may have only in memory."""

    datanodes: DataNodes
    located: hdfs.LocatedBlockProto
    nodes: Sequence[hdfs.DatanodeInfoProto]
    synced_min: int = 1

    def sync(self, path: str) -> None:
        """Returns when at least `synced_min` DataNodes have the whole block on their disks, or if
        the file at `path` no longer contains the block. Raises HdfsdError."""
        asked, reasons = len(self.nodes), self._ask(self.nodes)
        if asked - len(reasons) < self.synced_min:
            if (holders := self._present_holders(path)) is None:
                return
            known = {node.id.datanodeUuid for node in self.nodes}
            others = [node for node in holders if node.id.datanodeUuid not in known]
            asked, reasons = asked + len(others), reasons + self._ask(others)
        name, causes = name_of(self.located.b), "; ".join(reasons)
        if len(reasons) == asked:
            raise IOFault(f"no DataNode has synced {name}: {causes}")
        synced = asked - len(reasons)
        shortfall = f"only {synced} of {asked} DataNodes have synced {name}: {causes}"
        if synced < self.synced_min:
            raise IOFault(shortfall)
        if reasons:
            log.warning("%s", shortfall)

    def _present_holders(self, path: str) -> Sequence[hdfs.DatanodeInfoProto] | None:
        """Returns None if a truncation has removed the block, or has replaced it by a copy."""
        assert self.datanodes.namenode is not None
        found = located_again(self.datanodes.namenode, path, self.located)
        return None if found is self.located else found.locs

    def _ask(self, nodes: Sequence[hdfs.DatanodeInfoProto]) -> list[str]:
        """Lets these DataNodes sync at the same time. Returns one reason for each that fails."""
        header = self.datanodes.header(self.located).baseHeader
        request = operation(Op.SYNC_BLOCK, data_transfer.OpCopyBlockProto(header=header))
        asked, reasons = [], []
        with ExitStack() as streams:
            for node in nodes:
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
        return reasons

    def _connect(self, node: hdfs.DatanodeInfoProto) -> Stream:
        watch = self.datanodes.watch((node,), lambda: self.nodes)
        return self.datanodes.connect(node, token=self.located.blockToken, watch=watch)
