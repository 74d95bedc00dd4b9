"""Machines for tests: network namespaces around a router that can cut the links between them.

The router silently drops packets on a cut link, in one direction or in both. No connection is
refused, as when a switch or a whole machine has failed. Needs root and `ip` (iproute2).
"""

from __future__ import annotations

import os
import re
import subprocess
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from tests.support.real.commands import in_network
from tests.support.real.processes import Process, Processes

NETWORK = "10.213"
OURS = re.compile(r"hdfsd(\d+)\D")
"""The name of a namespace: the id of the process that created it, then the machine."""

Rule = tuple[str, ...]
"""Arguments of `ip rule`."""


class Machines:
    """Each has the address 10.213.N.2. The test's own clients run on the router, 10.213.N.1."""

    def __init__(self, root: Path, *names: str) -> None:
        self.root = root
        self.hosts = {name: f"{NETWORK}.{number}.2" for number, name in enumerate(names, 1)}
        self.processes = Processes(root)
        self._router = f"hdfsd{os.getpid()}"
        self._made: list[str] = []
        self._rules: Counter[Rule] = Counter()
        """Cuts may overlap: a rule stays as long as one of them needs it."""

    def make(self) -> None:
        """Raises CalledProcessError if the process may not create network namespaces."""
        sweep()
        self._add(self._router)
        self._ip(self._router, "link", "set", "lo", "up")
        self.run_in(self._router, ["sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward"])
        for number, name in enumerate(self.hosts, 1):
            space, inner, outer = self.network(name), f"i{number}", f"o{number}"
            self._add(space)
            self._ip(
                self._router,
                "link",
                "add",
                outer,
                "type",
                "veth",
                "peer",
                "name",
                inner,
                "netns",
                space,
            )
            self._ip(self._router, "addr", "add", f"{NETWORK}.{number}.1/24", "dev", outer)
            self._ip(self._router, "link", "set", outer, "up")
            self._ip(space, "addr", "add", f"{NETWORK}.{number}.2/24", "dev", inner)
            for link in ("lo", inner):
                self._ip(space, "link", "set", link, "up")
            self._ip(space, "route", "add", "default", "via", f"{NETWORK}.{number}.1")

    def network(self, name: str | None) -> str:
        """Returns the name of a machine's network namespace, or of the router's for None."""
        return f"{self._router}{name or ''}"

    def _add(self, space: str) -> None:
        _ip("netns", "add", space)
        self._made.append(space)

    def _ip(self, space: str, *words: str) -> None:
        _ip("-n", space, *words)

    def run_in(self, space: str, command: list[str]) -> None:
        subprocess.run(
            ["ip", "netns", "exec", space, *command], check=True, capture_output=True, timeout=120
        )

    def on(self, name: str | None, command: list[str]) -> list[str]:
        """The command line that runs a command on a machine; None: on the router."""
        return [*in_network(self.network(name)), *command]

    def spawn(
        self, name: str, machine: str | None, command: Sequence[str], **options: Any
    ) -> Process:
        """Starts a `Process` with these options on a machine."""
        return self.processes.start(name, command, network=self.network(machine), **options)

    # Cuts.

    def cut(self, one: str, *others: str, back: bool = True) -> list[Rule]:
        """Drops packets from one machine to others, and the opposite direction unless `back` is
        False. Returns what `mend` needs to end the cut."""
        rules = [("from", self.hosts[one], "to", self.hosts[other]) for other in others]
        if back:
            rules += [("from", self.hosts[other], "to", self.hosts[one]) for other in others]
        return self._drop(rules)

    def unplug(self, name: str) -> list[Rule]:
        """Disconnects the machine from all others and from the test's clients."""
        return self._drop([("from", self.hosts[name]), ("to", self.hosts[name])])

    def _drop(self, rules: list[Rule]) -> list[Rule]:
        for rule in rules:
            self._rules[rule] += 1
            if self._rules[rule] == 1:
                self._ip(self._router, "rule", "add", *rule, "blackhole")
        return rules

    def mend(self, rules: Iterable[Rule]) -> None:
        """Ends one cut; overlapping cuts stay."""
        for rule in rules:
            self._rules[rule] -= 1
            if not self._rules[rule]:
                del self._rules[rule]
                self._ip(self._router, "rule", "del", *rule, "blackhole")

    def heal(self) -> None:
        """Ends all cuts."""
        self.mend(list(self._rules.elements()))

    def stop(self) -> None:
        try:
            self.processes.close()
        finally:
            while self._made:
                _ip("netns", "del", self._made.pop())


def sweep() -> None:
    """Removes the namespaces of killed tests, whose processes ended with them."""
    listed = subprocess.run(["ip", "netns", "list"], check=True, capture_output=True, text=True)
    for line in listed.stdout.splitlines():
        name = line.partition(" ")[0]
        maker = OURS.match(f"{name} ")
        if maker is None or Path("/proc", maker[1]).exists():
            continue
        # Another test may be removing them at the same time.
        subprocess.run(["ip", "netns", "del", name], check=False, capture_output=True)


def _ip(*words: str) -> None:
    subprocess.run(["ip", *words], check=True, capture_output=True, timeout=120)
