"""Adapter. Hadoop's Java clients on all four machines of an `InitSite`, and their history.

Each machine runs tests/interop/java/chaos/ChaosClient.java, which prints each call as a line of
JSON into MACHINE.calls. It reads these commands, and confirms each with a line of kind `command`:

    prepare DIRECTORY    creates the registers of a round
    enter DIRECTORY      moves all workers to that round
    write on|off         lets the workers write, or only read
    end                  waits for all calls, reads the files back, and exits
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.io.site import read_configuration
from tests.interop.hadoop import with_output_in
from tests.interop.outages.init_site import CLIENT, PATIENCE_S, SERVERS, InitSite

MACHINES = (*SERVERS, CLIENT)
WRITERS = (
    *(f"{machine}-{name}" for machine in MACHINES for name in ("rpc", "log1", "blocks", "appends")),
    *(f"{CLIENT}-log{number}" for number in (2, 3, 4)),
)
"""The workers whose progress shows that the cluster serves."""
REGISTER_CALLS = ("read", "set", "swap")
ACKNOWLEDGEMENTS = ("hflush", "hsync", "end-block", "close")


@dataclass(frozen=True, slots=True)
class Call:
    client: str
    """MACHINE-WORKER."""
    kind: str
    key: str
    outcome: str
    """`ok`, `refused`, or `unknown` after any exception."""
    began: int
    """Nanoseconds of the monotonic clock, which all machines share."""
    ended: int
    value: str = ""
    old: str = ""
    error: str = ""
    holders: Sequence[str] = ()
    """The machines whose disks had the bytes right after the acknowledgement."""


class JavaClients:
    def __init__(self, site: InitSite, replication: int = 3) -> None:
        self.site = site
        self.calls: list[Call] = []
        self.succeeded_s: dict[str, float] = {}
        """The start of each worker's latest successful write."""
        self._offsets = dict.fromkeys(MACHINES, 0)
        self._unconfirmed: Counter[str] = Counter()
        (volume,) = read_configuration(str(site.conf)).get_list("dfs.datanode.data.dir")
        below = volume.partition("/var/lib/")[2]
        disks = ",".join(f"{name}={site.machines.var_lib(name) / below}" for name in SERVERS)
        self._processes = {}
        for name in MACHINES:
            java = site.java("ChaosClient", name, disks, str(replication))
            command = with_output_in(site.root / f"{name}.calls", java)
            self._processes[name] = site.machines.spawn(
                f"java-{name}", name, command, env=site.environment, stdin=True
            )

    def collect(self) -> None:
        """Reads the calls that have ended since the last time."""
        for machine, process in self._processes.items():
            assert not process.poll(), process.end_of_log()
            with open(self.site.root / f"{machine}.calls", "rb") as file:
                file.seek(self._offsets[machine])
                *lines, _ = file.read().split(b"\n")
            for line in lines:
                self._offsets[machine] += len(line) + 1
                call = Call(**json.loads(line))
                if call.kind == "command":
                    self._unconfirmed[machine] -= 1
                    continue
                self.calls.append(call)
                if call.outcome == "ok" and call.kind != "read":
                    self.succeeded_s[call.client] = call.began / 1e9

    def command(self, line: str, machines: Sequence[str] = MACHINES) -> None:
        def is_confirmed() -> bool:
            self.site.restart_ended()
            self.collect()
            return not self._unconfirmed.total()

        for machine in machines:
            self._processes[machine].stdin.write(f"{line}\n".encode())
            self._unconfirmed[machine] += 1
        self.site.processes.wait_for(line, is_confirmed, PATIENCE_S)

    def end(self) -> None:
        self.command("end")
        for process in self._processes.values():
            process.wait(PATIENCE_S)
        self.collect()
