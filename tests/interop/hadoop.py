"""Adapter. Runs Apache Hadoop from its jars: a tool, or daemons beside ours.

The jars come from $HDFSD_HADOOP_LIB or .hadoop/lib (`make interop` downloads them with pom.xml).
All daemons listen on 127.0.0.1 only.
"""

from __future__ import annotations

import fcntl
import functools
import hashlib
import os
import re
import shutil
import socket
import subprocess
import threading
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Self
from xml.sax.saxutils import escape

from hdfsd.base.ids import Address
from tests.support.real import commands
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.ports import HOST, free_ports
from tests.support.real.probes import bean_at
from tests.support.real.processes import Process, Processes
from tests.support.real.started import has_started
from tests.support.waiting import PATIENCE_S, wait_for

HADOOP, HDFSD = "hadoop", "hdfsd"
"""The two kinds of daemons and tools."""
NAMESERVICE = "mycluster"
NAMENODES = ("nn1", "nn2")
ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = Path(__file__).with_name("java")
DATA = Path(__file__).with_name("data")
GOLDEN = ROOT / "tests/golden/data"
NAMENODE = "org.apache.hadoop.hdfs.server.namenode.NameNode"
DATANODE = "org.apache.hadoop.hdfs.server.datanode.DataNode"
JOURNALNODE = "org.apache.hadoop.hdfs.qjournal.server.JournalNode"
ZKFC = "org.apache.hadoop.hdfs.tools.DFSZKFailoverController"
FS_SHELL = "org.apache.hadoop.fs.FsShell"
HA_ADMIN = "org.apache.hadoop.hdfs.tools.DFSHAAdmin"
SECONDARY = "org.apache.hadoop.hdfs.server.namenode.SecondaryNameNode"
OIV = "org.apache.hadoop.hdfs.tools.offlineImageViewer.OfflineImageViewerPB"
ZOOKEEPER = "org.apache.zookeeper.server.ZooKeeperServerMain"

OPENED_PACKAGES = ("java.lang", "java.nio", "sun.nio.ch", "java.util")
ARCHIVE = "classes.jsa"
JVM = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto")
"""Options for short runs: the serial collector and only the first compiler tier."""
QUICK_START = (
    *("-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"),
    *("-XX:-UsePerfData", "-XX:CompileThresholdScaling=4"),
)
"""Options that make a start cheaper: no verification of classes, and later compilation."""
LOG4J = """log4j.rootLogger=WARN,console
log4j.logger.org.apache.hadoop.util.NativeCodeLoader=ERROR
log4j.logger.org.apache.hadoop.fs.TrashPolicyDefault=INFO
log4j.logger.org.apache.hadoop.ha.ZKFailoverController=INFO
log4j.logger.org.apache.hadoop.hdfs.server.namenode.ha.StandbyCheckpointer=INFO
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.target=System.err
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=%d{ISO8601} %p %c{2}: %m%n
"""


UNATTENDED = ("-force", "-nonInteractive")
ROLES = {
    "nn": (NAMENODE, "namenode"),
    "dn": (DATANODE, "datanode"),
    "jn": (JOURNALNODE, "journalnode"),
    "zkfc": (ZKFC, "zkfc"),
    "backup": (NAMENODE, "namenode", "-backup"),
    "checkpoint": (NAMENODE, "namenode", "-checkpoint"),
    "secondary": (SECONDARY, "secondarynamenode"),
}
"""Hadoop's class, our command, and the options of both, by the first letters of a daemon's name."""


def jars() -> Path | None:
    """The directory of Hadoop's jars; None if they or Java are missing."""
    lib = Path(os.environ.get("HDFSD_HADOOP_LIB") or ROOT / ".hadoop/lib").resolve()
    there = any(lib.glob("hadoop-hdfs-[0-9]*.jar")) and shutil.which("java") is not None
    return lib if there else None


@functools.cache
def compiled_programs(lib: Path, sources: tuple[Path, ...] = ()) -> Path:
    """Returns the directory with the classes of the sources, by default those in java/. They are
    compiled once for each content."""
    sources = sources or tuple(sorted(PROGRAMS.rglob("*.java")))
    java = os.path.realpath(shutil.which("java") or "")
    key = hashlib.sha256(b"\0".join([java.encode(), *map(Path.read_bytes, sources)]))
    target = lib / "programs" / key.hexdigest()[:16]
    target.parent.mkdir(exist_ok=True)
    with open(target.with_name("lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not target.exists():
            unfinished = target.with_suffix(".tmp")
            # Debian's runtime has the compiler as a module, but no javac.
            javac = ["java", *JVM, "-m", "jdk.compiler/com.sun.tools.javac.Main", "-proc:none"]
            class_path = ":".join(map(str, sorted(lib.glob("*.jar"))))
            options = ["-encoding", "UTF-8", "-d", unfinished, "-cp", class_path]
            done = subprocess.run([*javac, *options, *sources], capture_output=True, check=False)
            output_of(done)
            unfinished.rename(target)
    return target


def wait_for_port(port: int, seconds: float = PATIENCE_S) -> None:
    """Waits until any process listens on the port. `Process.wait_for_port` also notices its end."""

    def accepts() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((HOST, port)) == 0

    wait_for(f"a listener on port {port}", accepts, seconds)


def with_output_in(file: Path, command: Sequence[str]) -> list[str]:
    """Returns a command line whose standard output goes to a new file instead of the log."""
    file.write_bytes(b"")
    return ["sh", "-c", 'exec "$@" >>"$0"', str(file), *command]


def write_conf(directory: Path, core: Mapping[str, str], hdfs: Mapping[str, str]) -> Path:
    """Creates a configuration directory for Hadoop's programs and ours."""
    directory.mkdir(parents=True, exist_ok=True)
    sites = {"core-site.xml": site_xml(core), "hdfs-site.xml": site_xml(hdfs)}
    for name, text in (sites | {"log4j.properties": LOG4J}).items():
        # A daemon that is just starting must not find the file empty.
        unfinished = directory / f".{name}.{threading.get_ident()}"
        unfinished.write_text(text)
        unfinished.replace(directory / name)
    return directory


def site_xml(values: Mapping[str, str]) -> str:
    """The content of a site file."""
    rows = "".join(
        f"<property><name>{escape(k)}</name><value>{escape(v)}</value></property>\n"
        for k, v in values.items()
    )
    return f"<?xml version='1.0'?>\n<configuration>\n{rows}</configuration>\n"


class Hadoop:
    """The programs of one Hadoop installation, with their files below `root`. As a context manager,
    it kills all processes at the end."""

    def __init__(self, lib: Path, root: Path, *, compiles_with: Path | None = None) -> None:
        """`compiles_with` names the jars for compiling java/, if `lib` lacks some of them."""
        self.lib, self.root = lib, root
        self._compiles_with = compiles_with or lib
        self.daemons = Processes(root / "logs")
        self.class_path: list[Path] = []
        """Further entries of the class path."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def command(
        self, conf: Path, main_class: str, *arguments: str, heap: str = "256m"
    ) -> list[str]:
        """Returns the java command line. A class without a package is one of java/."""
        options = [f"--add-opens=java.base/{name}=ALL-UNNAMED" for name in OPENED_PACKAGES]
        if (self.lib / ARCHIVE).exists():
            # The archive (class_archive.py) is valid only if the class path begins with the jars.
            options += [f"-XX:SharedArchiveFile={self.lib / ARCHIVE}", "-Xlog:cds=off"]
        logging = conf / "log4j.properties"
        if not logging.exists():
            logging = self.root / "log4j.properties"
            logging.write_text(LOG4J)
        programs = "" if "." in main_class else f":{compiled_programs(self._compiles_with)}"
        programs += "".join(f":{entry}" for entry in self.class_path)
        return [
            *("java", f"-Xmx{heap}", *JVM, *QUICK_START, *options),
            f"-Dlog4j.configuration=file:{logging}",
            *("-cp", f"{self.lib}/*:{conf}:{self.lib}/kms/*{programs}", main_class, *arguments),
        ]

    def run(
        self, conf: Path, main_class: str, *arguments: str, stdin: bytes = b""
    ) -> subprocess.CompletedProcess[bytes]:
        """Runs a tool to its end in a new JVM. A `JavaShell` is far cheaper for many commands."""
        command = self.command(conf, main_class, *arguments)
        return subprocess.run(
            command, input=stdin, capture_output=True, cwd=self.root, timeout=300, check=False
        )

    def start(
        self, name: str, conf: Path, main_class: str, *arguments: str, **options: Any
    ) -> Process:
        """Starts a JVM with the options of a `Process`."""
        command = self.command(conf, main_class, *arguments, heap="512m")
        return self.daemons.start(name, command, **{"cwd": self.root, **options})

    def close(self) -> None:
        self.daemons.close()


def without_jars(root: Path) -> Hadoop:
    """Returns the programs for `Daemons` that are all ours, and so need no Java."""
    return Hadoop(Path("/nonexistent"), root)


NewHadoop = Callable[[], Hadoop]
"""The type of the fixture `new_hadoop`."""


class Daemons:
    """Daemons of either kind, by name. Each has its ports, its configuration and its data. As a
    context manager, it kills all processes of `hadoop` at the end."""

    def __init__(self, hadoop: Hadoop, kinds: Mapping[str, str], *absent: str) -> None:
        """`absent` names further daemons that get ports."""
        self.hadoop, self.root, self.kind_of = hadoop, hadoop.root, dict(kinds)
        names = sorted({*kinds, *absent})
        free = iter(free_ports(3 * len(names)))
        self.ports = {name: dict(zip(("rpc", "http", "data"), free)) for name in names}
        self.core_site = {"hadoop.tmp.dir": str(self.root / "tmp")}
        self.hdfs_site: dict[str, str] = {}
        self.own_settings: dict[str, dict[str, str]] = defaultdict(dict)
        self.environments: dict[str, dict[str, str]] = defaultdict(dict)
        self.working_dirs: dict[str, Path] = defaultdict(lambda: self.root)
        """The working directory of each of our daemons."""
        self.conf_files: Sequence[Path] = ()
        """Further files for each configuration directory."""
        self.forks = True
        """Whether our daemons come from the fork server."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.hadoop.close()

    # Names, addresses and files.

    def role_of(self, name: str) -> str:
        return re.split("[^a-z]", name)[0]

    def named(self, role: str) -> list[str]:
        return [name for name in self.kind_of if self.role_of(name) == role]

    def at(self, name: str, port: str = "rpc") -> str:
        return f"{HOST}:{self.ports[name][port]}"

    def address(self, name: str) -> Address:
        return Address(HOST, self.ports[name]["rpc"])

    def directory(self, name: str) -> Path:
        return self.root / "data" / name

    def settings_of(self, name: str) -> dict[str, str]:
        """Returns the settings that distinguish a daemon from the others."""
        web = "https" if self.hdfs_site.get("dfs.http.policy") == "HTTPS_ONLY" else "http"
        if self.role_of(name) == "jn":
            return {
                "dfs.journalnode.rpc-address": self.at(name),
                f"dfs.journalnode.{web}-address": self.at(name, "http"),
                "dfs.journalnode.edits.dir": str(self.directory(name)),
            }
        if self.role_of(name) == "dn":
            return {
                "dfs.datanode.address": self.at(name, "data"),
                f"dfs.datanode.{web}.address": self.at(name, "http"),
                "dfs.datanode.ipc.address": self.at(name),
                "dfs.datanode.data.dir": f"file://{self.directory(name)}",
            }
        return {}

    def give_volumes(self, datanode: str, storage_types: Sequence[str]) -> None:
        """Gives a DataNode a volume of each type, in a directory with the type's name."""
        volumes = (f"[{each}]file://{self.directory(datanode)}/{each}" for each in storage_types)
        self.own_settings[datanode]["dfs.datanode.data.dir"] = ",".join(volumes)

    def conf_of(self, name: str) -> Path:
        """Writes the configuration directory of a daemon or a client."""
        values = self.hdfs_site | self.settings_of(name) | self.own_settings[name]
        directory = write_conf(self.root / "conf" / name, self.core_site, values)
        for file in self.conf_files:
            shutil.copy(file, directory)
        return directory

    # Processes.

    @property
    def processes(self) -> Processes:
        return self.hadoop.daemons

    def is_running(self, name: str) -> bool:
        return name in self.processes and self.processes[name].poll() is None

    def launch(self, name: str, *options: str) -> None:
        """Starts a daemon without waiting for it."""
        main_class, command, *fixed = ROLES[self.role_of(name)]
        conf, env = self.conf_of(name), self.environments[name]
        if self.kind_of[name] == HADOOP:
            self.hadoop.start(name, conf, main_class, *fixed, *options, env=env)
        else:
            words = [*(() if self.forks else commands.HDFSD), "--config", conf, command, *fixed]
            cwd = self.working_dirs[name]
            self.processes.start(name, [*words, *options], env=env, cwd=cwd, fork=self.forks)

    def wait_until_serving(self, *names: str) -> None:
        for name in names:
            process, port = self.processes[name], self.ports[name]["rpc"]
            process.wait_for_port(port)
            if ROLES[self.role_of(name)][0] == NAMENODE:
                process.wait_for("an answer", functools.partial(has_started, port))

    def start(self, *names: str, kind: str | None = None, options: Sequence[str] = ()) -> None:
        """Starts daemons and waits until they serve. `kind` replaces their kind from now on."""
        for name in names:
            self.kind_of[name] = kind or self.kind_of[name]
            self.launch(name, *options)
        self.wait_until_serving(*names)

    def start_stopped(self, *names: str) -> None:
        """Starts those of the daemons that do not run."""
        self.start(*(name for name in names if not self.is_running(name)))

    def kill(self, *names: str) -> None:
        """Kills those of the daemons that run."""
        self.processes.kill(*filter(self.is_running, names))

    def stop(self, *names: str) -> None:
        """Ends daemons with SIGTERM."""
        for name in names:
            self.processes[name].stop()

    def bean(self, daemon: str, name: str) -> dict[str, Any]:
        return bean_at(f"http://{self.at(daemon, 'http')}", f"Hadoop:name={name},*")

    def log(self, name: str) -> str:
        """Returns what the latest process of that name has logged."""
        return self.processes[name].output()

    def run(
        self, name: str, *options: str, kind: str | None = None, typed: str = ""
    ) -> subprocess.CompletedProcess[bytes]:
        """Runs a daemon's program to its end, for example with -format."""
        main_class, command, *_ = ROLES[self.role_of(name)]
        conf, stdin = self.conf_of(name), typed.encode()
        if (kind or self.kind_of[name]) == HADOOP:
            return self.hadoop.run(conf, main_class, *options, stdin=stdin)
        cwd = self.working_dirs[name]
        return run_hdfsd("--config", str(conf), command, *options, stdin=stdin, cwd=cwd)

    def prepare(self, name: str, *options: str, kind: str | None = None, typed: str = "") -> None:
        """Runs a command like `run`; it must succeed."""
        output_of(self.run(name, *options, kind=kind, typed=typed))


def all_of(kind: str, *, journalnodes: int = 1, datanodes: int = 1) -> dict[str, str]:
    """Returns the kinds of a cluster with two NameNodes and without controllers."""
    names = [f"jn{index}" for index in range(journalnodes)] + ["nn1", "nn2"]
    return dict.fromkeys(names + [f"dn{index}" for index in range(datanodes)], kind)


def controllers_of(kind: str) -> dict[str, str]:
    return {f"zkfc-{name}": kind for name in NAMENODES}
