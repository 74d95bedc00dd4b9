"""Adapter. The commands and daemons of one configuration directory."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Self

from hdfsd.base.ids import Address
from hdfsd.testing import Cluster
from hdfsd.testing.minicluster.site_files import site_xml
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process, Processes
from tests.support.waiting import wait_for


def defined(keys: Mapping[str, object]) -> list[str]:
    """Returns the `-D` options for the keys."""
    return [f"-D{key}={value}" for key, value in keys.items()]


def write_keys(directory: Path, keys: Mapping[str, object]) -> Path:
    """Writes a configuration directory. A daemon that is reading it sees the old or new file."""
    directory.mkdir(parents=True, exist_ok=True)
    new = directory / "hdfs-site.xml.new"
    new.write_text(site_xml({key: str(value) for key, value in keys.items()}))
    new.replace(directory / "hdfs-site.xml")
    return directory


def must(cluster: Cluster, *words: str) -> str:
    """Runs a command that must succeed on a cluster of hdfsd.testing, and returns its output."""
    return output_of(run_hdfsd(*words, env=cluster.env))


def run_as(user: str, conf: Path, *words: str, cwd: Path | None = None) -> tuple[int, str, str]:
    """Runs a command as a user, and returns its exit code, output and errors."""
    variables = {"HADOOP_CONF_DIR": str(conf), "HADOOP_USER_NAME": user}
    done = run_hdfsd(*words, env=os.environ | variables, cwd=cwd)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


class Deployment:
    """Runs commands for the daemons that `conf_dir` describes, as an operator would."""

    conf_dir: Path
    processes: Processes
    """The daemons and long-running commands that `spawn` has started."""

    def environment(self) -> Mapping[str, str] | None:
        """Returns the environment of commands, or None for that of the test."""
        return None

    def hdfsd(self, *words: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return run_hdfsd(
            "--config", str(self.conf_dir), *words, stdin=stdin, env=self.environment()
        )

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        """Runs a command, and decodes its output."""
        done = self.hdfsd(*words)
        out, err = done.stdout.decode(), done.stderr.decode()
        return subprocess.CompletedProcess(done.args, done.returncode, out, err)

    def must(self, *words: str, stdin: bytes = b"") -> str:
        """Runs a command that must succeed, and returns its output."""
        return output_of(self.hdfsd(*words, stdin=stdin))

    def spawn(self, name: str, *words: str, **options: Any) -> Process:
        """Starts a daemon, or a command that the test feeds or interrupts."""
        if (environment := self.environment()) is not None:
            options["env"] = {**environment, **options.get("env", {})}
        return self.processes.hdfsd(name, "--config", self.conf_dir, *words, **options)

    def explain(self) -> dict[str, Any]:
        return dict(json.loads(self.must("haadmin", "-explain", "--json")))

    def wait_for_election(self, *candidates: str) -> str:
        """Waits until a NameNode is active, and the controllers of these NameNodes, or else of all,
        take part in the election. Only then can each of them take over. Returns the active one."""
        reports = []

        def active() -> str | None:
            reports.append(report := self.explain())
            nodes = [n for n in report["namenodes"] if not candidates or n["id"] in candidates]
            return report["active"] and all(map(_takes_part, nodes)) and report["active"]["id"]

        return str(wait_for("the election", active, details=lambda: reports[-1]["namenodes"]))


def _takes_part(node: Mapping[str, Any]) -> bool:
    elected = node["controller"].get("election", {}).get("state")
    return (node["state"], elected) in (("active", "ACTIVE"), ("standby", "STANDBY"))


class Site(Deployment):
    """Daemons that a test starts one by one. As a context manager, it kills them at the end."""

    def __init__(self, root: Path, keys: Mapping[str, object]) -> None:
        self.root = root
        self.keys = dict(keys)
        self.conf_dir = write_keys(root / "conf", keys)
        self.processes = Processes(root)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.processes.close()

    def configure(self, keys: Mapping[str, object]) -> None:
        """Changes keys for the commands and daemons that start from now on."""
        self.keys |= keys
        write_keys(self.conf_dir, self.keys)


class SingleSite(Site):
    """A NameNode without HA, a DataNode and a SecondaryNameNode, each of them if it is started."""

    def __init__(self, root: Path, keys: Mapping[str, object] | None = None) -> None:
        rpc, http, secondary, data, data_http, ipc = free_ports(6)
        self.ports = {"namenode": rpc, "secondarynamenode": secondary, "datanode": ipc}
        """The port that each daemon opens last."""
        self.address = Address(HOST, rpc)
        own = {
            "fs.defaultFS": f"hdfs://{self.address}",
            "dfs.namenode.http-address": f"{HOST}:{http}",
            "dfs.namenode.name.dir": root / "name",
            "dfs.namenode.safemode.extension": 0,
            "dfs.namenode.secondary.http-address": f"{HOST}:{secondary}",
            "dfs.namenode.checkpoint.dir": root / "checkpoints",
            "dfs.datanode.address": f"{HOST}:{data}",
            "dfs.datanode.http.address": f"{HOST}:{data_http}",
            "dfs.datanode.ipc.address": f"{HOST}:{ipc}",
            "dfs.datanode.data.dir": root / "data",
        }
        super().__init__(root, own | dict(keys or {}))

    def create(self) -> None:
        """Formats and starts the NameNode."""
        self.must("namenode", "-format")
        self.start("namenode")

    def start(self, role: str, *options: str) -> None:
        """Starts a daemon, and waits until it listens."""
        self.spawn(role, role, *options).wait_for_port(self.ports[role])
