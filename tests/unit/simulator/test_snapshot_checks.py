"""A client's record of its snapshots, and the final comparison with the namespace."""

from __future__ import annotations

import asyncio
from typing import Any

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.mutate import snapshots as mutate_snapshots
from hdfsd.namenode.namespace.mutate.requests import RequestInfo
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.ports.randomness import SimDice
from simulator.snapshot_checks import SNAPSHOTS_MAX, SnapshotChecker


class Answers:
    """Accepts every call; `there` decides whether files exist."""

    def __init__(self) -> None:
        self.asked: list[str] = []
        self.accused: list[str] = []
        self.there = True

    async def call(self, method: str, request: Any) -> Any:
        self.asked.append(method)
        answer = pb.GetFileInfoResponseProto()
        if self.there:
            answer.fs.path = b""
        return answer

    def report_violation(self, invariant: str, what: str) -> None:
        self.accused.append(f"{invariant}: {what}")


def test_snapshots_come_and_go() -> None:
    answers, dice = Answers(), SimDice("1")
    snapshot_checker = SnapshotChecker("/c", answers.call, answers.report_violation)

    async def scenario() -> None:
        for _ in range(60):
            await snapshot_checker.change({"/c/1": True}, dice)
            await snapshot_checker.check(dice)

    asyncio.run(scenario())
    assert answers.asked.count("allowSnapshot") == 1
    assert len(snapshot_checker.paths) <= SNAPSHOTS_MAX
    assert (
        len(snapshot_checker.deleted) + len(snapshot_checker.paths)
        == answers.asked.count("createSnapshot")
        > 10
    )
    assert all("there though it was deleted" in what for what in answers.accused)
    answers.there = False
    answers.accused.clear()
    asyncio.run(scenario())
    assert answers.accused
    assert all("was there when the snapshot was made" in what for what in answers.accused)


def test_what_is_missing_in_the_end() -> None:
    namespace = Namespace(Limits(), Permission("hdfs", "supergroup", 0o755), 0)
    who = RequestInfo(Principal("hdfs", frozenset(), True), 1, b"", -2)
    for function, arguments in (
        (mutate.mkdirs, ("/c/1", 0o755, True)),
        (mutate_snapshots.allow, ("/c",)),
        (mutate_snapshots.create, ("/c", "s1")),
    ):
        for op in function(namespace, who, *arguments):  # type: ignore[operator]
            apply(namespace, op)
    answers = Answers()
    snapshot_checker = SnapshotChecker("/c", answers.call, answers.report_violation)
    snapshot_checker.paths = {"s1": {"/c/1": None, "/c/2": None}}
    snapshot_checker.deleted = ["s0", "s1"]
    assert snapshot_checker.missing(namespace) == [
        "/c/2 is lost from the snapshot s1",
        "the snapshot s1 has come back",
    ]
