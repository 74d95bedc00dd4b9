"""Driver. CheckpointNode and BackupNode of a simulated NameNode, on its other machine."""

from __future__ import annotations

from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.backup import BackupSettings
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.namenode.backupnode.checkpoint_node import CheckpointNode
from hdfsd.namenode.backupnode.missing_edits import ImageNeeded
from hdfsd.namenode.backupnode.server import BackupNode
from hdfsd.protocol.rpc.policy import CallPolicy
from simulator.cluster import InlineSnapshots, NoGroups
from simulator.ports.world import Process
from tests.support.fakes.single_namenode import KEYS, SingleNameNode

OWN = {
    "dfs.namenode.backup.address": "snn:50100",
    "dfs.namenode.backup.http-address": "snn:50105",
    "dfs.namenode.checkpoint.check.period": "10",
    "dfs.namenode.checkpoint.period": "100",
}


class Copies:
    """`node` is the one that was started last."""

    def __init__(self, cluster: SingleNameNode, **keys: str) -> None:
        self.cluster = cluster
        self.settings = BackupSettings.from_configuration(
            Configuration.parse([], KEYS | OWN | keys), "", "snn"
        )
        self.node: Any = None
        self.process: Process | None = None
        self.loads = 0
        """How often the namespace was loaded."""

    def start(self, kind: type[BackupNode] | type[CheckpointNode] = BackupNode) -> Process:
        async def main(process: Process) -> None:
            while True:
                self.node = node = self._make(kind, process)
                try:
                    await node.startup()
                    self.loads += 1
                    await node.run()
                except ImageNeeded:
                    continue
                finally:
                    await node.shutdown()

        self.process = self.cluster.snn.start("copy", main)
        return self.process

    def _make(self, kind: type[BackupNode] | type[CheckpointNode], process: Process) -> Any:
        shared = {
            "user": "hdfs",
            "snapshots": InlineSnapshots(process.disk, lambda: None),
            "make_handler": lambda node: _nothing,
            "policy": CallPolicy(),
        }
        if kind is BackupNode:
            shared["groups"] = NoGroups()
        return kind(self.settings, process, **shared)  # type: ignore[arg-type]

    def has(self, path: str) -> bool:
        """Whether the BackupNode has this file, and has caught up."""
        state = getattr(self.node, "state", None)
        return state is not None and state.namespace.lookup(path) > 0


async def _nothing(request: HttpRequest) -> HttpResponse:
    return HttpResponse(404)
