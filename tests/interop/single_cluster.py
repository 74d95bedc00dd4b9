"""Adapter. One NameNode without HA, and the nodes that copy it; each is Hadoop's or ours."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from hdfsd.editlog import files
from tests.interop.hadoop import HOST, NAMENODE, Hadoop, free_ports, write_conf
from tests.interop.java_shell import SUPERUSER, JavaShell
from tests.support.started import wait_for_namenode

HADOOP, HDFSD = "hadoop", "hdfsd"
DEADLINE_SECONDS = 90
SITE = {
    "dfs.namenode.safemode.extension": "0",
    "dfs.namenode.fs-limits.min-block-size": "0",
    "dfs.namenode.checkpoint.check.period": "1",
    "dfs.namenode.checkpoint.period": "2",
}
"""Checkpoints every few seconds."""


class SingleCluster:
    """`start` runs `namenode`, `backup` or `checkpoint`, each with directories of its own."""

    def __init__(self, hadoop: Hadoop, root: Path, overrides: Mapping[str, str] | None = None):
        self.hadoop = hadoop
        self.root = root
        rpc, http, *own = free_ports(6)
        self.ports = {
            "namenode": (rpc, http),
            "backup": (own[0], own[1]),
            "checkpoint": (own[2], own[3]),
        }
        self._core = {
            "fs.defaultFS": f"hdfs://{HOST}:{rpc}",
            "hadoop.tmp.dir": str(root / "tmp"),
        }
        self._hdfs = SITE | {"dfs.namenode.http-address": f"{HOST}:{http}"} | dict(overrides or {})
        self.kinds: dict[str, str] = {}
        """Whose daemon runs in each role."""
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.conf = write_conf(root / "conf/client", self._core, self._hdfs)
        (root / "local").mkdir()
        self.shell = JavaShell(hadoop, self.conf, root / "local")

    def conf_of(self, role: str) -> Path:
        rpc, http = self.ports[role]
        own = {"dfs.namenode.name.dir": f"file://{self.root}/{role}"}
        if role != "namenode":
            own["dfs.namenode.backup.address"] = f"{HOST}:{rpc}"
            own["dfs.namenode.backup.http-address"] = f"{HOST}:{http}"
        return write_conf(self.root / "conf" / role, self._core, self._hdfs | own)

    def command(self, role: str, *arguments: str) -> list[str]:
        conf = self.conf_of(role)
        if self.kinds[role] == HADOOP:
            return self.hadoop.command(conf, NAMENODE, *arguments, heap="512m")
        words = ["--config", str(conf), "namenode", *arguments]
        return [sys.executable, "-m", "hdfsd.cli.main", *words]

    def format(self) -> None:
        """With our command, which starts faster: Hadoop's NameNode uses the same files."""
        kind, self.kinds["namenode"] = self.kinds["namenode"], HDFSD
        done = subprocess.run(
            self.command("namenode", "-format", "-force", "-nonInteractive"),
            capture_output=True,
            env=os.environ | {"HADOOP_USER_NAME": SUPERUSER},
            timeout=DEADLINE_SECONDS,
            check=False,
        )
        self.kinds["namenode"] = kind
        assert done.returncode == 0, done.stderr.decode("utf-8", "replace")[-4000:]

    def start(self, role: str) -> None:
        """Returns when it answers on its RPC port."""
        option = () if role == "namenode" else (f"-{role}",)
        (self.root / role).mkdir(exist_ok=True)  # Hadoop's BackupNode does not create it.
        with open(self.root / f"{role}.log", "ab") as log:
            self.processes[role] = subprocess.Popen(
                self.command(role, *option),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=os.environ | {"HADOOP_USER_NAME": SUPERUSER},
                cwd=self.root,
                start_new_session=True,
            )
        wait_for_namenode(self.ports[role][0])

    def kill(self, role: str, number: signal.Signals = signal.SIGKILL) -> None:
        process = self.processes.pop(role)
        process.send_signal(number)
        process.wait(60)

    def close(self) -> None:
        for role in list(self.processes):
            self.kill(role)
        self.shell.close()

    def log(self, role: str) -> str:
        return (self.root / f"{role}.log").read_text(errors="replace")

    def at(self, role: str) -> tuple[str, str]:
        """Options of a shell command that is sent to this node."""
        return "-fs", f"hdfs://{HOST}:{self.ports[role][0]}"

    def images(self, role: str) -> list[int]:
        """The txids of the images in a node's directory."""
        found = (files.parse_image(path.name) for path in (self.root / role / "current").iterdir())
        return sorted(image.txid for image in found if image and image.kind == "fsimage")
