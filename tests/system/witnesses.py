"""Adapter. Observers and writers of a cluster during faults, and the checks that follow.

`Watch` polls every NameNode for its HA state; `Writer` writes files through hdfs-native and records
the acknowledged ones; `assert_all_there` reads all of them back.
"""

from __future__ import annotations

import asyncio
import ctypes
import hashlib
import json
import os
import random
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from typing import Any

from hdfs_native import Client, WriteOptions

from hdfsd.base.errors import ConnectFailed, StandbyError
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from hdfsd.testing.faults import ProcessFaults
from hdfsd.testing.minicluster.record import ClusterRecord
from tests.support.real.files import files_in
from tests.support.real.rpc_calls import CALL_MS, StateProbe, in_own_loop, rpc_client
from tests.support.waiting import PATIENCE_S, wait_for

PAUSE_S = 0.03
HURRY_S, REST_S = 0.5, 0.25
"""Writers work at full speed for HURRY_S after a test has asked for files or begun a fault. At
other times they rest between files, and leave the processors to the daemons."""
BLOCK_BYTES = 64 << 10
READERS = 4
LOST_CONNECTION = frozenset({"OSError: RPC listener disconnected"})


def record_of(cluster: Any) -> ClusterRecord:
    """The current content of cluster.json; reading it is cheaper than running `status`."""
    record = ClusterRecord.load(str(cluster.directory))
    assert record is not None
    return record


def faults_of(cluster: Any) -> ProcessFaults:
    """kill, freeze, thaw, hold and release for the cluster's daemons."""
    return ProcessFaults(str(cluster.directory))


def client_of(cluster: Any) -> Client:
    """A client with its own connections."""
    return Client("hdfs://hdfsd", config_dir=str(cluster.conf_dir))


def never_drop(target: object) -> None:
    """Keeps a file writer from being garbage-collected.

    When a writer is dropped, hdfs-native closes it and tries for up to 15 s to complete a file that
    can't be completed; this blocks the thread that dropped it.
    """
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(target))


def digest(data: bytes) -> str:
    """A hash of the content, for comparisons."""
    return hashlib.sha256(data).hexdigest()


@dataclass(frozen=True, slots=True)
class Sample:
    """One reply of a NameNode; `state` was true at some moment between the two times."""

    begun_s: float
    ended_s: float
    state: str


async def _ask_active(addresses: Sequence[Address], method: str, request: Any) -> Any:
    refusals = []
    for address in addresses:
        client = rpc_client(address, CLIENT_PROTOCOL)
        try:
            return await client.call(method, request, deadline_ms=CALL_MS)
        except (StandbyError, ConnectFailed) as error:
            refusals.append(error)
        finally:
            await client.close()
    raise AssertionError(refusals)


def ask_active(cluster: Any, method: str, request: Any) -> Any:
    """The reply of the active NameNode to a call of ClientProtocol."""
    daemons = record_of(cluster).plan.of_role("namenode")
    addresses = [address for daemon in daemons if (address := daemon.address("rpc"))]
    return in_own_loop(_ask_active(addresses, method, request))


def located(cluster: Any, path: str) -> list[Any]:
    """The LocatedBlockProto messages of a file."""
    request = client_namenode.GetBlockLocationsRequestProto(src=path, offset=0, length=1 << 62)
    return list(ask_active(cluster, "getBlockLocations", request).locations.blocks)


def wait_for_replicas(
    cluster: Any, path: str, count: int, seconds: float = PATIENCE_S
) -> list[Any]:
    """Waits until the NameNode knows `count` replicas of every block; returns the blocks."""

    def complete() -> tuple[list[Any]] | None:
        blocks = located(cluster, path)
        whole = all(len(block.locs) == count and not block.corrupt for block in blocks)
        return (blocks,) if whole else None

    found: list[Any] = wait_for(f"{count} replicas of {path}", complete, seconds)[0]
    return found


class Watch:
    """Polls the state of all NameNodes from one thread, with a loop for each."""

    def __init__(self, cluster: Any) -> None:
        self._cluster = cluster
        self._record = record_of(cluster)
        self.samples: dict[str, list[Sample]] = {}
        self._stop = threading.Event()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._run()))

    def __enter__(self) -> Watch:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()

    async def _run(self) -> None:
        async with asyncio.TaskGroup() as group:
            for daemon in self._record.plan.of_role("namenode"):
                address = daemon.address("rpc")
                assert address is not None
                group.create_task(self._ask(daemon.id, address))

    async def _ask(self, namenode: str, address: Address) -> None:
        probe = StateProbe(address)
        found = self.samples.setdefault(namenode, [])
        while not self._stop.is_set():
            begun = time.monotonic()
            state = await probe.state()
            found.append(Sample(begun, time.monotonic(), state))
            await asyncio.sleep(PAUSE_S)
        await probe.close()

    def states(self) -> dict[str, str]:
        """The most recent reply of each NameNode."""
        return {name: found[-1].state for name, found in list(self.samples.items()) if found}

    def the_active(self) -> str | None:
        """The NameNode that reports that it is active, unless there are none or several."""
        found = [name for name, state in self.states().items() if state == "ACTIVE"]
        return found[0] if len(found) == 1 else None

    def wait_for_active(self, other_than: str | None = None) -> str:
        """Returns the name of the active NameNode."""
        found = wait_for(
            f"an active NameNode other than {other_than}: {self.states()}",
            lambda: (name := self.the_active()) != other_than and name,
        )
        return str(found)

    def kill_active(self) -> None:
        """Kills the active NameNode. It stays down until another one is active, because otherwise
        it might win the election again."""
        active = self.wait_for_active()
        with self._cluster.without(active):
            self.wait_for_active(other_than=active)

    def wait_for_states(self, *states: str) -> None:
        """Waits until the NameNodes report exactly these states, in any order."""
        wait_for(
            f"the states {states}",
            lambda: sorted(self.states().values()) == sorted(states),
            details=self.states,
        )

    def spans(self, namenode: str) -> list[tuple[float, float]]:
        """The times when it was certainly active: from the first such reply to the last request."""
        spans: list[tuple[float, float]] = []
        first: Sample | None = None
        for before, sample in zip([None, *self.samples[namenode]], self.samples[namenode]):
            if sample.state != "ACTIVE":
                first = None
                continue
            if first is None or before is None:
                first = sample
                spans.append((sample.ended_s, sample.begun_s))
            spans[-1] = (spans[-1][0], sample.begun_s)
        return [span for span in spans if span[0] <= span[1]]

    def assert_never_two_active(self) -> None:
        """P2, as far as it can be observed from outside."""
        spans = sorted((*span, name) for name in self.samples for span in self.spans(name))
        assert spans
        for (begun, ended, one), (next_begun, _, two) in pairwise(spans):
            assert ended < next_begun or one == two, f"{one} {begun}..{ended}, {two} {next_begun}"


@dataclass(frozen=True, slots=True)
class Failure:
    """A call without a successful reply: it may have been executed or not."""

    begun_s: float
    ended_s: float
    path: str
    text: str


@dataclass(slots=True)
class Fault:
    """An injected fault, and when writes succeeded again."""

    begun_s: float
    healed_s: float = 0.0


@dataclass(slots=True)
class Writer:
    """Writes files, renames every third one, and records what was acknowledged."""

    name: str
    client: Client
    dice: random.Random
    acknowledged: dict[str, str] = field(default_factory=dict)
    """Path and digest of files that must exist."""
    one_of: list[tuple[str, str, str]] = field(default_factory=list)
    """Two paths and a digest: a rename with an unknown outcome."""
    failures: list[Failure] = field(default_factory=list)
    _number: int = 0

    def step(self) -> None:
        """Writes one file, and may rename it."""
        self._number += 1
        path = f"/written/{self.name}/{self._number}"
        data = self.dice.randbytes(self.dice.choice((0, 1, 700, 9_000, BLOCK_BYTES, 150_000)))
        if not self._attempt(path, lambda: self._write(path, data)):
            return
        if self._number % 3:
            self.acknowledged[path] = digest(data)
        elif self._attempt(path, lambda: self.client.rename(path, f"{path}.new")):
            self.acknowledged[f"{path}.new"] = digest(data)
        else:
            self.one_of.append((path, f"{path}.new", digest(data)))

    def _write(self, path: str, data: bytes) -> None:
        target = self.client.create(path, WriteOptions(block_size=BLOCK_BYTES))
        try:
            if data:
                target.write(data)
            target.close()
        except BaseException:
            never_drop(target)
            raise

    def _attempt(self, path: str, act: Callable[[], object]) -> bool:
        begun = time.monotonic()
        try:
            act()
        except (RuntimeError, OSError) as error:
            text = f"{type(error).__name__}: {error}"
            self.failures.append(Failure(begun, time.monotonic(), path, text))
            return False
        return True


@dataclass(slots=True)
class Workload:
    """Several writers, each in its own thread."""

    writers: list[Writer]
    faults: list[Fault] = field(default_factory=list)
    hurry_until_s: float = 0.0

    @property
    def acknowledged_count(self) -> int:
        """How many files must exist by now."""
        return sum(len(writer.acknowledged) for writer in self.writers)

    def wait_for_more(self, count: int = 5, seconds: float = PATIENCE_S) -> None:
        """Waits until every writer has `count` more acknowledged files."""
        wanted = [(writer, len(writer.acknowledged) + count) for writer in self.writers]

        def has_all() -> bool:
            self.hurry_until_s = time.monotonic() + HURRY_S
            return all(len(writer.acknowledged) >= goal for writer, goal in wanted)

        def failures() -> list[list[Failure]]:
            return [writer.failures[-3:] for writer in self.writers]

        wait_for(f"{count} more files of each writer", has_all, seconds, failures)

    @contextmanager
    def fault(self) -> Iterator[None]:
        """Surrounds a fault, until writes succeed again."""
        found = Fault(time.monotonic())
        self.faults.append(found)
        self.hurry_until_s = found.begun_s + HURRY_S
        yield
        found.healed_s = time.monotonic()

    def assert_only_calls_in_flight_failed(self) -> None:
        """hdfs-native does not retry a call whose connection broke after the call was sent."""
        for writer in self.writers:
            for failure in writer.failures:
                assert any(
                    failure.begun_s <= fault.healed_s and failure.ended_s >= fault.begun_s
                    for fault in self.faults
                ), f"nothing was broken, and yet: {failure}"
                assert failure.text in LOST_CONNECTION, failure


@contextmanager
def writing(cluster: Any, count: int = 4, seed: int = 1) -> Iterator[Workload]:
    """Runs the writers from before the first fault until after the last."""
    work = Workload(
        [
            Writer(f"{seed}.{index}", client_of(cluster), random.Random(f"{seed} {index}"))
            for index in range(count)
        ]
    )
    stop = threading.Event()

    def write(writer: Writer) -> None:
        while not stop.wait(0 if time.monotonic() < work.hurry_until_s else REST_S):
            writer.step()

    with ThreadPoolExecutor(count) as pool:
        running = [pool.submit(write, writer) for writer in work.writers]
        try:
            yield work
        finally:
            stop.set()
        for each in running:
            each.result()


def read_whole(client: Client, path: str) -> bytes:
    """The whole content of a file."""
    reader = client.read(path)
    return bytes(reader.read())


def assert_all_there(cluster: Any, writers: Sequence[Writer]) -> None:
    """P1: every acknowledged file exists under its one name, with its content."""
    client = client_of(cluster)
    wanted = [item for writer in writers for item in writer.acknowledged.items()]
    with ThreadPoolExecutor(READERS) as pool:
        found = pool.map(lambda item: digest(read_whole(client, item[0])), wanted)
        wrong = [path for (path, known), seen in zip(wanted, found) if known != seen]
    assert not wrong
    listed = {row.path.removeprefix("hdfs://hdfsd") for row in client.list_status("/written", True)}
    for writer in writers:
        for old, new, known in writer.one_of:
            there = [path for path in (old, new) if path in listed]
            assert len(there) == 1, (old, new, there)
            assert digest(read_whole(client, there[0])) == known
    assert wanted


def assert_journals_agree(cluster: Any) -> None:
    """Finalized segments of the same name are identical on all JournalNodes (Q2)."""
    contents: dict[str, dict[str, list[str]]] = {}
    for daemon in record_of(cluster).plan.of_role("journalnode"):
        for path in Path(daemon.dirs[0]).glob("*/current/edits_0*-0*"):
            with suppress(FileNotFoundError):  # A checkpoint may purge the segment meanwhile.
                content = digest(path.read_bytes())
                contents.setdefault(path.name, {}).setdefault(content, []).append(daemon.id)
    assert contents
    assert {name: found for name, found in contents.items() if len(found) > 1} == {}


def open_segments(cluster: Any) -> set[str]:
    """Returns the name of each JournalNode's newest open segment, or "" if it has none."""
    return {
        max(
            (path.name for path in Path(daemon.dirs[0]).glob("*/current/edits_inprogress_*")),
            default="",
        )
        for daemon in record_of(cluster).plan.of_role("journalnode")
    }


def journals_in_step(cluster: Any) -> bool:
    """Whether every JournalNode is writing the newest segment."""
    newest = open_segments(cluster)
    return len(newest) == 1 and "" not in newest


def bean(cluster: Any, daemon: str, name: str) -> dict[str, Any]:
    """The bean that a daemon publishes under this name."""
    address = record_of(cluster).plan.find(daemon).address("http")
    with urllib.request.urlopen(f"http://{address}/jmx?qry={name}", timeout=30) as answer:
        return dict(json.load(answer)["beans"][0])


def break_volume(directory: str) -> Path:
    """Replaces the directory by a file (permissions do not stop root); returns its new path."""
    path = Path(directory)
    gone = path.with_name(f"{path.name}-gone")
    path.rename(gone)
    path.write_text("not a directory")
    return gone


def replica_files(cluster: Any, block_id: int) -> dict[str, Path]:
    """The path of a block's finalized replica on each DataNode."""
    return {
        daemon.id: path
        for daemon in record_of(cluster).plan.of_role("datanode")
        for directory in daemon.dirs
        for path in files_in(directory, f"current/*/current/finalized/**/blk_{block_id}")
    }


def replica_sizes(cluster: Any, block_id: int) -> dict[str, int]:
    """Size of the finalized replica on each DataNode that has one."""
    sizes = {}
    for daemon, path in replica_files(cluster, block_id).items():
        with suppress(FileNotFoundError):
            sizes[daemon] = path.stat().st_size
    return sizes


def processes_in(directory: Path) -> dict[int, str]:
    """Running processes that were started for a directory or have a file in it open."""
    found = {}
    wanted = os.fsencode(f"{directory}/")
    for entry in Path("/proc").iterdir():
        if not entry.name.isdigit() or int(entry.name) == os.getpid():
            continue
        try:
            text = (entry / "environ").read_bytes() + (entry / "cmdline").read_bytes()
            opened = b"".join(os.fsencode(os.readlink(fd)) for fd in (entry / "fd").iterdir())
        except OSError:
            continue
        if wanted in text or wanted in opened:
            found[int(entry.name)] = (entry / "comm").read_text().strip()
    return found


def full_reports(cluster: Any, namenode: str) -> list[int]:
    """How many full block reports each DataNode has sent to this NameNode."""
    text = f"sent a full block report to {namenode}:"
    logs = sorted((cluster.directory / "logs").glob("dn*.log"))
    return [log.read_text().count(text) for log in logs]
