"""Adapter. Measures a NameNode's CPU time for each kind of call, and compares two NameNodes."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from contextlib import closing, contextmanager
from itertools import count
from statistics import median
from time import monotonic
from typing import Any

from bench.clients.load import BLOCK_BYTES, CREATE, MODE
from bench.clients.lockstep import CONNECTIONS, Lockstep
from bench.clients.namenode_client import CLIENT_METHODS, USER, Answer
from bench.report.feature_table import CHANGES, LOCATED, READS, Cost
from bench.servers.cpu_time import compiler_times, own_cpu_s, spent_s
from bench.servers.featured_cluster import (
    FILES,
    LISTED,
    SNAPSHOT,
    TOP,
    TRASH,
    WORK,
    creation,
    featured_cluster,
)
from bench.servers.twin_cluster import USERS
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import Method
from tests.interop import hadoop
from tests.interop.clusters import SingleCluster

STEPS = {"getListing": 4, LOCATED: 2, "getContentSummary": 8}
USUAL_STEPS = 12
"""The calls of one turn on each connection, unless STEPS has a number."""
JVM_SCALE = 20
"""A JVM gets longer turns, because its compilers' time is known only in whole ticks."""
JVM_WARMUP_S = 30.0


class Meter:
    """A NameNode with some features, and the costs of the calls that it has answered."""

    def __init__(self, cluster: SingleCluster, features: Collection[str]) -> None:
        self._cluster = cluster
        self._features = features
        self._names = count()
        self.pid = cluster.processes["nn"].pid
        self.is_jvm = cluster.kind_of["nn"] == hadoop.HADOOP
        self.costs_us: dict[str, list[float]] = defaultdict(list)
        self.declined: dict[str, float] = {}
        """The share of each kind of call that the extension has declined."""

    @classmethod
    @contextmanager
    def started(cls, features: Collection[str], kind: str = hadoop.HDFSD) -> Iterator[Meter]:
        with featured_cluster(features, kind) as cluster:
            yield cls(cluster, features)

    def turn(self, calls: Collection[str], *, counts_declined: bool = False) -> None:
        """Measures each call once. Raises RuntimeError if a reply has the wrong content."""
        features = self._features
        users = USERS if "users" in features else USERS[:1] if "acls" in features else [USER]
        with closing(Lockstep(self._cluster.address("nn"), users)) as client:
            client.call("getFileInfo", self._reads("getFileInfo")[: 2 * CONNECTIONS])

            def measure(call: str, requests: Sequence[Message]) -> list[Answer]:
                before = self._native_calls(call) if counts_declined else 0
                answers = self._timed(client, call, requests)
                if counts_declined:
                    self.declined[call] = 1 - (self._native_calls(call) - before) / len(requests)
                return answers

            for call in (call for call in READS if call in calls):
                measure(call, self._reads(call))
            if not set(CHANGES).isdisjoint(calls):
                paths = [f"{WORK}/n{next(self._names)}" for _ in self._numbers("create")]
                created = measure("create", list(map(creation, paths)))
                ids = [answer.message(_method("create")).fs.fileId for answer in created]
                changes = list(map(self._changes, paths, ids))
                for call in CHANGES[1:]:
                    measure(call, [_method(call).request(**fields[call]) for fields in changes])
                # Every turn must find the directory equally large.
                deletion = _method("delete").request
                client.call("delete", [deletion(src=path, recursive=True) for path in paths])

    def _numbers(self, call: str) -> range:
        return range(CONNECTIONS * STEPS.get(call, USUAL_STEPS) * (JVM_SCALE if self.is_jvm else 1))

    def _reads(self, call: str) -> list[Message]:
        top = f"{TOP}/.snapshot/{SNAPSHOT}" if "snapshot-paths" in self._features else TOP
        listed, request = LISTED.replace(TOP, top), _method(call).request
        paths = [f"{listed}/f{number % FILES}" for number in self._numbers(call)]
        if call == "getFileInfo":
            return [request(src=path) for path in paths]
        if call == "getBlockLocations":
            return [request(src=path, offset=0, length=BLOCK_BYTES) for path in paths]
        if call == "getContentSummary":
            return [request(path=listed)] * len(paths)
        return [request(src=listed, startAfter=b"", needLocation=call == LOCATED)] * len(paths)

    def _changes(self, path: str, file_id: int) -> dict[str, dict[str, Any]]:
        """Returns the fields of each call that follows the creation of a file."""
        to_trash = "trash" in self._features
        moved = path.replace(WORK, TRASH) if to_trash else f"{path}.moved"
        return {
            "complete": {"src": path, "clientName": CREATE.clientName, "fileId": file_id},
            "setPermission": {"src": path, "permission": {"perm": 0o640}},
            "rename2": {"src": path, "dst": moved, "overwriteDest": False, "moveToTrash": to_trash},
            "delete": {"src": moved, "recursive": False},
            "mkdirs": {"src": path, "masked": MODE, "createParent": True},
        }

    def _timed(self, client: Lockstep, call: str, requests: Sequence[Message]) -> list[Answer]:
        jvms = [self.pid] if self.is_jvm else []
        compilers, before_s = compiler_times(jvms), own_cpu_s(self.pid)
        answers = client.call(_method(call).name, requests)
        seconds = own_cpu_s(self.pid) - before_s - spent_s(compilers, compiler_times(jvms))
        self.costs_us[call].append(seconds / len(requests) * 1e6)
        reply = answers[-1].message(_method(call))
        is_short = hasattr(reply, "dirList") and len(reply.dirList.partialListing) != FILES
        if is_short or not getattr(reply, "result", call not in READS or reply.ListFields()):
            raise RuntimeError(f"{call} has a wrong result: {str(reply)[:200]}")
        return answers

    def _native_calls(self, call: str) -> int:
        """Returns the number of these calls that the extension has answered."""
        name, bean = _method(call).name, self._cluster.bean("nn", "RpcDetailedActivityForPort*")
        return int(bean.get(f"{name[0].upper()}{name[1:]}NativeAnswered", 0))


def compare(base: Meter, other: Meter, calls: Sequence[str], turns: int) -> dict[str, Cost]:
    """Lets both take turns, and returns the costs of `other` with their median factors."""
    meters = base, other
    for meter in meters:
        end_s = monotonic() + (JVM_WARMUP_S if meter.is_jvm else 0)
        meter.turn(calls)
        while monotonic() < end_s:
            meter.turn(calls)
    if not other.is_jvm:
        other.turn(calls, counts_declined=True)
    with _sharing_one_core([meter.pid for meter in meters if not meter.is_jvm]):
        for meter in meters * turns:
            meter.turn(calls)
    costs = {}
    for call in calls:
        first, second = (meter.costs_us[call][-turns:] for meter in meters)
        factor = median(b / a for a, b in zip(first, second, strict=True))
        costs[call] = Cost(median(first), median(second), factor, other.declined.get(call, 0))
    return costs


@contextmanager
def _sharing_one_core(threads: Sequence[int]) -> Iterator[None]:
    """Makes event loops wait until this thread has sent all calls of a step. Otherwise the number
    of their wake-ups would vary, and cost more than most features."""
    cores = os.sched_getaffinity(0)
    for thread in threads:
        os.sched_setaffinity(thread, {max(cores)})
        os.sched_setscheduler(thread, os.SCHED_BATCH, os.sched_param(0))
    os.sched_setaffinity(0, {max(cores)})
    try:
        yield
    finally:
        for thread in (0, *threads):
            os.sched_setaffinity(thread, cores)


def _method(call: str) -> Method:
    return CLIENT_METHODS["getListing" if call == LOCATED else call]
