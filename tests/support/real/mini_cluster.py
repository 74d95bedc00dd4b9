"""Adapter. A cluster of hdfsd.testing, with additions for the project's own tests.

It is started through the fork server, which is faster. Tests may also look into cluster.json, and
send signals after which the launcher restarts a daemon by itself.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from copy import copy
from pathlib import Path
from signal import Signals
from typing import Any, Self

from hdfsd.base.ids import Address
from hdfsd.base.ports.login import Login
from hdfsd.testing import Cluster, Daemon, Fault
from hdfsd.testing.faults import ProcessFaults
from hdfsd.testing.minicluster import cluster as local_cluster
from hdfsd.testing.minicluster.credentials import namenode_login, realm_of
from hdfsd.testing.minicluster.layout import ClusterDaemon
from hdfsd.testing.minicluster.processes import ProcessId, is_listening
from hdfsd.testing.minicluster.realm import Realm
from hdfsd.testing.minicluster.record import ClusterRecord
from tests.support.real.commands import run_hdfsd
from tests.support.real.deployments import Deployment, defined
from tests.support.real.listeners import exposed
from tests.support.real.ports import cluster_ports
from tests.support.real.processes import Processes
from tests.support.real.rpc_calls import state_at
from tests.support.waiting import PATIENCE_S, wait_for

PATIENT = {
    "ha.health-monitor.rpc-timeout.ms": 120_000,
    "hdfsd.client.silence.timeout": "60s",
    "hdfsd.ha.heartbeat.timeout": "60s",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": 60_000,
    "ha.zookeeper.session-timeout.ms": 60_000,
    "dfs.qjournal.write-txns.timeout.ms": 60_000,
    "hdfsd.namenode.edits.local-roll.timeout": 60_000,
    "hdfsd.namenode.disk.hang.timeout": 60_000,
    "dfs.namenode.heartbeat.recheck-interval": 300_000,
    "dfs.namenode.stale.datanode.interval": 60_000,
    "hdfsd.datanode.pipeline.silence.timeout": "60s",
    "hdfsd.datanode.disk.hang.timeout": "60s",
}
"""Limits that a busy machine does not reach. With those of `hdfsd cluster up`, a pause of one
second causes a failover, and three seconds make a DataNode stale. A test shortens the limit that it
tests."""
FINDS_FROZEN = {
    "hdfsd.ha.heartbeat.timeout": "3s",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": 1000,
}
"""Keys that replace a frozen NameNode quickly. The heartbeat tells a frozen one from a slow one."""
SMALL = ("--journalnodes", "1", "--datanodes", "1")


class MiniCluster(Deployment):
    def __init__(self, directory: Path, *, has_owner: bool = True) -> None:
        self.directory = directory
        self.conf_dir = directory / "conf"
        self.faults = ProcessFaults(str(directory))
        self.processes = Processes(directory / "clients")
        self.user: str | None = None
        self._lifetime = [f"--owner={os.getpid()}"] if has_owner else []

    @property
    def api(self) -> Cluster:
        return Cluster.attach(self.directory, timeout=PATIENCE_S)

    def __getitem__(self, daemon_id: str) -> Daemon:
        return self.api[daemon_id]

    @property
    def realm(self) -> Realm:
        return realm_of(self.record.plan)

    @property
    def login(self) -> Login | None:
        """The superuser's login for calls from the test's own process, if the cluster is secure."""
        return namenode_login(self.record.plan)

    def env(self, user: str | None = None) -> dict[str, str]:
        """Returns the environment of a user's clients; by default, the superuser's."""
        return self.api.env if user is None else self.api.user(user).env

    def environment(self) -> Mapping[str, str] | None:
        is_secure = (self.directory / "security").exists()
        return self.env(self.user) if is_secure or self.user else None

    def acting_as(self, user: str) -> Self:
        """Returns the same cluster, whose commands run as another user."""
        other = copy(self)
        other.user = user
        return other

    # The command `hdfsd cluster`.

    def command(
        self, verb: str, *options: str, directory: Path | None = None
    ) -> subprocess.CompletedProcess[bytes]:
        """Runs `hdfsd cluster` with a verb, on this directory or another one."""
        return run_hdfsd("cluster", verb, "--dir", str(directory or self.directory), *options)

    def up(self, *options: str) -> None:
        """Starts the cluster, or starts it again."""
        done = self.command("up", *self._lifetime, *options)
        assert done.returncode == 0, done.stderr.decode() + self.last_logs()
        self._assert_only_loopback()

    def down(self) -> None:
        done = self.command("down")
        assert done.returncode == 0, done.stderr.decode()

    def close(self) -> None:
        """Ends whatever still runs, in whatever state the test has left the cluster."""
        self.processes.close()
        if (self.directory / "cluster.json").exists():
            try:
                self._assert_only_loopback()
            finally:
                self.kill_everything()

    def _assert_only_loopback(self) -> None:
        launcher = self.record.launcher
        addresses = exposed(launcher.pid) if launcher and launcher.is_alive else []
        assert not addresses, f"{self.directory} listens beyond loopback: {addresses}"

    # State.

    @property
    def record(self) -> ClusterRecord:
        """The current content of cluster.json."""
        return local_cluster.load(str(self.directory))

    def daemon(self, daemon_id: str) -> ClusterDaemon:
        return self.record.plan.find(daemon_id)

    def address(self, daemon_id: str, kind: str = "rpc") -> Address:
        found = self.daemon(daemon_id).address(kind)
        assert found is not None
        return found

    def ids(self, role: str) -> list[str]:
        return [daemon.id for daemon in self.record.plan.of_role(role)]

    def status(self) -> list[dict[str, Any]]:
        """Returns the rows of `hdfsd cluster status --json`. A daemon that takes a second to reply
        is `unreachable` there, so wait for a state instead of asserting it."""
        with ThreadPoolExecutor(1) as pool:  # Playwright may have a loop running in this thread.
            rows = pool.submit(local_cluster.status, str(self.directory)).result()
        return [row.to_json() for row in rows]

    def row(self, daemon_id: str) -> dict[str, Any]:
        return next(row for row in self.status() if row["id"] == daemon_id)

    def in_state(self, state: str) -> list[dict[str, Any]]:
        """Returns the rows of the NameNodes in an HA state."""
        return [r for r in self.status() if r["role"] == "namenode" and r["state"] == state]

    def log(self, daemon_id: str) -> str:
        return (self.directory / f"logs/{daemon_id}.log").read_text(errors="replace")

    def last_logs(self) -> str:
        """Returns the ends of all logs, for a failed assertion."""
        names = sorted(path.stem for path in self.directory.glob("logs/*.log"))
        return "".join(f"\n--- {name}.log\n{self.log(name)[-1500:]}" for name in names)

    # Waiting.

    def wait_for(self, what: str, holds: Callable[[], object], seconds: float = PATIENCE_S) -> Any:
        return wait_for(what, holds, seconds, self.last_logs)

    def wait_for_state(self, daemon_id: str, state: str) -> None:
        """Waits for a state of `rpc_calls.StateProbe`, such as ACTIVE."""
        address, login = self.address(daemon_id), self.login
        self.wait_for(f"{daemon_id} is {state}", lambda: state_at(address, login) == state)

    def wait_for_active(self, seconds: float = PATIENCE_S) -> dict[str, Any]:
        """Returns the row of the active NameNode, once there is exactly one."""

        def only_one() -> dict[str, Any] | None:
            return found[0] if len(found := self.in_state("active")) == 1 else None

        return dict(self.wait_for("one active NameNode", only_one, seconds))

    def wait_for_standby(self) -> dict[str, Any]:
        """Returns the row of a standby NameNode."""
        return dict(self.wait_for("a standby NameNode", lambda: self.in_state("standby"))[0])

    def wait_for_process(self, daemon_id: str) -> ProcessId:
        """Returns the daemon's process. The launcher starts a daemon again only after a pause."""

        def running() -> ProcessId | None:
            entry = self.record.running.get(daemon_id)
            return entry.process if entry and entry.process.is_alive else None

        process: ProcessId = self.wait_for(f"{daemon_id} runs", running)
        return process

    def wait_until_listening(self, daemon_id: str) -> None:
        port = self.daemon(daemon_id).last_port
        self.wait_for(f"{daemon_id} listens", lambda: is_listening(port))

    # Faults.

    def signal(self, daemon_id: str, number: Signals) -> ProcessId:
        process = self.wait_for_process(daemon_id)
        process.send(number)
        return process

    def hold(self, daemon_id: str) -> None:
        """Keeps the launcher from starting the daemon again, until `release`."""
        self.faults.hold(daemon_id)

    def release(self, daemon_id: str) -> None:
        self.faults.release(daemon_id)

    def kill(self, daemon_id: str, number: Signals = Signals.SIGKILL) -> None:
        """Ends a daemon and waits until it is reaped: its sockets outlive its main thread."""
        process = self.signal(daemon_id, number)
        self.wait_for(f"the end of {daemon_id}", lambda: _is_reaped(process))

    @contextmanager
    def without(self, *daemon_ids: str) -> Iterator[None]:
        """Kills the daemons and keeps them down. Afterwards, waits until they listen again."""
        with ExitStack() as faults:
            for fault in reversed([self[daemon_id].kill() for daemon_id in daemon_ids]):
                faults.enter_context(fault)
            yield

    def frozen(self, daemon_id: str) -> Fault:
        return self[daemon_id].freeze()

    def kill_everything(self) -> None:
        """Kills every process with SIGKILL, the launcher first, so that it restarts none."""
        processes = self.record.survivors()[::-1]
        for process in processes:
            process.send(Signals.SIGKILL)
        self.wait_for("the end of all daemons", lambda: all(map(_has_no_threads, processes)))

    def kill_active(self) -> str:
        """Kills the active NameNode, and returns its successor when the killed one is a standby.
        The killed one stays down until then, because otherwise it might win the election again."""
        old = self.wait_for_active()["id"]
        with self.without(old):
            new = str(self.wait_for_active()["id"])
        self.wait_for_state(old, "STANDBY")
        return new

    def make_active(self, namenode: str) -> None:
        """Requests a failover as soon as the NameNode can take over, unless it is active."""
        active = self.wait_for_election(namenode)
        if active != namenode:
            self.wait_for_state(namenode, "STANDBY")
            self.wait_for_election(active, namenode)
            self.must("haadmin", "-failover", active, namenode)


def _is_reaped(process: ProcessId) -> bool:
    return not Path(f"/proc/{process.pid}").exists()


def _has_no_threads(process: ProcessId) -> bool:
    """Tests for the end of a process that its parent may never reap."""
    try:
        threads = list(Path(f"/proc/{process.pid}/task").iterdir())
    except FileNotFoundError, ProcessLookupError:
        return True
    return not process.is_alive and len(threads) <= 1


StartCluster = Callable[..., MiniCluster]


@contextmanager
def clusters(
    new_directory: Callable[[], Path], defaults: Mapping[str, object], *, has_owner: bool = True
) -> Iterator[StartCluster]:
    """Yields a function that starts a cluster, and ends all of those clusters afterwards."""

    def start(
        *options: str, keys: Mapping[str, object] | None = None, directory: Path | None = None
    ) -> MiniCluster:
        """`options` are those of `hdfsd cluster up`."""
        if "--port-base" not in options:
            options = ("--port-base", str(cluster_ports()[0]), *options)
        cluster = MiniCluster(directory or new_directory(), has_owner=has_owner)
        started.callback(cluster.close)
        cluster.up(*defined({**defaults, **(keys or {})}), *options)
        return cluster

    with ExitStack() as started:
        yield start
