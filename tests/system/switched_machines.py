"""Adapter. Machines for tests on one switch: network namespaces around a bridge.

Unlike the routed machines of `machines`, they share a subnet, so an address can move between them.
Each also has its own host name and its own /var/lib, so all can use the same configuration files.
The switch drops frames silently. Needs root, iproute2 and nftables.
"""

from __future__ import annotations

import ctypes
import os
import subprocess
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from tests.support.real.commands import output_of
from tests.support.real.fork_server import CLONE_NEWNET
from tests.support.real.loop_disks import LoopDisk, LoopDisks
from tests.support.real.processes import Process, Processes
from tests.system.machines import NETWORK, sweep

SUBNET = f"{NETWORK}.0"
NFT = "/usr/sbin/nft"
_BOOT = 'mount --rbind "$1" /var/lib && mount --bind "$2" /etc/hosts && hostname "$0" && shift 2'


class SwitchedMachines:
    """Each machine has the address 10.213.0.N on its interface eth0, and no route beyond that."""

    def __init__(self, root: Path, *names: str) -> None:
        self.root = root
        self.hosts = {name: f"{SUBNET}.{number}" for number, name in enumerate(names, 1)}
        self.processes = Processes(root / "logs")
        self.disks: dict[str, LoopDisks] = {}
        """The disks of the machines that have real ones."""
        self._switch = f"hdfsd{os.getpid()}switch"
        self._made: list[str] = []

    def make(self) -> None:
        sweep()
        self._add(self._switch)
        _ip(self._switch, "link add bridge0 up type bridge mcast_snooping 0")
        for name, host in self.hosts.items():
            self._add(space := self.network(name))
            _ip(
                self._switch, f"link add {name} up master bridge0 type veth peer eth0 netns {space}"
            )
            # With large segments, one dropped frame would stand for dozens of packets.
            _ip(space, "link set lo up", "link set eth0 up gso_max_segs 1")
            _ip(space, f"addr add {host}/24 dev eth0")
            self.var_lib(name).mkdir(parents=True)
        lines = (f"{host} {name}\n" for name, host in self.hosts.items())
        (self.root / "hosts").write_text("".join(("127.0.0.1 localhost\n", *lines)))
        self._nft("add chain bridge faults frames { type filter hook forward priority 0; }")

    def add_ipv6(self) -> None:
        """Gives each name, also `localhost`, an IPv6 address, which the resolver prefers."""
        lines = ["::1 localhost\n"]
        for number, name in enumerate(self.hosts, 1):
            _ip(self.network(name), f"addr add 2001:db8::{number}/64 dev eth0 nodad")
            lines.append(f"2001:db8::{number} {name}\n")
        hosts = self.root / "hosts"
        hosts.write_text("".join((*lines, hosts.read_text())))

    def _add(self, space: str) -> None:
        subprocess.run(["ip", "netns", "add", space], check=True)
        self._made.append(space)

    def network(self, name: str) -> str:
        return f"hdfsd{os.getpid()}{name}"

    def var_lib(self, name: str) -> Path:
        """Returns the directory that the machine sees as /var/lib."""
        path = self._var_lib(name)
        return self.disks[name].seen(path) if name in self.disks else path

    def _var_lib(self, name: str) -> Path:
        return self.root / "disks" / name

    def add_disk(self, name: str, directory: str, kind: str) -> LoopDisk:
        """Mounts a real disk on a directory below a machine's /var/lib, for its later processes."""
        if name not in self.disks:
            self.disks[name] = LoopDisks(self.root / "images" / name, kind)
        return self.disks[name].add(self._var_lib(name) / directory)

    def thaw_disks(self) -> None:
        for disks in self.disks.values():
            disks.thaw()

    def spawn(
        self, name: str, machine: str, command: Sequence[str | Path], **options: Any
    ) -> Process:
        """Starts a `Process` with these options on a machine."""
        own = (machine, self._var_lib(machine), self.root / "hosts")
        words = ["unshare", "--mount", "--uts", "sh", "-c", f'{_BOOT} && exec "$@"', *own, *command]
        if machine in self.disks:
            words = [*self.disks[machine].enter, *words]
        return self.processes.start(name, words, network=self.network(machine), **options)

    def call_on[T](self, machine: str, function: Callable[[], T]) -> T:
        """Calls a function in a thread whose new sockets and threads belong to the machine."""

        def enter_and_call() -> T:
            with open(f"/run/netns/{self.network(machine)}", "rb") as space:
                if ctypes.CDLL(None, use_errno=True).setns(space.fileno(), CLONE_NEWNET):
                    raise OSError(ctypes.get_errno(), f"can't enter the network of {machine}")
            return function()

        with ThreadPoolExecutor(1) as thread:
            return thread.submit(enter_and_call).result()

    def drop(
        self, name: str, *, sent: bool = True, received: bool = True, percent: int = 100
    ) -> None:
        """Drops a share of the frames that a machine sends or should receive, until `heal`."""
        share = f"numgen random mod 100 < {percent}" if percent < 100 else ""
        ways = ["iifname"] * sent + ["oifname"] * received
        self._nft(*(f'add rule bridge faults frames {way} "{name}" {share} drop' for way in ways))

    def cut(self, name: str, *peers: str, port: int | None = None) -> None:
        """Drops the IP packets between a machine and some peers, until `heal`. With `port`, it
        drops only those of connections to that port on either side."""
        ports = (f"{kind} {end} {port}" for kind in ("tcp", "udp") for end in ("sport", "dport"))
        matches = list(ports) if port else ["ether type ip"]
        self._nft(
            *(
                f'add rule bridge faults frames iifname "{source}" oifname "{target}" {match} drop'
                for peer in peers
                for source, target in ((name, peer), (peer, name))
                for match in matches
            )
        )

    def heal(self) -> None:
        self._nft("flush chain bridge faults frames")

    def forget_connections(self, name: str) -> None:
        """Destroys a machine's TCP connections, as a loss of power does."""
        command = ["ss", "--net", self.network(name), "--kill", "--tcp", "state", "connected"]
        subprocess.run(command, check=True, capture_output=True)

    def _nft(self, *lines: str) -> None:
        script = "\n".join(("add table bridge faults", *lines, "")).encode()
        command = ["ip", "netns", "exec", self._switch, NFT, "-f", "-"]
        output_of(subprocess.run(command, input=script, capture_output=True, check=False))

    def stop(self) -> None:
        try:
            self.thaw_disks()
            self.processes.close()
        finally:
            for disks in self.disks.values():
                disks.close()
            while self._made:
                subprocess.run(["ip", "netns", "del", self._made.pop()], check=True)


def _ip(space: str, *lines: str) -> None:
    command, script = ["ip", "-n", space, "-batch", "-"], "\n".join(lines).encode()
    output_of(subprocess.run(command, input=script, capture_output=True, check=False))
