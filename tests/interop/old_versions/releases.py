"""Adapter. Runs the daemons and tools of Hadoop 2.7 to 3.3 on Java 8.

    with OldSingleCluster(old_hadoop("2.7.7", tmp_path), {"nn": HADOOP, "dn": HADOOP}) as cluster:
        cluster.create()
        cluster.shell_of(HDFSD).must("dfs", "-ls", "/")
        cluster.hadoop.run(cluster.conf, FS_SHELL, "-ls", "/")

A cluster's `shell` does not work with these releases, and Hadoop 2 accepts no units in durations.
"""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Mapping
from pathlib import Path

from tests.conftest import missing
from tests.interop.clusters import COMMON, Cluster, MixedCluster, SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, JVM, ROOT, Hadoop
from tests.support.real.commands import output_of

VERSIONS = ("2.7.7", "2.10.2", "3.1.4", "3.3.6")
QUICK_START = ("-Xverify:none", "-XX:-UsePerfData", "-Djava.net.preferIPv4Stack=true")


class OldHadoop(Hadoop):
    """The programs of an old release."""

    def __init__(self, lib: Path, root: Path, java: Path) -> None:
        super().__init__(lib, root)
        self.version, self._java = lib.name, java

    def command(
        self, conf: Path, main_class: str, *arguments: str, heap: str = "256m"
    ) -> list[str]:
        """Returns the java command line. A class without a package has its source beside this
        module."""
        programs = [] if "." in main_class else [self._compiled(main_class)]
        class_path = ":".join(map(str, (conf, f"{self.lib}/*", *programs, *self.class_path)))
        # Jetty 6 unpacks its web applications into the temporary directory, and leaves them there.
        options = (f"-Xmx{heap}", *JVM, *QUICK_START, f"-Djava.io.tmpdir={self.root}")
        return [str(self._java), *options, "-cp", class_path, main_class, *arguments]

    def _compiled(self, program: str) -> Path:
        target = self.root / "classes"
        if not (target / f"{program}.class").exists():
            target.mkdir(exist_ok=True)
            javac = [f"{self._java}c", *(f"-J{option}" for option in JVM), "-proc:none"]
            source = Path(__file__).with_name(f"{program}.java")
            command = [*javac, "-d", str(target), "-cp", f"{self.lib}/*", str(source)]
            output_of(subprocess.run(command, capture_output=True, check=False))
        return target


def old_hadoop(version: str, root: Path) -> OldHadoop:
    """Returns the programs of a release, with their files below `root`. It skips the test if the
    release or Java 8 is missing."""
    downloads = Path(os.environ.get("HDFSD_HADOOP_LIB") or ROOT / ".hadoop/lib").resolve().parent
    lib, java = downloads / "old" / version, downloads / "java8/bin/java"
    if not (lib / ".complete").exists():
        missing(f"no jars of Hadoop {version}: make soak-setup downloads them")
    if not java.exists():
        missing("no Java 8: make interop installs it with micromamba")
    root.mkdir(parents=True, exist_ok=True)
    return OldHadoop(lib, root, java)


class OldCluster(Cluster):
    def wait_until_writable(self, namenode: str) -> None:
        """Waits by the NameNode's bean, because old reports lack the time of the block report."""

        def is_writable() -> bool:
            info = self.bean(namenode, "NameNodeInfo")
            sizes = [node["capacity"] for node in json.loads(info["LiveNodes"]).values()]
            return not info["Safemode"] and len(sizes) == len(self.named("dn")) and all(sizes)

        self.processes.wait_for(f"{namenode} is writable", is_writable)


class OldSingleCluster(OldCluster, SingleCluster):
    """A cluster without HA, which the old release formats."""

    def create(self, tools: str = HADOOP) -> None:
        super().create(tools)


class OldHaCluster(OldCluster, MixedCluster):
    """A cluster with HA, which the old release formats."""

    def __init__(
        self, hadoop: Hadoop, kinds: Mapping[str, str], overrides: Mapping[str, str] | None = None
    ) -> None:
        super().__init__(
            hadoop, kinds, overrides, tuning=COMMON | {"dfs.ha.tail-edits.period": "3"}
        )

    def create(self, tools: str | None = HADOOP) -> None:
        super().create(tools)

    def activate(self, namenode: str) -> None:
        """Makes a NameNode active while the other one is a standby."""
        self.shell_of(HDFSD).must("haadmin", "-transitionToActive", "--forceactive", namenode)
        self.wait_until_writable(namenode)
