"""Adapter. One nameservice on the same files, with Hadoop's daemon or ours in each position."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from tests.interop.hadoop import (
    DATANODE,
    JOURNALNODE,
    NAMENODE,
    ZKFC,
    Hadoop,
    HadoopCluster,
    wait_for_port,
)
from tests.interop.java_shell import SUPERUSER, JavaShell
from tests.support.started import wait_for_namenode
from tests.support.waiting import wait_for

HADOOP, HDFSD = "hadoop", "hdfsd"
MAIN_CLASSES = {
    "namenode": NAMENODE,
    "datanode": DATANODE,
    "journalnode": JOURNALNODE,
    "zkfc": ZKFC,
}
DEADLINE_SECONDS = 90
MANUAL = {
    "dfs.ha.automatic-failover.enabled": "false",
    "dfs.ha.tail-edits.in-progress": "true",
    "dfs.ha.tail-edits.period": "500ms",
    "dfs.ha.log-roll.period": "5s",
    "dfs.namenode.redundancy.interval.seconds": "1s",
    "dfs.namenode.accesstime.precision": "3600000",
}
AUTOMATIC = {
    "dfs.ha.automatic-failover.enabled": "true",
    "ha.zookeeper.session-timeout.ms": "10000",
    "ha.health-monitor.rpc-timeout.ms": "8000",
    "dfs.namenode.heartbeat.recheck-interval": "60000",
    "ha.health-monitor.connect-retry-interval.ms": "200",
    "ha.health-monitor.sleep-after-disconnect.ms": "200",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "2000",
    "dfs.client.failover.sleep.base.millis": "50",
    "dfs.client.failover.sleep.max.millis": "1000",
    "dfs.client.failover.max.attempts": "200",
}
"""Short enough to detect a frozen process in seconds, long enough for one that waits for a core."""


class MixedCluster:
    """NameNodes nn1 and nn2, JournalNodes and DataNodes. Failover is manual, or done by controllers
    (AUTOMATIC) that a test starts."""

    def __init__(
        self,
        hadoop: Hadoop,
        *,
        journalnodes: int = 1,
        datanodes: int = 1,
        overrides: Mapping[str, str] | None = None,
        files: Sequence[Path] = (),
    ) -> None:
        self.hadoop = hadoop
        self.site = HadoopCluster(
            hadoop,
            journalnodes=journalnodes,
            datanodes=datanodes,
            overrides=MANUAL | dict(overrides or {}),
            files=files,
        )
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.environments: dict[str, dict[str, str]] = {}
        """Further variables for single daemons."""
        self.local = hadoop.root / "local"
        self.local.mkdir()
        self.shell = JavaShell(hadoop, self.site.conf, self.local)

    # --- daemons ---

    def start(self, role: str, which: str | int, kind: str, *arguments: str) -> None:
        """Starts a daemon of one implementation; returns when it listens, or a NameNode answers."""
        name, conf, port = self._place(role, which)
        log = open(self.hadoop.root / f"{name}.log", "ab")  # noqa: SIM115 - for the process
        self.processes[name] = subprocess.Popen(
            self.command(kind, role, conf, *arguments),
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            env=os.environ | {"HADOOP_USER_NAME": SUPERUSER} | self.environments.get(name, {}),
            cwd=self.hadoop.root,
            start_new_session=True,
        )
        log.close()
        (wait_for_namenode if role == "namenode" else wait_for_port)(port)

    def command(self, kind: str, role: str, conf: Path, *arguments: str) -> list[str]:
        if kind == HADOOP:
            return self.hadoop.command(conf, MAIN_CLASSES[role], *arguments, heap="512m")
        return [sys.executable, "-m", "hdfsd.cli.main", "--config", str(conf), role, *arguments]

    def prepare(
        self, which: str, kind: str, *arguments: str, role: str = "namenode", typed: str = ""
    ) -> str:
        """Runs `namenode -format` or a similar command, which must succeed; returns its output."""
        _, conf, _ = self._place(role, which)
        done = subprocess.run(
            self.command(kind, role, conf, *arguments),
            input=typed.encode(),
            capture_output=True,
            env=os.environ | {"HADOOP_USER_NAME": SUPERUSER},
            cwd=self.hadoop.root,
            timeout=DEADLINE_SECONDS,
            check=False,
        )
        said = (done.stdout + done.stderr).decode("utf-8", "replace")
        assert done.returncode == 0, f"{kind} {arguments}: {done.returncode}\n{said[-4000:]}"
        return said

    def start_all(self, kind: str, *namenodes: str) -> None:
        """Starts JournalNodes, the given NameNodes and DataNodes, all of one implementation."""
        for index in range(len(self.site.journalnode_ports)):
            self.start("journalnode", index, kind)
        for name in namenodes:
            self.start("namenode", name, kind)
        for index in range(len(self.site.datanode_ports)):
            self.start("datanode", index, kind)

    def start_both_kinds(self) -> None:
        """On new directories: nn1, which becomes active, and dn0 are Hadoop's; nn2 and dn1 are
        ours."""
        self.start("journalnode", 0, HDFSD)
        self.prepare("nn1", HDFSD, "-format", "-force", "-nonInteractive")
        self.start("namenode", "nn1", HADOOP)
        self.prepare("nn2", HDFSD, "-bootstrapStandby", "-force", "-nonInteractive")
        self.start("namenode", "nn2", HDFSD)
        self.start("datanode", 0, HADOOP)
        self.start("datanode", 1, HDFSD)
        self.activate("nn1")

    def kill(self, name: str, number: signal.Signals = signal.SIGKILL) -> None:
        process = self.processes.pop(name)
        process.send_signal(number)
        process.wait(60)

    def kill_all(self) -> None:
        for name in list(self.processes):
            self.kill(name)

    def close(self) -> None:
        self.kill_all()
        self.shell.close()
        self.hadoop.close()

    def log(self, name: str) -> str:
        return (self.hadoop.root / f"{name}.log").read_text(errors="replace")

    # --- manual transitions ---

    def activate(self, which: str) -> None:
        """Makes a NameNode active and waits until it accepts writes."""
        order = ("haadmin", "-transitionToActive", "--forceactive", which)
        # A NameNode that was just started refuses connections, and the JVM may still have one to
        # the previous process on this port.
        wait_for(f"{which} active", lambda: self.shell.run(*order).code == 0)
        wait_for(
            f"{which} out of safe mode",
            lambda: "OFF" in self.shell.run(*self._admin(which), "-safemode", "get").out,
        )
        wait_for(f"{which} has all block reports", lambda: self._has_all_reports(which))

    def _has_all_reports(self, which: str) -> bool:
        """A DataNode is live once it has registered; its space and its replicas arrive later."""
        report = self.shell.run(*self._admin(which), "-report", "-live").out
        all_live = f"Live datanodes ({len(self.site.datanode_ports)})"
        return all_live in report and "Last Block Report: Never" not in report

    def hand_over(self, old: str, new: str) -> None:
        self.shell.must("haadmin", "-transitionToStandby", old)
        self.activate(new)

    def save(self, which: str, *, leave: bool = True) -> None:
        """Makes a NameNode save its image; without `leave` it stays in safe mode."""
        asked = [("-safemode", "enter"), ("-saveNamespace",), ("-safemode", "leave")]
        for words in asked if leave else asked[:2]:
            self.shell.must(*self._admin(which), *words)

    def _admin(self, which: str) -> tuple[str, ...]:
        address = f"hdfs://127.0.0.1:{self.site.namenode_ports[which]['rpc']}"
        return "dfsadmin", "-fs", address

    def current(self, which: str) -> Path:
        """The `current` directory below its name directory."""
        return self.hadoop.root / "data" / which / "current"

    def _place(self, role: str, which: str | int) -> tuple[str, Path, int]:
        if role == "namenode":
            name = str(which)
            return name, self.site.namenode_conf(name), self.site.namenode_ports[name]["rpc"]
        if role == "zkfc":
            name = str(which)
            port = self.site.namenode_ports[name]["zkfc"]
            return f"zkfc-{name}", self.site.namenode_conf(name), port
        index = int(which)
        if role == "journalnode":
            conf = self.site.journalnode_conf(index)
            return f"jn{index}", conf, self.site.journalnode_ports[index][0]
        return f"dn{index}", self.site.datanode_conf(index), self.site.datanode_ports[index][0]
