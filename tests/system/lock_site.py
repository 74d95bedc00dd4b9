"""Adapter. A cluster with any of the four locks, and the causes of failovers that concern the lock.

All servers of the lock service are on the machine that HaSite calls `zookeeper`.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from itertools import groupby
from pathlib import Path
from time import monotonic
from typing import Any

from tests.support.real.commands import HDFSD
from tests.support.real.lease_servers import Etcd, Kubernetes
from tests.support.real.processes import Process
from tests.support.real.zookeeper import write_zoo_cfg
from tests.system.ha_site import NAMENODE_PORT, HaSite
from tests.system.machines import Machines
from tests.system.site_writer import WRITER

LOCKS = ("file", "zookeeper", "etcd", "kubernetes")
MACHINE = "zookeeper"
TIMEOUT_S = 10
"""The default of a session and of a lease."""


class Ensemble:
    """Three ZooKeeper servers."""

    def __init__(self, machines: Machines, command: Sequence[str]) -> None:
        self._machines, self._host = machines, machines.hosts[MACHINE]
        self._command = [*command[:-1], "org.apache.zookeeper.server.quorum.QuorumPeerMain"]
        self._root = machines.root / "ensemble"
        self.names = ["zk1", "zk2", "zk3"]
        self.keys = {"ha.zookeeper.quorum": ",".join(f"{self._host}:218{n}" for n in "123")}
        peers = [f"server.{n}={self._host}:288{n}:388{n}" for n in "123"]
        for name in self.names:
            own = (f"clientPort=218{name[-1]}", "initLimit=40", "syncLimit=10", "preAllocSize=64")
            write_zoo_cfg(self._root / name, *own, *peers).with_name("myid").write_text(name[-1])
        self.start()

    def start(self) -> None:
        processes = self._machines.processes
        for name in self.names:
            if name not in processes or processes[name].poll() is not None:
                self._machines.spawn(
                    name, MACHINE, [*self._command, f"{self._root}/{name}/zoo.cfg"]
                )
        processes.wait_for("ZooKeeper", lambda: all(b"Mode" in self._state(n) for n in self.names))

    def _state(self, name: str) -> bytes:
        script = (
            f"exec 3<>/dev/tcp/{self._host}/218{name[-1]} && echo srvr >&3 && timeout 5 cat <&3"
        )
        probe = self._machines.on(MACHINE, ["bash", "-c", script])
        return subprocess.run(probe, capture_output=True, check=False).stdout

    def leader(self) -> Process:
        return self._machines.processes[next(n for n in self.names if b"leader" in self._state(n))]

    def back_up(self) -> None:
        shutil.copytree(self._root, f"{self._root}.backup")

    def restore(self) -> None:
        self._machines.processes.kill(*self.names)
        shutil.rmtree(self._root)
        shutil.move(f"{self._root}.backup", self._root)
        self.start()


class Directory:
    def __init__(self, root: Path) -> None:
        self._root = root
        self.keys = {"hdfsd.ha.lock.dir": str(root)}

    def back_up(self) -> None:
        shutil.copytree(self._root, f"{self._root}.backup")

    def restore(self) -> None:
        shutil.rmtree(self._root)
        shutil.move(f"{self._root}.backup", self._root)


class LockSite(HaSite):
    """Two NameNodes, one JournalNode, a lock service, and a client that writes all the time."""

    servers: Ensemble | Etcd
    store: Ensemble | Etcd | Kubernetes | Directory

    def __init__(self, root: Path, lock: str, zookeeper_command: Sequence[str]) -> None:
        super().__init__(
            root,
            zookeeper_command,
            namenodes=("nn1", "nn2"),
            journals={"jn": ("journal", 8485)},
            settings={
                "ha.zookeeper.session-timeout.ms": f"{TIMEOUT_S}000",
                "dfs.qjournal.write-txns.timeout.ms": "20000",
            },
        )
        self.lock, self.processes = lock, self.machines.processes
        self._since_s = 0.0

    def start_lock_service(self) -> None:
        machines = self.machines
        if self.lock == "file":
            self.store = Directory(self.root / "lock")
        elif self.lock == "zookeeper":
            self.store = self.servers = Ensemble(machines, self._zookeeper_command)
        else:
            host, network = machines.hosts[MACHINE], machines.network(MACHINE)
            self.servers = etcd = Etcd(self.processes, host=host, network=network)
            self.store = etcd if self.lock == "etcd" else Kubernetes(etcd)
        del self._keys["ha.zookeeper.quorum"]
        self._keys |= self.store.keys

    def suffer(self, cause: Cause) -> None:
        """Runs a cause while a client writes, and repairs the cluster."""
        old = self.until_whole()
        addresses = [f"{self.machines.hosts[name]}:{NAMENODE_PORT}" for name in self.namenodes]
        writer = self.machines.spawn("writer", None, [sys.executable, "-c", WRITER, *addresses])
        try:
            self._since_s = 0.0
            self.until_served_by(old)
            self.begin()
            cause(self, old, "nn2" if old == "nn1" else "nn1")
        finally:
            writer.kill()
            self.machines.heal()
            for name in self.namenodes:
                for role in ("namenode", "zkfc"):
                    self.processes[f"{role}-{name}"].thaw()

    def explain(self) -> dict[str, Any]:
        """Starts the daemons that have ended, as systemd would, before each look at the cluster. A
        former active NameNode may end some time after the network is repaired."""
        for name in self.namenodes:
            for role in ("namenode", "zkfc"):
                if self.processes[f"{role}-{name}"].poll() is not None:
                    self.spawn(name, role)
        return super().explain()

    def begin(self) -> None:
        """Forgets all writes but the last one."""
        self._since_s = self._writes()[-1][1]

    def _writes(self) -> list[tuple[str, float]]:
        names = {host: name for name, host in self.machines.hosts.items()}
        lines = (line.split() for line in self.processes["writer"].output().split("\n")[:-1])
        return [
            (names[host], float(when)) for host, when, _ in lines if float(when) >= self._since_s
        ]

    def until_served_by(self, name: str | None, after_s: float = 0) -> list[str]:
        """Waits for writes that this NameNode, or any, acknowledges later than `after_s` from now.
        Returns the NameNodes that have acknowledged writes, in their order."""
        end_s = monotonic() + after_s

        def is_served() -> bool:
            return sum(name in (by, None) and when > end_s for by, when in self._writes()) >= 20

        self.processes.wait_for(f"writes of {name}", is_served)
        return [by for by, _ in groupby(by for by, _ in self._writes())]

    def expect_failover(self, old: str, new: str) -> None:
        assert self.until_served_by(new) == [old, new]

    def expect_no_failover(self, old: str) -> None:
        assert self.until_served_by(None, 1.5 * TIMEOUT_S) == [old]


Cause = Callable[[LockSite, str, str], None]
"""A function that harms a site, given its active and standby NameNode, and checks the outcome."""


def namenode_killed(site: LockSite, old: str, new: str) -> None:
    site.processes.kill(f"namenode-{old}")
    site.expect_failover(old, new)


def machine_gone(site: LockSite, old: str, new: str) -> None:
    site.machines.unplug(old)
    site.expect_failover(old, new)


def member_lost(site: LockSite, old: str, new: str) -> None:
    site.servers.leader().kill()
    site.expect_no_failover(old)
    site.servers.start()


def controller_cut_off(site: LockSite, old: str, new: str) -> None:
    site.machines.cut(old, MACHINE)
    site.expect_failover(old, new)


def controller_frozen(site: LockSite, old: str, new: str) -> None:
    site.processes[f"zkfc-{old}"].freeze()
    site.expect_failover(old, new)
    site.processes[f"zkfc-{old}"].thaw()
    assert site.until_whole() == new


def service_down(site: LockSite, old: str, new: str) -> None:
    site.processes.kill(*site.servers.names)
    site.expect_no_failover(old)
    site.servers.start()


def backup_restored(site: LockSite, old: str, new: str) -> None:
    """Restores a backup that was taken before the last failover."""
    site.store.back_up()
    site.must(new, "haadmin", "-failover", old, new)
    site.expect_failover(old, new)
    site.begin()
    site.store.restore()
    served = site.until_served_by(None, 1.5 * TIMEOUT_S)
    # ZooKeeper brings back the former holder's session, and the controllers believe it.
    assert served in ([new], [new, old]) if site.lock == "zookeeper" else served == [new]


def clocks_differ(site: LockSite, old: str, new: str) -> None:
    """Sets the standby's controller an hour ahead. It takes over only when the active one's
    NameNode and controller are killed."""
    env = site.namenode_conf(new) | {"FAKETIME_DONT_FAKE_MONOTONIC": "1"}
    command = ["faketime", "-f", "+1h", *HDFSD, "zkfc"]
    site.machines.spawn(f"zkfc-{new}", new, command, env=env).wait_for_output("waits as a standby")
    assert site.until_served_by(None, TIMEOUT_S / 2) == [old]
    site.processes.kill(f"zkfc-{old}", f"namenode-{old}")
    site.expect_failover(old, new)


CAUSES: Mapping[str, Cause] = {
    cause.__name__: cause
    for cause in (
        namenode_killed,
        machine_gone,
        member_lost,
        controller_cut_off,
        controller_frozen,
        backup_restored,
        service_down,
        clocks_differ,
    )
}
NEED_A_SERVICE = ("machine_gone", "member_lost", "controller_cut_off", "service_down")


def causes_of(lock: str) -> list[str]:
    return [name for name in CAUSES if lock != "file" or name not in NEED_A_SERVICE]
