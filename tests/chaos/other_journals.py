"""Adapter. The cluster of the chaos test with its edits in a shared directory or in BookKeeper."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

from tests.chaos.chaos_site import CLIENTS, ROOT, ChaosSite
from tests.chaos.evidence import Copies, finalized_copies
from tests.chaos.nemesis import OF_THE_JOURNAL, Cause
from tests.interop.bookkeeper import BOOKIE, SHELL, bookie_conf, jars, java_command
from tests.support.real.commands import output_of
from tests.system.ha_site import COMMAND_S, ZOOKEEPER_PORT

PREFIX = "dfs.namenode.bookkeeperjournal"
HELPER = b"hdfsd.io.files.shared_steps"
"""In the command line of the process that accesses the shared directory for a NameNode."""


class OtherSite(ChaosSite):
    causes = OF_THE_JOURNAL

    def finalized_segments(self) -> Copies:
        """As the next writer reads them, in one file."""
        target = self.root / "read/ns/current"
        target.mkdir(parents=True)
        command = [sys.executable, "-m", "tests.chaos.read_journal", str(target)]
        environment = {**os.environ, **self.namenode_conf(self.namenodes[0])}
        subprocess.run(
            self.machines.on(CLIENTS[0], command),
            check=True,
            env=environment,
            cwd=ROOT,
            timeout=COMMAND_S,
        )
        return finalized_copies(iter([target.parents[1]]))


class DirectorySite(OtherSite):
    """All NameNodes see the directory as it is, so it refuses former writers itself: fencing stops
    nothing here."""

    journal_names = ()

    def __init__(self, root: Path, zookeeper_command: Sequence[str], plant: str = "") -> None:
        super().__init__(root, zookeeper_command, plant)
        self._mount = root / "nas"
        self._mount.mkdir()
        self._away = 0
        fence = root / "fence"
        fence.write_text("#!/bin/sh\n")
        fence.chmod(0o755)
        self._keys |= {
            "dfs.namenode.shared.edits.dir": f"file://{self._mount}/edits",
            # A controller refuses /bin/true here.
            "dfs.ha.fencing.methods": f"shell({fence})",
            "hdfsd.shared.directory.timeout": "4s",
        }

    def fail_journal(self, cause: Cause, name: str, heal: ExitStack) -> bool:
        if cause is Cause.JOURNAL_KILLED:
            self._unmount(heal)
        elif cause in (Cause.JOURNAL_FROZEN, Cause.CUT_FROM_JOURNALS):
            self._hang(name, heal)
        else:
            return False
        return True

    def _unmount(self, heal: ExitStack) -> None:
        """The directory is gone for all NameNodes."""
        gone = self._mount.with_name("gone")

        def mount() -> None:
            self._away -= 1
            if not self._away:
                gone.rename(self._mount)

        if not self._away:
            self._mount.rename(gone)
        self._away += 1
        heal.callback(mount)

    def _hang(self, name: str, heal: ExitStack) -> None:
        """The NameNode's accesses get no answer."""
        parent = self.machines.processes[f"namenode-{name}"].pid
        for process in _children(parent):
            if HELPER in _command_line(process):
                _signal(process, signal.SIGSTOP)
                heal.callback(_signal, process, signal.SIGCONT)


def _children(pid: int) -> list[int]:
    try:
        return [int(word) for word in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    except FileNotFoundError:
        return []


def _command_line(pid: int) -> bytes:
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes()
    except FileNotFoundError, ProcessLookupError:
        return b""


def _signal(pid: int, number: signal.Signals) -> None:
    if HELPER in _command_line(pid):
        with suppress(ProcessLookupError):
            os.kill(pid, number)


class BookKeeperSite(OtherSite):
    """A bookie in place of each JournalNode."""

    def __init__(self, root: Path, zookeeper_command: Sequence[str], plant: str = "") -> None:
        super().__init__(root, zookeeper_command, plant)
        lib = jars()
        assert lib is not None
        self._lib = lib
        self._quorum = f"{self.machines.hosts['zookeeper']}:{ZOOKEEPER_PORT}"
        self._is_new = True
        self._keys |= {
            "dfs.namenode.shared.edits.dir": f"bookkeeper://{self._quorum}/hdfs/edits",
            f"{PREFIX}.ensemble-size": "3",
            f"{PREFIX}.quorum-size": "3",
            f"{PREFIX}.ack.quorum-size": "2",
            f"{PREFIX}.addEntryTimeoutSec": "1",
        }

    def spawn_journal(self, name: str) -> None:
        machine, port = self.journals[name]
        host = self.machines.hosts[machine]
        conf = bookie_conf(self.root / name, self._quorum, host, port)
        if self._is_new:
            self._initialize(machine, conf)
            self._is_new = False
        command = self._java(conf, BOOKIE, "--conf", str(conf))
        self.machines.spawn(name, machine, command)

    def _java(self, conf: Path, main_class: str, *arguments: str) -> list[str]:
        """Java looks up the name of each address, and no machine reaches a name server."""
        hosts = self.root / "hosts"
        if not hosts.exists():
            lines = (f"{host} {name}\n" for name, host in self.machines.hosts.items())
            hosts.write_text("".join(lines))
        java, *rest = java_command(self._lib, conf.parent, main_class, *arguments)
        return [java, f"-Djdk.net.hosts.file={hosts}", *rest]

    def _initialize(self, machine: str, conf: Path) -> None:
        words = self._java(conf, SHELL, "-conf", str(conf), "initnewcluster")
        command = self.machines.on(machine, words)

        output_of(subprocess.run(command, check=False, capture_output=True, timeout=COMMAND_S))
