"""Adapter. Runs a cluster of either side from the same site files, with the same ZooKeeper."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from bench.servers.clusters import EQUAL_SETTINGS, HadoopCluster
from hdfsd.base.ids import Address
from tests.interop import hadoop
from tests.interop.native_library import library_option

HEAP = "-Xmx2g"
SETTINGS = {
    # Each thread of the client finds a free handler, and 2,000 calls fit into the call queue.
    "dfs.namenode.handler.count": "32",
    "ipc.server.listen.queue.size": "2048",
    # These are the defaults of Hadoop's client, which EQUAL_SETTINGS shortens.
    "dfs.client.failover.sleep.base.millis": "500",
    "dfs.client.failover.sleep.max.millis": "15000",
    "dfs.client.failover.max.attempts": "15",
}
LOCK_KEY = "dfs.namenode.lock.model.provider.class"
LOCK_MODES = {
    "global": {},
    "fine": {LOCK_KEY: "org.apache.hadoop.hdfs.server.namenode.fgl.FineGrainedFSNamesystemLock"},
}
"""The settings for each of the two ways in which Hadoop 3.5 can lock its namespace."""
BLOCK_TOKENS = {"dfs.block.access.token.enable": "true"}
AUDIT_FILE = "hdfs-audit.log"
AUDIT_LOG4J = """log4j.logger.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=INFO,audit
log4j.additivity.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=false
log4j.appender.audit=org.apache.log4j.RollingFileAppender
log4j.appender.audit.File=${hadoop.log.dir}/hdfs-audit.log
log4j.appender.audit.MaxFileSize=256MB
log4j.appender.audit.MaxBackupIndex=20
log4j.appender.audit.layout=org.apache.log4j.PatternLayout
log4j.appender.audit.layout.ConversionPattern=%d{ISO8601} %p %c{2}: %m%n
"""


def require_libhadoop(pids: Iterable[int]) -> None:
    """Raises RuntimeError unless all these processes have loaded Hadoop's native library."""
    for pid in pids:
        if "/libhadoop.so" not in Path(f"/proc/{pid}/maps").read_text():
            raise RuntimeError(f"the process {pid} has not loaded libhadoop.so")


class TwinCluster(HadoopCluster):
    """A cluster whose daemons are all Hadoop's or all hdfsd's. Nothing restarts a killed one."""

    def __init__(self, side: str, *, is_audited: bool, lock_mode: str = "global") -> None:
        """`is_audited` turns on block tokens and the audit log."""
        tokens = BLOCK_TOKENS if is_audited else {}
        super().__init__(settings=EQUAL_SETTINGS | SETTINGS | LOCK_MODES[lock_mode] | tokens)
        self.name = side
        self.library_option = library_option(self._hadoop.lib)
        self._hadoop.options = (HEAP, self.library_option)
        self._is_audited = is_audited

    def launch(self) -> None:
        self._plan(self.name.lower())
        self._cluster.forks = False
        if self._is_audited:
            for name in self._ids.values():
                self._cluster.environments[name] = self._audit_variables(self.directory / name)
        self._cluster.launch_all(hadoop.HDFSD)

    def check_setup(self, active: Address) -> None:
        """Raises RuntimeError if a daemon lacks libhadoop.so, or the audit log stays empty."""
        if self.name == HadoopCluster.name:
            require_libhadoop(self.pids())
        log = self.directory / self._ids[active] / AUDIT_FILE
        if self._is_audited and not (log.exists() and log.stat().st_size):
            raise RuntimeError(f"the active NameNode has not written {log}")

    @staticmethod
    def _audit_variables(logs: Path) -> dict[str, str]:
        logs.mkdir()
        logging = logs / "log4j.properties"
        logging.write_text(hadoop.LOG4J + AUDIT_LOG4J)
        return {
            "HADOOP_LOG_DIR": str(logs),
            "HDFS_AUDIT_LOGGER": "INFO,RFAAUDIT",
            "JAVA_TOOL_OPTIONS": f"-Dlog4j.configuration=file:{logging} -Dhadoop.log.dir={logs}",
        }
