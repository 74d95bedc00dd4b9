"""Adapter. An HA cluster whose daemons are processes on separate machines (see machines).

Tests can therefore cause real failures: a process ends or freezes, packets are lost, a whole
machine is gone.
"""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import write_keys
from tests.support.real.ports import HOST
from tests.support.real.processes import Process
from tests.support.real.zookeeper import write_zoo_cfg
from tests.system.machines import Machines

NAMESERVICE = "ns1"
NAMENODE_PORT = 8020
ZOOKEEPER_PORT = 2181
COMMAND_S = 300
"""Time limit of a command on an overloaded machine."""
SETTINGS = {
    "fs.defaultFS": f"hdfs://{NAMESERVICE}",
    "dfs.nameservices": NAMESERVICE,
    "dfs.ha.automatic-failover.enabled": "true",
    "dfs.ha.fencing.methods": "shell(/bin/true)",
    "dfs.ha.tail-edits.in-progress": "true",
    "dfs.ha.tail-edits.period": "100ms",
    "ha.zookeeper.session-timeout.ms": "3000",
    "ha.health-monitor.check-interval.ms": "500",
    "ha.health-monitor.connect-retry-interval.ms": "100",
    "ha.health-monitor.sleep-after-disconnect.ms": "100",
    "ha.health-monitor.rpc-timeout.ms": "45000",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "1000",
    "dfs.qjournal.write-txns.timeout.ms": "3000",
}


class HaSite:
    """NameNodes with their controllers, JournalNodes, optional DataNodes, one ZooKeeper server."""

    def __init__(
        self,
        root: Path,
        zookeeper_command: Sequence[str],
        *,
        namenodes: Sequence[str],
        journals: Mapping[str, tuple[str, int]],
        datanodes: Sequence[str] = (),
        others: Sequence[str] = (),
        settings: Mapping[str, str] | None = None,
    ) -> None:
        """`journals`: machine and port of each JournalNode; `others`: machines for clients."""
        self.root = root
        self.namenodes, self.journals, self.datanodes = namenodes, journals, datanodes
        journal_machines = (machine for machine, _ in journals.values())
        names = (*namenodes, *journal_machines, *datanodes, "zookeeper", *others)
        self.machines = Machines(root, *dict.fromkeys(names))
        self._zookeeper_command = zookeeper_command
        self._keys = {**SETTINGS, **self._addresses(), **(settings or {})}

    def _addresses(self) -> dict[str, str]:
        hosts = self.machines.hosts
        journals = ";".join(f"{hosts[machine]}:{port}" for machine, port in self.journals.values())
        keys = {
            f"dfs.ha.namenodes.{NAMESERVICE}": ",".join(self.namenodes),
            "dfs.namenode.shared.edits.dir": f"qjournal://{journals}/{NAMESERVICE}",
            "ha.zookeeper.quorum": f"{hosts['zookeeper']}:{ZOOKEEPER_PORT}",
        }
        for name in self.namenodes:
            suffix = f"{NAMESERVICE}.{name}"
            keys[f"dfs.namenode.rpc-address.{suffix}"] = f"{hosts[name]}:{NAMENODE_PORT}"
            keys[f"dfs.namenode.http-address.{suffix}"] = f"{hosts[name]}:9870"
            keys[f"dfs.ha.zkfc.port.{suffix}"] = "8019"
        return keys

    # Configurations.

    def conf(self, name: str, **own: str) -> dict[str, str]:
        """The environment that leads a daemon to its configuration; keys have `__` for `.`."""
        keys = {
            **self._keys,
            "hadoop.tmp.dir": f"{self.root}/{name}/tmp",
            **{key.replace("__", "."): value for key, value in own.items()},
        }
        return {"HADOOP_CONF_DIR": str(write_keys(self.root / "conf" / name, keys))}

    def namenode_conf(self, name: str) -> dict[str, str]:
        """Configuration of a NameNode and its controller."""
        return self.conf(
            name,
            dfs__ha__namenode__id=name,
            dfs__namenode__name__dir=f"file://{self.root}/{name}/name",
            **self.more_of_namenode(name),
        )

    def more_of_namenode(self, name: str) -> dict[str, str]:
        """Additional keys for one NameNode."""
        return {}

    def _journal_conf(self, name: str) -> dict[str, str]:
        machine, port = self.journals[name]
        host = self.machines.hosts[machine]
        return self.conf(
            name,
            **{
                "dfs__journalnode__rpc-address": f"{host}:{port}",
                "dfs__journalnode__http-address": f"{host}:{port + 100}",
                "dfs__journalnode__edits__dir": f"{self.root}/{name}",
            },
        )

    def _datanode_conf(self, name: str) -> dict[str, str]:
        host = self.machines.hosts[name]
        directories = ",".join(f"file://{path}" for path in self.volumes_of(name))
        return self.conf(
            name,
            dfs__datanode__address=f"{host}:9866",
            dfs__datanode__http__address=f"{host}:9864",
            dfs__datanode__ipc__address=f"{host}:9867",
            dfs__datanode__hostname=host,
            dfs__datanode__data__dir=directories,
        )

    def volumes_of(self, datanode: str) -> list[Path]:
        """The DataNode's data directories."""
        return [self.root / datanode / "data"]

    # Processes.

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        """Starts a new cluster; returns when one NameNode is active and another could take over."""
        self.prepare_machines()
        self.start_lock_service()
        for name in self.journals:
            self.spawn_journal(name)
        for name, (_, port) in self.journals.items():
            self.machines.processes[name].wait_for_port(port)
        first, *rest = self.namenodes
        self.must(first, "namenode", "-format", "-force", "-nonInteractive")
        self.must(first, "zkfc", "-formatZK", "-force", "-nonInteractive")
        self.spawn(first, "namenode")
        self.wait_for_namenode(first)
        for name in rest:
            self.must(name, "namenode", "-bootstrapStandby", "-force", "-nonInteractive")
            self.spawn(name, "namenode")
        for name in self.namenodes:
            self.spawn(name, "zkfc")
        for name in self.datanodes:
            self.spawn_datanode(name)
        self.until_whole()

    def prepare_machines(self) -> None:
        self.machines.make()

    def wait_for_namenode(self, name: str) -> None:
        self.machines.processes[f"namenode-{name}"].wait_for_port(NAMENODE_PORT)

    def spawn_daemon(self, name: str, machine: str, role: str, conf: Mapping[str, str]) -> Process:
        return self.machines.spawn(name, machine, [role], env=conf, fork=True)

    def spawn(self, machine: str, role: str) -> Process:
        """Starts a `namenode` or a `zkfc` as the process ROLE-MACHINE."""
        return self.spawn_daemon(f"{role}-{machine}", machine, role, self.namenode_conf(machine))

    def spawn_journal(self, name: str) -> None:
        machine, _ = self.journals[name]
        self.spawn_daemon(name, machine, "journalnode", self._journal_conf(name))

    def spawn_datanode(self, name: str) -> None:
        self.spawn_daemon(name, name, "datanode", self._datanode_conf(name))

    def start_lock_service(self) -> None:
        self.spawn_zookeeper().wait_for("serving", self._zookeeper_serves)

    def spawn_zookeeper(self) -> Process:
        conf = write_zoo_cfg(self.root / "zookeeper", f"clientPort={ZOOKEEPER_PORT}")
        return self.machines.spawn("zookeeper", "zookeeper", [*self._zookeeper_command, str(conf)])

    def _zookeeper_serves(self) -> bool:
        script = f"exec 3<>/dev/tcp/{HOST}/{ZOOKEEPER_PORT} && echo srvr >&3 && timeout 5 cat <&3"
        probe = self.machines.on("zookeeper", ["bash", "-c", script])
        return b"Mode: " in subprocess.run(probe, capture_output=True, check=False).stdout

    def must(self, machine: str | None, *words: str) -> str:
        """Runs a command that must succeed on a NameNode's machine, or on the router for None."""
        conf = self.namenode_conf(machine) if machine else self.conf("operator")
        network = self.machines.network(machine)
        return output_of(
            run_hdfsd(*words, env=os.environ | conf, network=network, timeout=COMMAND_S)
        )

    def explain(self) -> dict[str, Any]:
        """The cluster's state as an operator on the router sees it."""
        return dict(json.loads(self.must(None, "haadmin", "-explain", "--json")))

    def until_whole(self) -> str:
        """Waits for an active NameNode and another that could take over; returns the former's
        id."""

        def active() -> str | None:
            report = self.explain()
            if report["active"] and "becomes active" in report["forecast"][0]["then"]:
                return str(report["active"]["id"])
            return None

        return str(
            self.machines.processes.wait_for("a NameNode with a successor", active, COMMAND_S)
        )

    def stop(self) -> None:
        self.machines.stop()
