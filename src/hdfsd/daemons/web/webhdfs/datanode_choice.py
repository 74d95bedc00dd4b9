"""Driver. Chooses the DataNode that a WebHDFS client sends a new file to."""

from __future__ import annotations

from collections.abc import Collection

from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.randomness import Dice
from hdfsd.daemons.web.webhdfs.redirects import is_excluded
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry
from hdfsd.namenode.blocks.located import node_info
from hdfsd.protocol.wire.messages import hdfs


class DataNodeChoice:
    """The rule that picks a DataNode on the client's machine, in its rack, or else any other
    DataNode (NamenodeWebHdfsMethods)."""

    def __init__(self, datanodes: DataNodeRegistry, clock: Clock, dice: Dice) -> None:
        self._datanodes = datanodes
        self._clock = clock
        self._dice = dice

    def near(self, client: str, excluded: Collection[str]) -> hdfs.DatanodeIDProto | None:
        """Picks a DataNode that can take data and is not in `excluded`. Returns None if there is no
        such node."""
        live, rack = self._datanodes.live(), self._datanodes.racks.of_host(client)
        in_rack = (node for node in live if node.location == rack)
        groups = self._datanodes.at_host(client), in_rack, live
        heard = (filter(self._is_heard, nodes) for nodes in groups)
        for nodes in (*heard, live):
            fit = [node for node in nodes if self._is_fit(node, excluded)]
            if fit:
                return node_info(self._dice.pick(fit)).id
        return None

    def _is_heard(self, node: DataNode) -> bool:
        return node.connected and not self._datanodes.is_avoided_by_writers(node)

    def _is_fit(self, node: DataNode, excluded: Collection[str]) -> bool:
        stale = self._datanodes.is_stale(node, self._clock.now_ms())
        return node.in_service and not stale and not is_excluded(node_info(node).id, excluded)
