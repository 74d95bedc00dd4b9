"""Machines with their own users, disks and network, in which a real systemd is process 1.

`boot_host.sh` makes the namespaces. It needs root, overlayfs and a writable cgroup2 hierarchy.
"""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from tests.support.real.processes import Process
from tests.system.machines import Machines
from tests.system.page_commands import ROOT

BOOT = Path(__file__).with_name("boot_host.sh")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LANG": "C.UTF-8"}
COMMAND_S = 500


def own_cgroup() -> Path | None:
    """Returns this process's directory in the cgroup2 hierarchy, if it may add to it."""
    rows = (line.split() for line in Path("/proc/self/mounts").read_text().splitlines())
    mount = next((row[1] for row in rows if row[2] == "cgroup2"), None)
    own = Path("/proc/self/cgroup").read_text().rpartition("0::")[2].strip()
    return Path(f"{mount}{own}") if mount and os.access(f"{mount}{own}", os.W_OK) else None


class BootedHosts:
    def __init__(self, root: Path, cgroup: Path, *names: str) -> None:
        self.names = names
        self._root = root
        self._cgroup = cgroup / f"hdfsd-test-{os.getpid()}"
        self._machines = Machines(root, *names)
        self._running: dict[str, Process] = {}

    def make(self) -> None:
        for left in self._cgroup.parent.glob("hdfsd-test-*"):
            if not Path("/proc", left.name.rpartition("-")[2]).exists():
                _remove_cgroup(left)
        self._machines.make()
        rows = {"localhost": "127.0.0.1", **self._machines.hosts}
        for name in self.names:
            (self._root / name).mkdir()
            (self._root / name / "hosts").write_text("".join(f"{a} {n}\n" for n, a in rows.items()))
        self.boot()

    def boot(self) -> None:
        """Starts all machines, and waits until their systemd answers."""
        ours = {ROOT, Path(sys.prefix), Path(sys.base_prefix)} - {Path("/usr")}
        for name in self.names:
            (self._cgroup / name).mkdir(parents=True, exist_ok=True)
            command = ["sh", BOOT, name, self._root / name, self._cgroup / name, *sorted(ours)]
            # `ip netns exec` would hide the cgroups, because it mounts another /sys.
            network = ["nsenter", f"--net=/run/netns/{self._machines.network(name)}"]
            self._running[name] = self._machines.processes.start(name, [*network, *command])
        for name, process in self._running.items():
            process.wait_for("systemd", lambda name=name: self._has_booted(name))

    def _has_booted(self, name: str) -> bool:
        with suppress(OSError):
            if Path(f"/proc/{self._init(name)}/comm").read_text() == "systemd\n":
                return self.run(name, "systemctl is-active basic.target").returncode == 0
        return False

    def _init(self, name: str) -> str:
        pid = self._running[name].pid
        return Path(f"/proc/{pid}/task/{pid}/children").read_text().strip()

    def file(self, name: str, path: str) -> Path:
        return Path(f"/proc/{self._init(name)}/root{path}")

    def run(self, name: str, script: str) -> subprocess.CompletedProcess[str]:
        """Runs a script as root, in root's home directory."""
        spaces = ("--mount", "--pid", "--net", "--uts", "--ipc")
        return subprocess.run(
            ["nsenter", "-t", self._init(name), *spaces, "bash", "-euc", f"cd\n{script}"],
            env=ENVIRONMENT,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=COMMAND_S,
            check=False,
        )

    def must(self, name: str, script: str) -> str:
        done = self.run(name, script)
        if done.returncode:
            log = self.run(name, "journalctl --no-pager -n 60").stdout
            raise AssertionError(f"{name}: {script}: {done.returncode}\n{done.stdout}\n{log}")
        return done.stdout

    def power_off(self) -> None:
        """Kills every process of every machine."""
        while self._running:
            self._running.popitem()[1].kill()
        events = self._cgroup / "cgroup.events"
        if events.exists():
            ended = "populated 0"
            self._machines.processes.wait_for("the end", lambda: ended in events.read_text())
            _remove_cgroup(self._cgroup)

    def close(self) -> None:
        try:
            self.power_off()
        finally:
            self._machines.stop()


def _remove_cgroup(top: Path) -> None:
    for directory, _, _ in os.walk(top, topdown=False):
        with suppress(OSError):
            os.rmdir(directory)
