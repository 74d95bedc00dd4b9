"""Adapter. A cluster whose last DataNode is empty, for balancers and movers of either kind."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Mapping

from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.support.real.commands import run_hdfsd
from tests.support.real.small_volumes import small_volumes

TOOLS = {
    "balancer": "org.apache.hadoop.hdfs.server.balancer.Balancer",
    "mover": "org.apache.hadoop.hdfs.server.mover.Mover",
}
WITHOUT_METRICS = "-Dhadoop.metrics.init.mode=STANDBY"
"""The JVM's option without which the balancer of Hadoop 3.4.1 ends in its second iteration, on any
cluster: it registers its metrics twice."""
VOLUMES = {"dn0": ("DISK",), "dn1": ("DISK", "ARCHIVE")}
"""The storage types of each DataNode. The mover has to move within dn1, and to it."""


class UnevenCluster(SingleCluster):
    """A NameNode and DataNodes of one kind. Each volume could hold all blocks twice."""

    def __init__(
        self,
        hadoop: Hadoop,
        kind: str,
        block_bytes: int,
        blocks: int,
        overrides: Mapping[str, str],
        volumes: Mapping[str, tuple[str, ...]] = VOLUMES,
    ) -> None:
        self._block_bytes, self._blocks = block_bytes, blocks
        settings = small_volumes(hadoop.root, 2 * blocks * block_bytes) | {
            "dfs.blocksize": str(block_bytes),
            # Hadoop's balancer computes amounts from the capacity of the whole disk.
            "dfs.balancer.max-size-to-move": str(blocks // 2 * block_bytes),
            "dfs.balancer.getBlocks.min-block-size": "1024",
            "dfs.namenode.redundancy.considerLoad": "false",
            "dfs.namenode.redundancy.interval.seconds": "1",
        }
        kinds = dict.fromkeys(("nn", *volumes), kind)
        super().__init__(hadoop, kinds, settings | dict(overrides))
        for name, storage_types in volumes.items():
            self.give_volumes(name, storage_types)

    def create_uneven(self, policy: str | None = None) -> None:
        """Starts the cluster, and writes the file /data before the last DataNode joins. `policy` is
        a built-in erasure coding policy."""
        late = self.named("dn")[-1]
        kind = self.kind_of.pop(late)
        self.create()
        if policy is not None:
            self.shell_of(HDFSD).must("ec", "-enablePolicy", "-policy", policy)
            self.shell_of(HDFSD).must("ec", "-setPolicy", "-path", "/", "-policy", policy)
        with (self.local / "data").open("wb") as file:
            for _ in range(self._blocks):
                file.write(os.urandom(self._block_bytes))
        self.shell_of(HDFSD).must("dfs", "-put", "data", "/data")
        self.start(late, kind=kind)
        self.wait_until_writable("nn")

        def is_reported() -> bool:
            report = self.shell_of(HDFSD).must("dfsadmin", "-report")
            used = int(report.partition("DFS Used: ")[2].split()[0])
            return used >= self._blocks * self._block_bytes

        self.processes.wait_for("the DataNodes report their usage", is_reported)

    def java_tool(self, name: str, *words: str) -> list[str]:
        java, *rest = self.hadoop.command(self.conf, TOOLS[name], *words)
        return [java, WITHOUT_METRICS, *rest]

    def tool(self, kind: str, name: str, *words: str) -> subprocess.CompletedProcess[bytes]:
        if kind == HADOOP:
            command = self.java_tool(name, *words)
            return subprocess.run(command, capture_output=True, timeout=300, check=False)
        return run_hdfsd("--config", str(self.conf), name, *words)

    def replicas(self, name: str, storage_type: str = "DISK") -> int:
        """Counts the full blocks on a volume."""
        files = (self.directory(name) / storage_type).glob(
            "current/BP-*/current/finalized/**/blk_*"
        )
        return sum(not file.suffix and file.stat().st_size == self._block_bytes for file in files)
