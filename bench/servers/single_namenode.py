"""Adapter. Runs a NameNode of Hadoop or of hdfsd, with neither HA nor DataNodes."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import tempfile
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from time import monotonic, sleep
from typing import Self

from bench.clients.namenode_client import CLIENT_METHODS, Connection, Refused
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.testing.minicluster.processes import pss_kib
from tests.interop import hadoop

PATIENCE_S = 900.0
SHRINK_S = 0.5
"""The pause between two readings of the memory, which a JVM returns in the background."""


class Side(ABC):
    """The NameNode with its directory."""

    name: str
    pid: int
    poll_s = 0.01
    """The pause between two attempts to reach the NameNode while it starts."""

    def __init__(self, directory: Path) -> None:
        rpc, http = hadoop.free_ports(2)
        self.address = Address(hadoop.HOST, rpc)
        self.directory = directory
        self.current = directory / "name/current"
        self.conf = hadoop.write_conf(
            directory / "conf",
            {"fs.defaultFS": f"hdfs://{self.address}", "hadoop.tmp.dir": str(directory)},
            {
                "dfs.namenode.name.dir": f"file://{directory}/name",
                "dfs.namenode.rpc-address": str(self.address),
                "dfs.namenode.http-address": f"{hadoop.HOST}:{http}",
                # This prevents automatic checkpoints: the benchmark requests and measures them.
                "dfs.namenode.checkpoint.txns": "1000000000",
                # NNThroughputBenchmark's blocks have 16 bytes.
                "dfs.namenode.fs-limits.min-block-size": "0",
            },
        )

    @abstractmethod
    def command(self, *arguments: str) -> list[str]:
        """Returns the NameNode's command line."""

    @classmethod
    @contextmanager
    def formatted(cls) -> Iterator[Self]:
        """Formats a NameNode in a temporary directory. Raises RuntimeError with its last output."""
        with tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as directory:
            side = cls(Path(directory))
            command = side.command("-format", "-force", "-nonInteractive")
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            if done.returncode:
                raise RuntimeError(f"{cls.name} -format: {done.stderr.strip()[-1000:]}")
            yield side

    @contextmanager
    def running(self, path: str = "/") -> Iterator[float]:
        """Runs the NameNode; yields the seconds until it found the path. Raises RuntimeError."""
        log = self.directory / "log"
        with open(log, "wb") as output:
            process = subprocess.Popen(self.command(), stdout=output, stderr=output)
        self.pid, began = process.pid, monotonic()
        try:
            while not asyncio.run(self._finds(path)):
                if process.poll() is not None or monotonic() - began > PATIENCE_S:
                    raise RuntimeError(f"{self.name} did not start: {log.read_text()[-1000:]}")
                sleep(self.poll_s)
            yield monotonic() - began
        finally:
            # A child that checks an image would run on into the next measurement.
            with suppress(OSError):
                for child in self._children():
                    os.kill(child, signal.SIGKILL)
            process.kill()
            process.wait(30)

    async def _finds(self, path: str) -> bool:
        request = client_namenode.GetFileInfoRequestProto(src=path)
        try:
            with closing(await Connection.open(self.address)) as connection:
                reply = await connection.call(CLIENT_METHODS["getFileInfo"], request, PATIENCE_S)
        except OSError, TimeoutError, Refused:
            return False
        return bool(reply.HasField("fs"))

    def _children(self) -> list[int]:
        listed = Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text()
        return list(map(int, listed.split()))

    def pss_mib(self) -> float:
        return sum(pss_kib(pid) or 0 for pid in (self.pid, *self._children())) / 1024

    def needed_mib(self) -> float:
        """Returns the PSS without garbage."""
        return self.pss_mib()


class HdfsdSide(Side):
    """The NameNode of hdfsd."""

    name = "hdfsd"

    def command(self, *arguments: str) -> list[str]:
        words = ("namenode", "--config", str(self.conf), *arguments)
        return [sys.executable, "-m", "hdfsd.cli.main", *words]


def java(conf: Path | str, *words: str) -> list[str]:
    """Returns the command line of a JVM with Hadoop's jars and Java's default settings."""
    opens = [f"--add-opens=java.base/{name}=ALL-UNNAMED" for name in hadoop.OPENED_PACKAGES]
    return ["java", *opens, "-cp", f"{conf}:{hadoop.jars()}/*", *words]


class HadoopSide(Side):
    """Hadoop's NameNode in a JVM with the default heap size."""

    name = "Hadoop"

    def command(self, *arguments: str) -> list[str]:
        return java(self.conf, hadoop.NAMENODE, *arguments)

    def needed_mib(self) -> float:
        """Returns the PSS after a full collection that leaves at most a tenth of the heap free."""
        self._jcmd("VM.set_flag MinHeapFreeRatio 0", "VM.set_flag MaxHeapFreeRatio 10", "GC.run")
        before = float("inf")
        while (now := self.pss_mib()) < before - 1:
            before = now
            sleep(SHRINK_S)
        self._jcmd("VM.set_flag MaxHeapFreeRatio 70", "VM.set_flag MinHeapFreeRatio 40")
        return now

    def _jcmd(self, *commands: str) -> None:
        subprocess.run(
            ["jcmd", str(self.pid), "\n".join(commands)], capture_output=True, check=True
        )


SIDES = (HadoopSide, HdfsdSide)
