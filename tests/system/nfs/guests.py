"""Adapter. Runs Debian's User-Mode Linux on a machine of a test, and commands inside it.

Each guest has a kernel, and so an NFS client with caches, of its own. It takes over the machine's
address, sees the host's files, and runs commands through OpenSSH.
"""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from tests.support.real.c_libraries import compiled
from tests.support.real.processes import Process
from tests.system.machines import Machines

MODULES = Path("/usr/lib/uml/modules")
POWER_PORT = 623
"""A connection to this port of a guest's `switch` kills its kernel, like a power switch."""
INIT = """#!/bin/sh -e
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t tmpfs run /run
mkdir /run/sshd /run/lib
ln -s {modules} /run/lib/modules
modprobe -d /run nfsv4
hostname {name}
ip link set lo up
ip address add {host}/24 dev vec0
ip link set vec0 up
ip route add default via {router}
{commands}
# Another home keeps the profile of the host's root, and its writes to the host, out of logins.
exec /usr/sbin/sshd -D -e -f /dev/null -h {key} -o AuthorizedKeysFile={key}.pub \\
  -o StrictModes=no -o PidFile=none -o PasswordAuthentication=no -o SetEnv=HOME=/run
"""


class Guest:
    """A virtual machine. `key` is both its host key and the key that may log in."""

    def __init__(self, machines: Machines, name: str, key: Path) -> None:
        self.name, self.host = name, machines.hosts[name]
        self._network = self.host.rpartition(".")[0]
        self.switch = f"{self._network}.3"
        self._machines, self._key = machines, key
        self._directory = machines.root / f"guest-{name}"
        self._directory.mkdir()

    def plug_in(self) -> None:
        """Bridges the machine's link to a tap device, and starts the power switch."""
        link = f"i{self._network.rpartition('.')[2]}"
        for command in (
            f"address flush dev {link}",
            "link add bridge0 up type bridge",
            "tuntap add tap0 mode tap",
            # The guest's driver drops frames that the host has not yet cut into segments.
            "link set tap0 gso_max_segs 1 master bridge0 up",
            f"link set {link} master bridge0",
            f"address add {self.switch}/24 dev bridge0",
            f"route add default via {self._network}.1",
        ):
            self._machines.run_in(self._machines.network(self.name), ["ip", *command.split()])
        listen = f"TCP-LISTEN:{POWER_PORT},bind={self.switch},fork"
        kill = f"SYSTEM:/bin/kill -KILL -- -$(cat {self._directory}/pid); echo off"
        self._machines.spawn(f"switch-{self.name}", self.name, ["socat", "-t", "30", listen, kill])

    @property
    def kernel(self) -> Process:
        return self._machines.processes[f"kernel-{self.name}"]

    def boot(self, *commands: str) -> None:
        """Starts the kernel, runs the shell commands, and waits until it accepts logins."""
        init = self._directory / "init"
        init.write_text(
            INIT.format(
                modules=MODULES,
                name=self.name,
                host=self.host,
                router=f"{self._network}.1",
                key=self._key,
                commands="\n".join(commands),
            )
        )
        init.chmod(0o755)
        number = int(self._network.rpartition(".")[2])
        library = compiled(Path(__file__).with_name("full_registers.c"), self._directory)
        command = [
            *("env", f"LD_PRELOAD={library}"),
            *("linux.uml", "mem=1G", "quiet", "root=/dev/root", "rootfstype=hostfs", "rw"),
            *(f"init={init}", "con=null", "con0=null,fd:1", f"uml_dir={self._directory}"),
            f"vec0:transport=tap,ifname=tap0,mac=02:00:00:00:00:{number:02x}",
        ]
        kernel = self._machines.spawn(f"kernel-{self.name}", self.name, command)
        (self._directory / "pid").write_text(str(kernel.pid))
        kernel.wait_for_output("Server listening on")

    def spawn(self, name: str, command: Sequence[str], env: Mapping[str, str]) -> Process:
        """Starts a command in the guest. The returned process is its ssh client."""
        return self._machines.spawn(name, None, self._ssh(command, env))

    def run(self, command: Sequence[str], env: Mapping[str, str] | None = None) -> str:
        """Runs a command that must succeed in the guest, and returns its output."""
        words = self._machines.on(None, self._ssh(command, env or {}))
        done = subprocess.run(
            words, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, f"{command} in {self.name}: {done.stdout}{done.stderr}"
        return done.stdout

    def _ssh(self, command: Sequence[str], env: Mapping[str, str]) -> list[str]:
        remote = shlex.join(["env", *(f"{key}={value}" for key, value in env.items()), *command])
        options = ("StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "LogLevel=error")
        flags = [f"-o{option}" for option in options]
        return ["ssh", "-F", "/dev/null", "-i", str(self._key), *flags, self.host, f"exec {remote}"]
