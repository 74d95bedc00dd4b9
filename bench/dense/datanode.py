"""Adapter. A DataNode of the scripted NameNode, whose replicas are written before it starts."""

from __future__ import annotations

import os
import socket
import subprocess
from collections.abc import Iterable, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from time import sleep
from typing import Any

from bench.dense.messages import CLUSTER, GEN_STAMP, POOL, SMALL_BYTES, Fields, unsigned
from bench.dense.namenode import Record, ScriptedNameNode
from bench.servers.cpu_time import compiler_times, own_cpu_s
from bench.servers.single_datanode import DataNode
from bench.servers.single_namenode import PATIENCE_S
from bench.warehouse.namenode import LOG4J
from hdfsd.base.ids import Address, BlockId, GenStamp
from hdfsd.datanode.replicas import layout
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL, PROTOCOLS
from tests.interop.hadoop import HOST
from tests.support.real import rpc_calls
from tests.support.real.probes import bean_at

DISKS = 12
BAD_DISK = DISKS - 1
"""The disk that fails or becomes slow. A block is on the disk `block % DISKS`."""
QUICK_HEARTBEATS = {"dfs.heartbeat.interval": "1"}


@dataclass(frozen=True, slots=True)
class Site:
    """The surroundings of one part. Only the directory `kept` outlasts the part."""

    side: str
    namenode: ScriptedNameNode
    directory: Path
    kept: Path

    @property
    def data(self) -> Path:
        """The parent of all volumes, which is in memory unless an image is mounted on it."""
        return self.directory / "data"


class DenseNode(DataNode):
    log4j = LOG4J

    def __init__(self, site: Site, name: str, *, disks: int = DISKS, side: str = "") -> None:
        super().__init__(site.directory / name, site.namenode.address)
        self.side, self._name, self._namenode = side or site.side, name, site.namenode
        self.volumes = [site.data / name / f"disk{number:02}" for number in range(disks)]
        hosts = site.directory / "hosts"
        hosts.write_text(f"{HOST} localhost {socket.gethostname()}\n")
        self.jvm_options = (
            "-Xmx3g",
            "-XX:-UseDynamicNumberOfCompilerThreads",  # An ended thread's time could not be read.
            f"-Djdk.net.hosts.file={hosts}",
            f"-Djava.io.tmpdir={site.directory}",
        )
        self._settings |= {
            # The part's network namespace has only loopback and the delay line.
            "dfs.datanode.address": f"0.0.0.0:{self.port}",
            "dfs.datanode.failed.volumes.tolerated": str(min(1, disks - 1)),
            "dfs.datanode.directoryscan.interval": "1000d",
            # A reader idles until the others have their replies, which takes long on a slow disk.
            "dfs.datanode.socket.reuse.keepalive": "600000",
            "dfs.datanode.round-robin-volume-choosing-policy.additional-available-space": "0",
        }

    def format(self) -> None:
        for number, volume in enumerate(self.volumes):
            pool = volume / "current" / POOL / "current"
            pool.mkdir(parents=True)
            (pool / "VERSION").write_text(
                f"layoutVersion=-57\ncTime=1\nnamespaceID=1\nblockpoolID={POOL}\n"
            )
            (volume / "current/VERSION").write_text(
                f"layoutVersion=-57\ncTime=0\nclusterID={CLUSTER}\nstorageType=DATA_NODE\n"
                f"storageID=DS-{self._name}-{number}\ndatanodeUuid={self._name}\n"
            )

    def add_replicas(
        self, blocks: Iterable[int], size_bytes: int = SMALL_BYTES, *, is_open: bool = False
    ) -> None:
        """Writes sparse replicas of zeros. Hard links would hide the cost of reading inodes."""
        checksum, make_directory = ChunkChecksum(), cache(os.makedirs)
        meta = checksum.meta_header() + checksum.crcs(bytes(size_bytes))
        for block in map(BlockId, blocks):
            below = layout.RBW if is_open else f"{layout.FINALIZED}/{layout.subdirs(block)}"
            directory = f"{self.volumes[block % len(self.volumes)]}/current/{POOL}/current/{below}"
            make_directory(directory, exist_ok=True)
            with open(f"{directory}/{layout.block_name(block)}", "wb") as file:
                file.truncate(size_bytes)
            with open(f"{directory}/{layout.meta_name(block, GenStamp(GEN_STAMP))}", "wb") as file:
                file.write(meta)

    def started(
        self, settings: Mapping[str, str], environment: Mapping[str, str] | None = None
    ) -> AbstractContextManager[float]:
        """Runs the DataNode as `running` does, with a new record at the NameNode."""
        self.record = self._namenode.records[self._name] = Record()
        return self.running(self.side, settings=settings, environment=environment)

    def call(self, method: str, **fields: Any) -> None:
        request = PROTOCOLS[CLIENT_DATANODE_PROTOCOL].methods[method].request(**fields)
        rpc_calls.call(Address(HOST, self.ipc_port), CLIENT_DATANODE_PROTOCOL, method, request)

    def shut_down(self) -> None:
        """Stops the DataNode as `dfsadmin -shutdownDatanode HOST upgrade` does."""
        self.call("shutdownDatanode", forUpgrade=True)
        self._process.wait(PATIENCE_S)

    def repair_s(self, command: Fields, block: int, target: DenseNode) -> float:
        """Returns the time from the heartbeat with this command to the target's report."""
        self.record.commands.append([command])
        self.wait_for("a repair", lambda: unsigned(block) in target.record.received_at_s)
        return target.record.received_at_s[unsigned(block)] - self.record.commanded_at_s

    def info(self, ip: str = HOST) -> Fields:
        ports = {"xferPort": self.port, "infoPort": self.http_port, "ipcPort": self.ipc_port}
        return {"id": {"ipAddr": ip, "hostName": ip, "datanodeUuid": self._name, **ports}}

    def verified_blocks(self) -> int:
        query = "Hadoop:service=DataNode,name=DataNodeActivity*"
        return int(bean_at(f"http://{HOST}:{self.http_port}", query)["BlocksVerified"])

    def cpu_s(self) -> float:
        """Returns the CPU time with garbage collection, without the JIT compilers."""
        compilers = compiler_times([self.pid]) if self.side == "Hadoop" else {}
        return own_cpu_s(self.pid) - sum(compilers.values())

    def memory_kib(self) -> int:
        """Returns the anonymous memory, for Hadoop after a full collection has shrunk the heap."""
        if self.side == "Hadoop":
            subprocess.run(["jcmd", str(self.pid), "GC.run"], capture_output=True, check=True)
            sleep(1)
        return self.proc_value("status", "RssAnon")

    def proc_value(self, file: str, key: str) -> int:
        return int(Path(f"/proc/{self.pid}/{file}").read_text().partition(f"{key}:")[2].split()[0])
