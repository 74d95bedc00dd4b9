"""Adapter. One NameNode of a pair with a shared directory. It starts as a standby, and its partner
never runs."""

from __future__ import annotations

import json
import socket
import subprocess
import urllib.request
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

from bench.clients.namenode_client import Connection
from bench.servers.cpu_time import compiler_times, cpu_s
from bench.servers.single_namenode import PATIENCE_S, HadoopSide, HdfsdSide, Side, java
from bench.warehouse.datanodes import ip_of
from bench.warehouse.history import RACK_NODES, RACKS
from hdfsd.io.process.limited_child import own_bytes
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.interop import hadoop

SETTINGS = {
    "fs.defaultFS": "hdfs://dw",
    "dfs.nameservices": "dw",
    "dfs.ha.namenodes.dw": "nn1,nn2",
    "dfs.ha.namenode.id": "nn1",
    "dfs.ha.fencing.methods": "shell(/bin/false)",
    "dfs.ha.standby.checkpoints": "false",
    "dfs.ha.log-roll.period": "86400",
    "dfs.ha.tail-edits.period": "1",
    "dfs.ha.allow.stale.reads": "true",
    "dfs.namenode.safemode.extension": "0",
    "dfs.namenode.datanode.registration.ip-hostname-check": "false",
    "net.topology.node.switch.mapping.impl": "org.apache.hadoop.net.TableMapping",
}
LOG4J = """\
log4j.rootLogger=INFO,console
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=%d %p %c{1}: %m%n
log4j.logger.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=WARN
"""


class Standby(Side):
    poll_s = 0.25
    heap_gib = 2
    """The size of Hadoop's heap."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self.shared = directory / "shared/current"
        self.shared.parent.mkdir()
        self._http, *partner = (f"{hadoop.HOST}:{port}" for port in hadoop.free_ports(3))
        keys = SETTINGS | {
            "hadoop.tmp.dir": str(directory),
            "dfs.namenode.name.dir": self.current.parent.as_uri(),
            "dfs.namenode.shared.edits.dir": self.shared.parent.as_uri(),
            "dfs.hosts.exclude": f"{self.conf}/exclude",
            "net.topology.table.file.name": f"{self.conf}/racks",
        }
        for node, (rpc, http) in ("nn1", [str(self.address), self._http]), ("nn2", partner):
            keys[f"dfs.namenode.rpc-address.dw.{node}"] = rpc
            keys[f"dfs.namenode.http-address.dw.{node}"] = http
        hadoop.write_conf(self.conf, keys, keys)
        racks = (f"{ip_of(n)} /rack{n // RACK_NODES}\n" for n in range(RACKS * RACK_NODES))
        (self.conf / "racks").write_text("".join(racks))
        (self.conf / "exclude").touch()
        (self.conf / "hosts").write_text(f"{hadoop.HOST} localhost {socket.gethostname()}\n")
        (self.conf / "log4j.properties").write_text(LOG4J)

    async def call(self, name: str, protocol: str = CLIENT_PROTOCOL, /, **fields: Any) -> Any:
        method = PROTOCOLS[protocol].methods[name]
        with closing(await Connection.open(self.address, protocol)) as connection:
            return await connection.call(method, method.request(**fields), PATIENCE_S)

    def page(self, path: str) -> str:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self._http}{path}", timeout=PATIENCE_S) as reply:
            return str(reply.read().decode())

    def bean(self, name: str = "Hadoop:service=NameNode,name=FSNamesystemState") -> Any:
        return json.loads(self.page(f"/jmx?qry={name}"))["beans"][0]

    def cpu_s(self) -> float:
        """Returns the CPU time with children and garbage collection, without the JIT compilers."""
        total = -sum(compiler_times([self.pid]).values())
        for pid in (self.pid, *self._children()):
            with suppress(OSError):
                total += cpu_s(pid)
        return total

    def is_checking(self) -> bool:
        """Returns whether a child runs beside the helper for the shared directory."""
        return len(self._children()) > 1


class HdfsdStandby(Standby, HdfsdSide):
    def needed_mib(self) -> float:
        return own_bytes(self.pid) / 2**20


class HadoopStandby(Standby, HadoopSide):
    def command(self, *arguments: str) -> list[str]:
        options = (
            *(f"-Xm{limit}{self.heap_gib}g" for limit in "sx"),
            "-XX:+UseG1GC",
            "-XX:-UseDynamicNumberOfCompilerThreads",  # An ended thread's time could not be read.
            f"-Djdk.net.hosts.file={self.conf}/hosts",
        )
        quick_deletions = "-Ddfs.namenode.invalidate.work.pct.per.iteration=1"
        return java(self.conf, *options, hadoop.NAMENODE, quick_deletions, *arguments)

    def needed_mib(self) -> float:
        """Returns the live heap and a tenth more."""
        subprocess.run(["jcmd", str(self.pid), "GC.run"], capture_output=True, check=True)
        pool = self.bean("java.lang:type=MemoryPool,name=G1%20Old%20Gen")
        return 1.1 * int(pool["Usage"]["used"]) / 2**20
