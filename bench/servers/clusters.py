"""Adapter. Runs a cluster of Apache Hadoop or of hdfsd behind one interface."""

from __future__ import annotations

import asyncio
import os
import shutil
import signal
import subprocess
import tempfile
from abc import ABC, abstractmethod
from collections.abc import Mapping
from pathlib import Path
from time import monotonic, sleep

from hdfs_native import Client

from bench.clients.namenode_client import Refused, ask, can_take_over, ha_state
from bench.servers.single_namenode import java
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import acl, client_namenode
from hdfsd.testing.minicluster.cluster import load
from hdfsd.testing.minicluster.processes import pss_kib
from hdfsd.testing.minicluster.record import ClusterRecord
from tests.interop import hadoop
from tests.interop.clusters import MixedCluster
from tests.support.real.commands import HDFSD
from tests.support.real.deployments import defined

WRITABLE_S = 120.0
POLL_S = 0.02
JVM = ("-Xmx1g",)
EQUAL_SETTINGS = {
    # Both NameNodes sync their own copy of an edit before they reply, and DataNodes sync each
    # finished block, as with the files of `hdfsd init`.
    "hdfsd.namenode.edits.local-sync.delay": "0",
    "dfs.datanode.synconclose": "true",
    # These are the values of `hdfsd cluster up`.
    "ha.health-monitor.check-interval.ms": "500",
    "ha.health-monitor.connect-retry-interval.ms": "100",
    "ha.health-monitor.sleep-after-disconnect.ms": "100",
    "dfs.ha.tail-edits.in-progress": "true",
    "dfs.ha.tail-edits.period": "100ms",
    "dfs.namenode.redundancy.interval.seconds": "1s",
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.datanode.round-robin-volume-choosing-policy.additional-available-space": "0",
    "dfs.client.failover.random.order": "false",
    "dfs.client.failover.sleep.base.millis": "50",
    "dfs.client.failover.sleep.max.millis": "500",
    "dfs.client.failover.max.attempts": "100",
    # These are Hadoop's defaults. With shorter times, a pause of a JVM would count as a failure.
    "ha.health-monitor.rpc-timeout.ms": "45000",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "5000",
    "dfs.namenode.heartbeat.recheck-interval": "300000",
    "dfs.namenode.stale.datanode.interval": "30000",
}
"""The settings in which the two clusters would differ, other than addresses and the election."""


class Cluster(ABC):
    """Two NameNodes with their failover controllers, three JournalNodes and three DataNodes."""

    name: str
    conf: Path
    namenodes: list[Address]

    def __init__(self) -> None:
        self.directory = Path(tempfile.mkdtemp(prefix="hdfsd-bench-"))

    def start(self) -> float:
        """Starts a new cluster; returns the seconds until the first acknowledged write and file."""
        began = monotonic()
        self.launch()
        asyncio.run(self._first_write())
        self._first_file()
        return monotonic() - began

    @abstractmethod
    def launch(self) -> None:
        """Formats and starts all daemons."""

    @abstractmethod
    def namenode_pid(self, address: Address) -> int:
        """Returns the process id of a NameNode."""

    @abstractmethod
    def pids(self) -> list[int]:
        """Returns the process ids of all daemons except ZooKeeper."""

    @abstractmethod
    def revive(self, address: Address) -> None:
        """Makes sure that a killed NameNode is restarted."""

    @abstractmethod
    def fail_over(self, old: Address, new: Address) -> None:
        """Runs haadmin -failover with the cluster's own tool."""

    @abstractmethod
    def shell(self, *words: str) -> list[str]:
        """Returns the command line of `dfs` with these words, as users run it."""

    @abstractmethod
    def stop(self) -> None:
        """Ends all processes."""

    def close(self) -> None:
        """Ends all processes and removes the data."""
        try:
            self.stop()
        finally:
            shutil.rmtree(self.directory, ignore_errors=True)

    def active(self) -> Address:
        """Waits until one NameNode is active and the other a standby, and returns the active one.
        Raises TimeoutError."""
        end = monotonic() + WRITABLE_S
        while True:
            states = [asyncio.run(ha_state(address)) for address in self.namenodes]
            if sorted(states) == ["active", "standby"]:
                return self.namenodes[states.index("active")]
            if monotonic() > end:
                raise TimeoutError(f"the NameNodes are {states}")
            sleep(POLL_S)

    def wait_for_standby(self) -> None:
        """Waits until the standby could take over at once. Raises TimeoutError."""
        standby, end = self.other(self.active()), monotonic() + WRITABLE_S
        while not asyncio.run(can_take_over(standby)):
            if monotonic() > end:
                raise TimeoutError(f"the standby at {standby} is not ready")
            sleep(POLL_S)

    def other(self, address: Address) -> Address:
        return next(found for found in self.namenodes if found != address)

    def kill(self, address: Address) -> None:
        """Kills a NameNode with SIGKILL."""
        os.kill(self.namenode_pid(address), signal.SIGKILL)

    def pss_mib(self) -> float:
        """Returns the memory of all daemons; a shared page is divided among its processes."""
        return sum(pss_kib(pid) or 0 for pid in self.pids()) / 1024

    async def _first_write(self) -> None:
        request = client_namenode.MkdirsRequestProto(
            src="/bench", masked=acl.FsPermissionProto(perm=0o777), createParent=True
        )
        end = monotonic() + WRITABLE_S
        while True:
            for address in self.namenodes:
                try:
                    await ask(address, "mkdirs", request)
                    return
                except (OSError, TimeoutError, Refused) as error:
                    if monotonic() > end:
                        raise TimeoutError(f"{self.name}: no write succeeded: {error}") from error
            await asyncio.sleep(POLL_S)

    def _first_file(self) -> None:
        end = monotonic() + WRITABLE_S
        while True:
            try:
                client = Client(config_dir=str(self.conf))
                with client.create(f"/bench/first-{monotonic()}") as target:
                    target.write(b"x")
                return
            except OSError, RuntimeError:
                if monotonic() > end:
                    raise
                sleep(POLL_S)


class HdfsdCluster(Cluster):
    """The cluster of `hdfsd cluster up`."""

    name = "hdfsd"

    def __init__(self, *options: str, settings: Mapping[str, str] | None = None) -> None:
        """Passes the options and the settings to `hdfsd cluster up`."""
        super().__init__()
        self._options = [*options, *defined(settings or {})]

    def launch(self) -> None:
        self._hdfsd("cluster", "up", "--dir", str(self.directory / "cluster"), *self._options)
        self.conf = self.directory / "cluster/conf"
        plan = self.record.plan
        self._ids = {
            address: daemon.id
            for daemon in plan.of_role("namenode")
            if (address := daemon.address("rpc")) is not None
        }
        self.namenodes = list(self._ids)

    def name_of(self, address: Address) -> str:
        """Returns the NameNode's id, such as nn1."""
        return self._ids[address]

    def namenode_pid(self, address: Address) -> int:
        return self.record.running[self._ids[address]].process.pid

    def pids(self) -> list[int]:
        record = self.record
        assert record.launcher is not None
        assert record.guard is not None
        running = [entry.process.pid for entry in record.running.values()]
        # The launcher counts because the daemons share its pages.
        return [record.launcher.pid, record.guard.pid, *running]

    def revive(self, address: Address) -> None:
        """Does nothing, because the launcher restarts the NameNode."""

    def fail_over(self, old: Address, new: Address) -> None:
        self.haadmin("-failover", self._ids[old], self._ids[new])

    def haadmin(self, *words: str, typed: str = "") -> str:
        return self._hdfsd("haadmin", "--config", str(self.conf), *words, typed=typed)

    def shell(self, *words: str) -> list[str]:
        return [*HDFSD, "--config", str(self.conf), "dfs", *words]

    def stop(self) -> None:
        if (self.directory / "cluster/cluster.json").exists():
            self._hdfsd("cluster", "down", "--dir", str(self.directory / "cluster"))

    @property
    def record(self) -> ClusterRecord:
        return load(str(self.directory / "cluster"))

    @staticmethod
    def _hdfsd(*words: str, typed: str = "") -> str:
        command = [*HDFSD, *words]
        done = subprocess.run(command, input=typed, capture_output=True, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"hdfsd {' '.join(words)}: {done.stderr.strip()[-2000:]}")
        return done.stdout


class Installed(hadoop.Hadoop):
    """Hadoop with an installation's JVM settings; those of the tests are tuned for short runs."""

    options: tuple[str, ...] = JVM

    def command(
        self, conf: Path, main_class: str, *arguments: str, heap: str = "256m"
    ) -> list[str]:
        return java(conf, *self.options, main_class, *arguments)


class HadoopCluster(Cluster):
    """A cluster of the daemons in Hadoop's jars."""

    name = "Hadoop"

    def __init__(self, *, settings: Mapping[str, str] | None = None) -> None:
        super().__init__()
        self._settings = settings
        lib = hadoop.jars()
        if lib is None:
            raise SystemExit("Hadoop's jars or java are missing: make bench gets the jars")
        self._hadoop = Installed(lib, self.directory)

    def launch(self) -> None:
        self._plan(hadoop.HADOOP)
        self._cluster.launch_all()

    def _plan(self, kind: str) -> None:
        kinds = hadoop.all_of(kind, journalnodes=3, datanodes=3) | hadoop.controllers_of(kind)
        self._cluster = MixedCluster(self._hadoop, kinds, self._settings, tuning={})
        self.conf = self._cluster.conf
        self._ids = {self._cluster.address(name): name for name in hadoop.NAMENODES}
        self.namenodes = list(self._ids)

    def namenode_pid(self, address: Address) -> int:
        return self._hadoop.daemons[self._ids[address]].pid

    def pids(self) -> list[int]:
        return [daemon.pid for name, daemon in self._hadoop.daemons.items() if name != "zk"]

    def kill(self, address: Address) -> None:
        super().kill(address)
        self._hadoop.daemons[self._ids[address]].wait(10)

    def revive(self, address: Address) -> None:
        self._cluster.launch(self._ids[address])

    def fail_over(self, old: Address, new: Address) -> None:
        arguments = ("-failover", self._ids[old], self._ids[new])
        done = self._hadoop.run(self.conf, hadoop.HA_ADMIN, *arguments)
        if done.returncode:
            raise RuntimeError(f"haadmin -failover: {done.stderr.decode()[-2000:]}")

    def shell(self, *words: str) -> list[str]:
        return self._hadoop.command(self.conf, hadoop.FS_SHELL, *words)

    def stop(self) -> None:
        self._hadoop.close()
