"""Adapter. Three real ZooKeeper servers on loopback, with the zoo.cfg of `hdfsd init`."""

from __future__ import annotations

import re
import shutil
import socket
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from kazoo.client import KazooClient

from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Processes
from tests.support.real.small_disks import SECTOR_BYTES, zero_sector
from tests.support.waiting import PATIENCE_S

NAMES = ("zk1", "zk2", "zk3")
LAST = NAMES[-1]
"""The server that wins an election among servers with the same transactions."""
_QUORUM_MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
_PATIENT = ("syncLimit=300", "forceSync=no", "preAllocSize=64")
"""The settings that keep the servers together on a busy machine, and their logs small."""


@contextmanager
def client_at(address: str, seconds: float = PATIENCE_S) -> Iterator[KazooClient]:
    client = KazooClient(address)
    client.start(seconds)
    try:
        yield client
    finally:
        client.stop()
        client.close()


class ZooKeeperEnsemble:
    def __init__(self, processes: Processes, command: Sequence[str], first_port: int = 0) -> None:
        """Starts the servers; `command` is that of the fixture `zookeeper_command`."""
        self.processes, self._command = processes, [*command[:-1], _QUORUM_MAIN]
        self._root = processes.directory / "ensemble"
        ports = free_ports(9)
        self._ports = dict(zip(NAMES, (first_port or ports[0], *ports[1:])))
        self.quorum = ",".join(map(self.address, NAMES))
        output_of(run_hdfsd("init", "--out", str(self._root), "a", "b", "c"))
        common = re.sub(r"(?m)^server\..*\n", "", (self._root / "zoo.cfg").read_text())
        peers = [f"server.{n}={HOST}:{ports[2 + n]}:{ports[5 + n]}" for n in (1, 2, 3)]
        for name, port in self._ports.items():
            own = (f"dataDir={self._root / name}", f"clientPort={port}")
            lines = (common, *_PATIENT, *own, f"clientPortAddress={HOST}", *peers, "")
            (self._root / f"{name}.cfg").write_text("\n".join(lines))
            (self._root / name).mkdir()
            (self._root / name / "myid").write_text(name[-1])
        self.start(*NAMES)

    def address(self, name: str) -> str:
        return f"{HOST}:{self._ports[name]}"

    def data(self, name: str) -> Path:
        """Returns the directory with a server's snapshots and logs."""
        return self._root / name / "version-2"

    def newest(self, name: str, kind: str) -> Path:
        """Returns a server's newest `snapshot` or `log`."""
        return max(self.data(name).glob(f"{kind}.*"), key=lambda path: int(path.suffix[1:], 16))

    def launch(self, name: str) -> None:
        self.processes.start(name, [*self._command, self._root / f"{name}.cfg"])

    def start(self, *names: str) -> None:
        for name in names:
            self.launch(name)
        self.processes.wait_for("ZooKeeper", lambda: all(map(self.mode, names)))

    def mode(self, name: str) -> str:
        """Returns `leader` or `follower`, or "" if the server does not serve."""
        with suppress(OSError), socket.create_connection((HOST, self._ports[name]), 5) as probe:
            probe.sendall(b"srvr")
            with probe.makefile() as answer:
                return "".join(re.findall(r"Mode: (\w+)", answer.read()))
        return ""

    def leader(self) -> str:
        def find() -> str | None:
            return next((name for name in NAMES if self.mode(name) == "leader"), None)

        return str(self.processes.wait_for("a leader", find))

    def elect_last(self) -> None:
        """Restarts leaders until the last server leads."""
        while (leader := self.leader()) != LAST:
            self.processes.kill(leader)
            self.leader()
            self.start(leader)

    def refill_last(self) -> None:
        """Empties the last server, which gets a snapshot from the leader and then logs a change."""
        self.processes.kill(LAST)
        shutil.rmtree(self.data(LAST))
        self.leader()
        self.start(LAST)
        with client_at(self.address(LAST)):
            self.processes.wait_for("a log", lambda: any(self.data(LAST).glob("log.*")))

    def make_last_forget(self) -> None:
        """Damages the only snapshot in which the last server has the znodes, and restarts it."""
        self.refill_last()
        self.processes[LAST].stop()
        snapshot = self.newest(LAST, "snapshot")
        zero_sector(snapshot, max(snapshot.stat().st_size - SECTOR_BYTES, 0))
        self.start(LAST)
