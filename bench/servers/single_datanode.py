"""Adapter. Runs one DataNode of Hadoop or of hdfsd for a NameNode that is running."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from time import monotonic, sleep

from bench.servers.single_namenode import PATIENCE_S, java
from hdfsd.base.ids import Address
from tests.interop import hadoop

POLL_S = 0.05
LOG_REPORTS = f"""log4j.logger.{hadoop.DATANODE}=INFO
log4j.logger.org.apache.hadoop.hdfs.server.datanode.DirectoryScanner=INFO
"""
REPORTED = {"Hadoop": "Successfully sent block report", "hdfsd": "sent a full block report"}
"""The words that each side logs when a NameNode has answered its full block report."""


class DataNode:
    """A DataNode's directories, which either side can serve."""

    log4j = hadoop.LOG4J + LOG_REPORTS
    jvm_options: tuple[str, ...] = ()
    _process: subprocess.Popen[bytes]

    def __init__(self, directory: Path, namenode: Address) -> None:
        directory.mkdir()
        self.volumes = [directory / "data"]
        self.log = directory / "log"
        self._conf = directory / "conf"
        self._core = {"fs.defaultFS": f"hdfs://{namenode}", "hadoop.tmp.dir": str(directory)}
        self.port, self.ipc_port, self.http_port = hadoop.free_ports(3)
        self._settings = {
            "dfs.datanode.address": f"{hadoop.HOST}:{self.port}",
            "dfs.datanode.ipc.address": f"{hadoop.HOST}:{self.ipc_port}",
            "dfs.datanode.http.address": f"{hadoop.HOST}:{self.http_port}",
            "dfs.datanode.hostname": hadoop.HOST,
            "dfs.datanode.synconclose": "false",
            "dfs.block.scanner.volume.bytes.per.second": "0",
        }

    @property
    def pid(self) -> int:
        return self._process.pid

    @contextmanager
    def running(
        self,
        side: str,
        *,
        settings: Mapping[str, str] | None = None,
        environment: Mapping[str, str] | None = None,
    ) -> Iterator[float]:
        """Runs the DataNode, and kills it afterwards. Yields the seconds until its first full block
        report was answered. Raises RuntimeError."""
        keys = {**self._settings, **(settings or {})}
        keys["dfs.datanode.data.dir"] = ",".join(f"file://{path}" for path in self.volumes)
        conf = hadoop.write_conf(self._conf, self._core, keys)
        (conf / "log4j.properties").write_text(self.log4j)
        ours = [sys.executable, "-m", "hdfsd.cli.main", "datanode", "--config", str(conf)]
        command = ours if side == "hdfsd" else java(conf, *self.jvm_options, hadoop.DATANODE)
        variables, began = {**os.environ, **(environment or {})}, monotonic()
        with open(self.log, "wb") as output:
            self._process = subprocess.Popen(command, stdout=output, stderr=output, env=variables)
        try:
            self.wait_for_log(REPORTED[side])
            yield monotonic() - began
        finally:
            self._process.kill()
            self._process.wait(30)

    def wait_for_log(self, words: str, times: int = 1) -> None:
        """Waits until the log has these words that often. Raises RuntimeError."""
        self.wait_for(repr(words), lambda: self.log.read_text().count(words) >= times)

    def wait_for(self, what: str, holds: Callable[[], object], pause_s: float = POLL_S) -> None:
        """Polls a condition. Raises RuntimeError if the DataNode ends or takes too long."""
        end = monotonic() + PATIENCE_S
        while not holds():
            if self._process.poll() is not None or monotonic() > end:
                raise RuntimeError(f"waited in vain for {what}: {self.log.read_text()[-2000:]}")
            sleep(pause_s)
