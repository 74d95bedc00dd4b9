"""Adapter. Measures failovers with a large namespace: `make bench-full-namespace`.

The write outages of `kill -9` and `haadmin -failover` are measured with an empty namespace, and
then with a million files and 100,000 open ones, each with its own lease. Three stand-ins for
DataNodes report every block to both NameNodes. In the end, one call deletes all files.
"""

from __future__ import annotations

import argparse
import asyncio
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from hashlib import md5
from pathlib import Path
from statistics import median
from time import monotonic, sleep
from typing import Any

from bench.clients.namenode_client import Refused, ask
from bench.clients.outage import outage_s
from bench.clients.programs import client_command
from bench.rounds import million
from bench.servers.clusters import HdfsdCluster
from bench.servers.many_files import ManyFiles
from bench.servers.single_namenode import HdfsdSide
from hdfsd.base.ids import Address, TxId
from hdfsd.journal.editlog import files
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.protocol.wire.messages import client_namenode, fsimage
from hdfsd.testing.faults import ProcessFaults
from tests.support.real.probes import bean_at

READY_S = 900.0
POLL_S = 0.5
FEW = 20_000
"""A deletion counts as complete when so few inodes remain; the writer creates some meanwhile."""
STAND_INS = 3
OPTIONS = (
    *("--datanodes", "1"),
    # The stand-ins send no heartbeats while they build their reports; they must not count as dead.
    *("-D", "dfs.namenode.heartbeat.recheck-interval=300000"),
    # Another load on the machine must not cause a failover.
    *("-D", "ha.health-monitor.rpc-timeout.ms=45000"),
)


class LargeCluster:
    """A cluster that is empty until `fill` gives it a large namespace."""

    def __init__(self, *options: str, early: bool) -> None:
        """With `early`, measurements do not wait for block reports that arrive after safe mode."""
        self._early = early
        self.cluster = HdfsdCluster(*OPTIONS, *options)
        self.cluster.launch()
        self.cluster.active()
        self.directory = str(self.cluster.directory / "cluster")
        self._faults = ProcessFaults(self.directory)
        self.log = self.cluster.directory / "stand-ins.log"
        self._reports = 0
        """The number of full reports that the NameNodes must have accepted."""

    def fill(self, many: ManyFiles) -> None:
        """Replaces the NameNodes' image by one with these files."""
        asyncio.run(ask(self.cluster.active(), "rollEdits"))
        names = ("zkfc1", "zkfc2", "nn1", "nn2")
        for name in names:
            self._faults.hold(name)
            self._faults.kill(name)
        record = self.cluster.record
        journal, *_ = record.plan.of_role("journalnode")
        # The new segment contains only its first transaction.
        (begun,) = Path(journal.dirs[0]).glob("*/current/edits_inprogress_*")
        txid = TxId(int(begun.name.rpartition("_")[2]))
        directories = [Path(node.dirs[0], "current") for node in record.plan.of_role("namenode")]
        write_image(directories, txid, many)
        for name in reversed(names):
            self._faults.release(name)
        self._reports = 2 * STAND_INS

    def wait_ready(self) -> None:
        """Waits for one active and one standby, both out of safe mode and with all reports."""
        end = monotonic() + READY_S
        while True:
            try:
                self.cluster.active()
                modes = [asyncio.run(in_safe_mode(node)) for node in self.cluster.namenodes]
                if (self._reported() >= self._reports or self._early) and not any(modes):
                    return
            except OSError, TimeoutError, Refused:
                modes = []
            if monotonic() > end:
                raise TimeoutError(f"not ready after {READY_S:.0f} s: safe mode {modes}")
            sleep(POLL_S)

    def _reported(self) -> int:
        text = self.log.read_text() if self.log.exists() else ""
        if "Traceback" in text:
            raise RuntimeError(f"the stand-ins have failed: {text[-1000:]}")
        return text.count("full block report to")

    def kill(self) -> float:
        """Returns the seconds of the outage. The killed NameNode is restarted only afterwards,
        so that loading its image takes no CPU time from its successor."""
        active = self.cluster.active()
        name = self.cluster.name_of(active)
        self._faults.hold(name)
        try:
            return self._outage(active, lambda: self.cluster.kill(active))
        finally:
            self._faults.release(name)
            self._reports += STAND_INS if self._reports else 0

    def fail_over(self) -> float:
        """Returns the seconds of the outage when an operator requests the failover."""
        active = self.cluster.active()
        other = self.cluster.other(active)
        return self._outage(active, lambda: self.cluster.fail_over(active, other))

    def delete_all(self) -> tuple[float, float, float]:
        """Deletes all files with one call. Returns, in seconds, the longest time between two
        acknowledged writes, the time until the reply, and the time until everything was freed."""
        active = self.cluster.active()
        moments: list[float] = []

        def delete() -> None:
            began = monotonic()
            request = client_namenode.DeleteRequestProto(src="/bench", recursive=True)
            asyncio.run(ask(active, "delete", request))
            moments.append(monotonic() - began)
            while self.bean(active, "FSNamesystem")["FilesTotal"] > FEW:
                sleep(POLL_S)
            moments.append(monotonic() - began)

        addresses = self.cluster.namenodes
        longest = asyncio.run(outage_s(addresses, active, delete, disturbs=False))
        return longest, moments[0], moments[1]

    def bean(self, namenode: Address, name: str) -> Any:
        daemon = self.cluster.record.plan.find(self.cluster.name_of(namenode))
        return bean_at(f"http://{daemon.address('http')}", f"*:service=NameNode,name={name}")

    def _outage(self, active: Address, disturb: Callable[[], object]) -> float:
        return asyncio.run(outage_s(self.cluster.namenodes, active, disturb))

    def last_transitions(self, count: int) -> list[str]:
        """Returns the latest log lines about NameNodes that became active, newest last."""
        found = []
        for path in Path(self.directory, "logs").glob("nn?.log"):
            lines = path.read_text("utf-8", "replace").splitlines()
            found += [line for line in lines if "→ active in" in line]
        return [line.partition("lifecycle: ")[2] for line in sorted(found)[-count:]]


def write_image(directories: list[Path], txid: TxId, many: ManyFiles) -> None:
    """Writes fsimage_`txid` with these files, for the namespace that the format has created."""
    formatted = ImageReader((directories[0] / files.image_name(TxId(0))).read_bytes(), "formatted")
    with HdfsdSide.formatted() as side:
        many.write_segment(side.current)
        with side.running():
            asyncio.run(million.save(side.address, "/"))
        saved = max(side.current.glob("fsimage_*.md5")).with_suffix("")
        image = ImageReader(saved.read_bytes(), str(saved))
    header = _header(image)
    header.namespaceId, header.transactionId = _header(formatted).namespaceId, txid
    parts = {part: [image.data[at : at + size]] for part, (at, size) in image.sections.items()}
    parts[sections.NS_INFO] = [sections.delimited(header)]
    name, data = files.image_name(txid), b"".join(sections.write(parts.items()))
    digest = md5(data, usedforsecurity=False).hexdigest()
    for directory in directories:
        (directory / files.md5_name(name)).write_text(files.md5_line(digest, name))
        (directory / name).write_bytes(data)


def _header(image: ImageReader) -> fsimage.NameSystemSection:
    return image.records(sections.NS_INFO).take(fsimage.NameSystemSection)


async def in_safe_mode(address: Address) -> bool:
    request = client_namenode.SetSafeModeRequestProto(action="SAFEMODE_GET", checked=False)
    answer = await ask(address, "setSafeMode", request)
    assert isinstance(answer, client_namenode.SetSafeModeResponseProto)
    return answer.result


@contextmanager
def stand_ins(large: LargeCluster, count: int) -> Iterator[None]:
    """Runs the stand-ins, which send heartbeats and reports."""
    addresses = map(str, large.cluster.namenodes)
    with large.log.open("wb") as target:
        process = subprocess.Popen(
            client_command("stand_in_datanode", count, STAND_INS, *addresses),
            stdout=target,
            stderr=target,
        )
    try:
        yield
    finally:
        process.kill()
        process.wait(30)


def measure(large: LargeCluster, what: str, rounds: int) -> None:
    """Prints the median and the maximum for both causes."""
    for cause, happen in (("haadmin -failover", large.fail_over), ("kill -9", large.kill)):
        found = []
        for _ in range(rounds):
            large.wait_ready()
            found.append(happen())
        large.wait_ready()
        print(
            f"{what:<34} {cause:<18} median {median(found):6.3f} s  worst {max(found):6.3f} s"
            f"  of {rounds}",
            flush=True,
        )
        for line in large.last_transitions(1):
            print(f"  {line}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--files", type=int, default=1_000_000)
    parser.add_argument("--open", type=int, default=100_000)
    parser.add_argument(
        "--early", action="store_true", help="fail over during the full block reports"
    )
    asked = parser.parse_args()
    large = LargeCluster(early=asked.early)
    try:
        measure(large, "empty namespace", asked.rounds)
        began = monotonic()
        large.fill(ManyFiles(asked.files, asked.open))
        print(f"filled in {monotonic() - began:.0f} s", flush=True)
        with stand_ins(large, asked.files):
            large.wait_ready()
            print(f"loaded and reported after {monotonic() - began:.0f} s", flush=True)
            measure(large, f"{asked.files:,} files, {asked.open:,} open", asked.rounds)
            longest, answered, freed = large.delete_all()
            print(
                f"all deleted: answered after {answered:.3f} s, freed after {freed:.1f} s,"
                f" longest time between two writes {longest:.3f} s",
                flush=True,
            )
    finally:
        large.cluster.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())
