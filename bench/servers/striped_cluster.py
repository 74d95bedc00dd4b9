"""Adapter. Runs a cluster of either side for RS-6-3-1024k, and observes its reconstructions."""

from __future__ import annotations

import asyncio
import filecmp
import os
import random
import re
from dataclasses import dataclass
from pathlib import Path
from time import monotonic, sleep
from typing import Any

from hdfs_native import Client

from bench.clients.namenode_client import CLIENT_METHODS, ask
from bench.servers.clusters import EQUAL_SETTINGS, JVM, Installed
from bench.servers.cpu_time import compiler_times, cpu_times, spent_s
from hdfsd.protocol.erasure.layout import BUILT_IN
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import hdfs
from tests.interop import hadoop
from tests.interop.clusters import SingleCluster
from tests.interop.native_library import library_option

LAYOUT = BUILT_IN[1]
CODERS_KEY = "io.erasurecode.codec.rs.rawcoders"
ISAL_CODER, JAVA_CODER = "rs_native", "rs_java"
"""Hadoop's coders. Each is configured alone, so that Hadoop cannot fall back on the other."""
SETTINGS = {"dfs.permissions.enabled": "false", CODERS_KEY: ISAL_CODER}
POLL_S = 0.003
LIMIT_S = 120.0


@dataclass(frozen=True, slots=True)
class Reconstruction:
    seconds: float
    """The time from the creation of the new unit's file until it is finalized."""
    cpu_s: float
    """The CPU time of all daemons meanwhile, without that of their JIT compilers."""
    peak_mib: float
    """The peak of the resident memory of the DataNode that decodes."""


def require_isal(pid: int, *, expected: bool = True) -> None:
    """Raises RuntimeError unless the process has loaded ISA-L, or has not if that is expected."""
    if ("/libisal" in Path(f"/proc/{pid}/maps").read_text()) != expected:
        raise RuntimeError(f"the process {pid} has {'not ' * expected}loaded ISA-L")


class StripedCluster(SingleCluster):
    """A NameNode, a DataNode for each unit, and a spare one. All files are striped."""

    def __init__(self, side: str, lib: Path, directory: Path) -> None:
        programs = Installed(lib, directory)
        self.library_option = library_option(lib)
        programs.options = (*JVM, self.library_option)
        names = ["nn", *(f"dn{number}" for number in range(LAYOUT.units + 1))]
        super().__init__(programs, dict.fromkeys(names, side.lower()), EQUAL_SETTINGS | SETTINGS)
        self.forks = False

    def create(self, tools: str = hadoop.HDFSD) -> None:
        super().create(tools)
        self._call("enableErasureCodingPolicy", ecPolicyName=LAYOUT.name)
        self._call("setErasureCodingPolicy", src="/", ecPolicyName=LAYOUT.name)

    def pids(self) -> list[int]:
        return [self.processes[name].pid for name in self.kind_of]

    def write_group(self, path: str, unit_bytes: int) -> None:
        stripe = random.randbytes(LAYOUT.stripe_bytes)
        with Client(config_dir=str(self.conf)).create(path) as target:
            for number in range(unit_bytes // LAYOUT.cell_bytes):
                target.write(stripe[number:] + stripe[:number])

    def use_coder(self, path: str, coder: str) -> None:
        """Restarts the two DataNodes that take turns with the first unit. Ours ignore the coder."""
        holder, spare, _ = self._first_unit(path)
        for name in (holder, spare):
            self.own_settings[name][CODERS_KEY] = coder
        self.stop(holder, spare)
        self.start(holder, spare)
        self.wait_until_writable("nn")

    def reconstruct(self, path: str) -> Reconstruction:
        """Reports the first unit of a file as corrupt, which the spare DataNode then rebuilds.
        Raises RuntimeError for other bytes than before, or if Hadoop has used the wrong coder."""
        holder, spare, unit = self._first_unit(path)
        name, pid = f"blk_{int64(unit.b.blockId)}", self.processes[spare].pid
        (old,) = self._finalized(holder, name)
        kept = self.root / name
        os.link(old, kept)
        (pool,) = self.current(spare).glob("BP-*")
        new = self.directory(spare) / old.relative_to(self.directory(holder))
        os.sync()
        Path(f"/proc/{pid}/clear_refs").write_text("5")  # This resets the peak of its memory.
        self._call("reportBadBlocks", blocks=[unit])
        began, pids = _appearance(pool / "tmp" / name), self.pids()
        cpu, jit = cpu_times(pids), compiler_times(pids)
        seconds = _appearance(new) - began
        cpu_s = spent_s(cpu, cpu_times(pids)) - spent_s(jit, compiler_times(pids))
        (peak_kib,) = re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())
        if not filecmp.cmp(kept, new, shallow=False):
            raise RuntimeError(f"{spare} has rebuilt {name} with other bytes")
        kept.unlink()
        if self.kind_of[spare] == hadoop.HADOOP:
            require_isal(pid, expected=self.own_settings[spare].get(CODERS_KEY) != JAVA_CODER)
        self.processes.wait_for("the deletion of the old unit", lambda: not old.exists())
        return Reconstruction(seconds, cpu_s, int(peak_kib) / 1024)

    def _finalized(self, datanode: str, name: str) -> list[Path]:
        return list(self.current(datanode).glob(f"BP-*/current/finalized/*/*/{name}"))

    def _first_unit(self, path: str) -> tuple[str, str, hdfs.LocatedBlockProto]:
        """Returns the holder of a file's first unit, the DataNode without a unit, and the unit."""

        def whole_group() -> Any:
            (group,) = self._call(
                "getBlockLocations", src=path, offset=0, length=1
            ).locations.blocks
            return group if sorted(group.blockIndices) == [*range(LAYOUT.units)] else None

        group = self.processes.wait_for(f"all units of {path}", whole_group)
        names = {self.ports[name]["data"]: name for name in self.named("dn")}
        holders = [names[node.id.xferPort] for node in group.locs]
        (spare,) = set(names.values()).difference(holders)
        at = group.blockIndices.index(0)
        unit = hdfs.LocatedBlockProto(
            b=group.b, offset=0, corrupt=False, locs=[group.locs[at]], blockToken=group.blockToken
        )
        unit.b.numBytes = LAYOUT.unit_bytes(group.b.numBytes, 0)
        return holders[at], spare, unit

    def _call(self, name: str, **fields: object) -> Any:
        return asyncio.run(ask(self.address("nn"), name, CLIENT_METHODS[name].request(**fields)))


def _appearance(file: Path) -> float:
    """Waits until the file exists, and returns that time. Raises TimeoutError."""
    end = monotonic() + LIMIT_S
    while not file.exists():
        if monotonic() > end:
            raise TimeoutError(f"{file} has not appeared")
        sleep(POLL_S)
    return monotonic()
