"""Adapter. Runs one DataNode of Hadoop or of hdfsd for a NameNode that is running."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator, Mapping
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

    _process: subprocess.Popen[bytes]

    def __init__(self, directory: Path, namenode: Address, volumes: int = 1) -> None:
        directory.mkdir()
        self.volumes = [directory / f"data{number}" for number in range(volumes)]
        self.log = directory / "log"
        self._conf = directory / "conf"
        self._core = {"fs.defaultFS": f"hdfs://{namenode}", "hadoop.tmp.dir": str(directory)}
        data, ipc, http = hadoop.free_ports(3)
        self._settings = {
            "dfs.datanode.data.dir": ",".join(f"file://{path}" for path in self.volumes),
            "dfs.datanode.address": f"{hadoop.HOST}:{data}",
            "dfs.datanode.ipc.address": f"{hadoop.HOST}:{ipc}",
            "dfs.datanode.http.address": f"{hadoop.HOST}:{http}",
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
        conf = hadoop.write_conf(self._conf, self._core, {**self._settings, **(settings or {})})
        (conf / "log4j.properties").write_text(f"{hadoop.LOG4J}{LOG_REPORTS}")
        ours = [sys.executable, "-m", "hdfsd.cli.main", "datanode", "--config", str(conf)]
        command = ours if side == "hdfsd" else java(conf, hadoop.DATANODE)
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
        end = monotonic() + PATIENCE_S
        while (text := self.log.read_text()).count(words) < times:
            if self._process.poll() is not None or monotonic() > end:
                raise RuntimeError(f"the DataNode did not log {words!r}: {text[-1000:]}")
            sleep(POLL_S)
