"""Adapter. Clusters with Hadoop's daemon or ours in each position, and shells for them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path

from hdfsd.journal.editlog import files
from tests.interop.hadoop import (
    HADOOP,
    HDFSD,
    NAMENODES,
    NAMESERVICE,
    UNATTENDED,
    ZOOKEEPER,
    Daemons,
    Hadoop,
    controllers_of,
)
from tests.interop.java_shell import JavaShell, Shell
from tests.interop.our_shell import OurShell
from tests.support.real.ports import HOST
from tests.support.real.zookeeper import is_serving, write_zoo_cfg

COMMON = {
    "dfs.namenode.fs-limits.min-block-size": "0",
    "dfs.namenode.safemode.extension": "0",
    "dfs.namenode.datanode.registration.ip-hostname-check": "false",
    "dfs.heartbeat.interval": "1",
    # A DataNode that waits for a processor must not count as dead.
    "dfs.namenode.heartbeat.recheck-interval": "60000",
    # Nor must it be suspected, or taken out of a pipeline. It still sends its pulses.
    "dfs.namenode.stale.datanode.interval": "30000",
    "hdfsd.datanode.pipeline.silence.timeout": "60s",
}
"""Settings for small blocks and a quick start."""
TAILING = {
    "dfs.ha.tail-edits.in-progress": "true",
    "dfs.ha.tail-edits.period": "500ms",
    "dfs.ha.log-roll.period": "5s",
    "dfs.namenode.redundancy.interval.seconds": "1s",
    "dfs.namenode.accesstime.precision": "3600000",
    # These limits include the restart of a JournalNode on a loaded machine.
    "dfs.qjournal.write-txns.timeout.ms": "120000",
    "dfs.qjournal.start-segment.timeout.ms": "120000",
}


BOTH_KINDS = {"jn0": HDFSD, "nn1": HADOOP, "nn2": HDFSD, "dn0": HADOOP, "dn1": HDFSD}
"""A cluster with a NameNode and a DataNode of each kind."""
ONE_OF_OURS = dict.fromkeys(("jn0", "nn1", "dn0"), HDFSD)
"""The smallest cluster with HA. A test may add nn2 later."""


class Cluster(Daemons):
    """The base class of the test clusters that have NameNodes."""

    conf: Path
    """The configuration of clients."""

    @cached_property
    def local(self) -> Path:
        """The working directory of the shells."""
        (self.root / "local").mkdir()
        return self.root / "local"

    @cached_property
    def shell(self) -> JavaShell:
        return JavaShell(self.hadoop, self.conf, self.local)

    def shell_of(self, kind: str) -> Shell:
        return self.shell if kind == HADOOP else OurShell(self.conf, self.local)

    def only(self, namenode: str) -> tuple[str, str]:
        """Returns the options that send a command to this NameNode."""
        return "-fs", f"hdfs://{self.at(namenode)}"

    def current(self, name: str) -> Path:
        return self.directory(name) / "current"

    def images(self, name: str) -> dict[int, Path]:
        """Returns the images in a daemon's directory, by txid."""
        found = ((files.parse_image(path.name), path) for path in self.current(name).iterdir())
        return {image.txid: path for image, path in found if image and image.kind == "fsimage"}

    def newest_image(self, name: str) -> Path:
        return max(self.images(name).values())

    def save(self, namenode: str, *, leave: bool = True) -> None:
        """Makes a NameNode save its image; without `leave` it stays in safe mode."""
        asked = [("-safemode", "enter"), ("-saveNamespace",), ("-safemode", "leave")]
        for words in asked if leave else asked[:2]:
            self.shell.must("dfsadmin", *self.only(namenode), *words)

    def wait_until_writable(self, namenode: str) -> None:
        """Waits for the end of safe mode and for the block reports. A DataNode is live once it has
        registered; its space and its replicas arrive later."""
        shell, admin = self.shell_of(HDFSD), ("dfsadmin", *self.only(namenode))
        all_live = f"Live datanodes ({len(self.named('dn'))})"

        def is_writable() -> bool:
            report = shell.run(*admin, "-report", "-live").out
            waits = "Last Block Report: Never" in report or "Configured Capacity: 0 " in report
            has_reports = not self.named("dn") or (all_live in report and not waits)
            return has_reports and "OFF" in shell.run(*admin, "-safemode", "get").out

        self.processes.wait_for(f"{namenode} is writable", is_writable)


class MixedCluster(Cluster):
    """A nameservice with HA. It has a ZooKeeper and automatic failover if it has controllers.
    Without them, the test makes the transitions."""

    def __init__(
        self,
        hadoop: Hadoop,
        kinds: Mapping[str, str],
        overrides: Mapping[str, str] | None = None,
        files: Sequence[Path] = (),
        *,
        tuning: Mapping[str, str] = COMMON | TAILING,
    ) -> None:
        """An empty `tuning` leaves the tailing of edits and most time limits at their defaults."""
        super().__init__(hadoop, kinds, "zk", *NAMENODES, *controllers_of(HADOOP))
        self.conf_files = files
        self.core_site["fs.defaultFS"] = f"hdfs://{NAMESERVICE}"
        self.core_site["ha.zookeeper.quorum"] = self.at("zk")
        self.hdfs_site = self._nameservice({**tuning, **(overrides or {})})
        self.conf = self.conf_of("client")

    def _nameservice(self, overrides: Mapping[str, str]) -> dict[str, str]:
        journals = ";".join(map(self.at, self.named("jn")))
        provider = "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider"
        values = {
            "dfs.nameservices": NAMESERVICE,
            f"dfs.ha.namenodes.{NAMESERVICE}": "nn1,nn2",
            "dfs.namenode.shared.edits.dir": f"qjournal://{journals}/{NAMESERVICE}",
            f"dfs.client.failover.proxy.provider.{NAMESERVICE}": provider,
            "dfs.ha.fencing.methods": "shell(/bin/true)",
            "dfs.ha.automatic-failover.enabled": "true" if self.named("zkfc") else "false",
            "hdfsd.ha.zkfc.http-address": f"{HOST}:0",
            "dfs.replication": str(min(3, len(self.named("dn"))) or 1),
            "dfs.namenode.datanode.registration.ip-hostname-check": "false",
            "dfs.namenode.fs-limits.min-block-size": "0",
            "dfs.namenode.safemode.extension": "0",
            "dfs.heartbeat.interval": "1",
            "dfs.namenode.heartbeat.recheck-interval": "1000",
        }
        web = "https" if overrides.get("dfs.http.policy") == "HTTPS_ONLY" else "http"
        for name in NAMENODES:
            suffix = f"{NAMESERVICE}.{name}"
            values[f"dfs.namenode.rpc-address.{suffix}"] = self.at(name)
            values[f"dfs.namenode.{web}-address.{suffix}"] = self.at(name, "http")
            values[f"dfs.namenode.name.dir.{suffix}"] = f"file://{self.directory(name)}"
            values[f"dfs.ha.zkfc.port.{suffix}"] = str(self.ports[f"zkfc-{name}"]["rpc"])
        return values | dict(overrides)

    def settings_of(self, name: str) -> dict[str, str]:
        if self.role_of(name) in ("nn", "zkfc"):
            return {"dfs.ha.namenode.id": name.removeprefix("zkfc-")}
        return super().settings_of(name)

    def launch_all(self, tools: str | None = None) -> None:
        """Formats what is new with the `tools` of one kind, by default the daemon's own, and starts
        all daemons. It does not wait for the last ones."""
        controllers, (first, *others) = self.named("zkfc"), self.named("nn")
        is_new = not self.directory(first).exists()
        if controllers:
            self.start_zookeeper()
        self.start(*self.named("jn"))
        if is_new:
            self.prepare(first, "-format", *UNATTENDED, kind=tools)
            if controllers:
                self.prepare(controllers[0], "-formatZK", *UNATTENDED, kind=tools)
        for name in (first, *self.named("dn")):
            self.launch(name)
        self.wait_until_serving(first)
        for name in others if is_new else ():
            self.prepare(name, "-bootstrapStandby", *UNATTENDED, kind=tools)
        for name in (*others, *controllers):
            self.launch(name)

    def start_zookeeper(self, *lines: str) -> None:
        """Starts the server with further lines in its configuration."""
        port = self.ports["zk"]["rpc"]
        conf = write_zoo_cfg(
            self.directory("zk"), f"clientPort={port}", f"clientPortAddress={HOST}", *lines
        )
        server = self.hadoop.start(
            "zk", self.conf, ZOOKEEPER, str(conf), env=self.environments["zk"]
        )
        server.wait_for("serving", lambda: is_serving(port))

    def create(self, tools: str | None = HDFSD) -> None:
        """Formats and starts everything: by default with our tools, which start faster, and with
        None each daemon with its own. Without controllers, the first NameNode becomes active."""
        self.launch_all(tools)
        self.wait_until_serving(*self.kind_of)
        if self.named("zkfc"):
            self.wait_until_writable(self.active())
        else:
            self.activate(self.named("nn")[0])

    def state(self, namenode: str) -> str:
        return self.shell_of(HDFSD).run("haadmin", "-getServiceState", namenode).out.strip()

    def active(self) -> str:
        """Waits until exactly one NameNode is active; returns its name."""

        def the_active() -> str | None:
            running = filter(self.is_running, self.named("nn"))
            found = [name for name in running if self.state(name) == "active"]
            return found[0] if len(found) == 1 else None

        return str(self.processes.wait_for("one active NameNode", the_active))

    def activate(self, namenode: str) -> None:
        """Makes the other NameNode a standby, if it runs, and this one active, with Hadoop's tool.
        Waits until it accepts writes."""
        if self.is_running(other_than(namenode)):
            self.shell.must("haadmin", "-transitionToStandby", other_than(namenode))
        self.shell.must("haadmin", "-transitionToActive", "--forceactive", namenode)
        self.wait_until_writable(namenode)

    def bootstrap(self, namenode: str, kind: str) -> None:
        """Copies the other NameNode's image with the tool of this kind, and starts the NameNode."""
        self.prepare(namenode, "-bootstrapStandby", *UNATTENDED, kind=kind)
        self.start(namenode, kind=kind)


def other_than(namenode: str) -> str:
    return {"nn1": "nn2", "nn2": "nn1"}[namenode]


class SingleCluster(Cluster):
    """A NameNode without HA (nn), perhaps with the daemons dn, backup, checkpoint and secondary."""

    def __init__(
        self, hadoop: Hadoop, kinds: Mapping[str, str], overrides: Mapping[str, str] | None = None
    ) -> None:
        super().__init__(hadoop, kinds)
        self.core_site["fs.defaultFS"] = f"hdfs://{self.at('nn')}"
        own = {"dfs.namenode.http-address": self.at("nn", "http"), "dfs.replication": "1"}
        self.hdfs_site = COMMON | own | dict(overrides or {})
        self.conf = self.conf_of("client")

    def settings_of(self, name: str) -> dict[str, str]:
        if self.role_of(name) in ("client", "dn"):
            return super().settings_of(name)
        directory = f"file://{self.directory(name)}"
        if name == "secondary":
            return {
                "dfs.namenode.checkpoint.dir": directory,
                "dfs.namenode.secondary.http-address": self.at(name, "http"),
            }
        if name == "nn":
            return {"dfs.namenode.name.dir": directory}
        self.directory(name).mkdir(exist_ok=True)  # Hadoop's BackupNode does not create it.
        return {
            "dfs.namenode.name.dir": directory,
            "dfs.namenode.backup.address": self.at(name),
            "dfs.namenode.backup.http-address": self.at(name, "http"),
        }

    def create(self, tools: str = HDFSD) -> None:
        """Formats the NameNode, and starts it with its DataNode."""
        self.prepare("nn", "-format", *UNATTENDED, kind=tools)
        self.start("nn", *self.named("dn"))
        self.wait_until_writable("nn")


@contextmanager
def running_server(
    hadoop: Hadoop, kind: str, overrides: Mapping[str, str] | None = None
) -> Iterator[SingleCluster]:
    """Runs a NameNode and a DataNode of one kind."""
    with SingleCluster(hadoop, {"nn": kind, "dn": kind}, overrides) as cluster:
        cluster.create(tools=kind)
        yield cluster
