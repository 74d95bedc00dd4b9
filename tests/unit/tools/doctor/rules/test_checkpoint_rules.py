"""Each fault of checkpoints and copies is recognised, and only that one."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import pytest

from hdfsd.base.ids import Address
from hdfsd.tools.doctor.description import Cluster, OtherDaemon
from tests.support.fakes.described_cluster import (
    NOW,
    SINGLE,
    UNREACHABLE,
    Case,
    check,
    healthy,
    namenode_says,
    page,
    rules_of,
    service_with,
    settings,
)

HEALTHY = healthy()
ALONE = healthy(settings(SINGLE))
HOUR = 3_600_000
BACKUP = {"Role": "Backup Node", "RpcAddress": "node2:50100", "HttpAddress": "node2:50105"}
FOLLOWING = {"Following": True, "Reason": "", "QueuedBytes": 0}


def with_secondary(**own: Any) -> Cluster:
    info = {"LastCheckpointDeltaMs": own.pop("age_ms", 1000)}
    beans = {
        "Hadoop:service=SecondaryNameNode,name=SecondaryNameNodeInfo": info,
        "hdfsd:service=SecondaryNameNode,name=Checkpoints": own,
    }
    (daemon,) = ALONE.nameservices[0].others
    return service_with(ALONE, others=[OtherDaemon(daemon.role, daemon.http, page(beans))])


def with_backup(**stream: Any) -> Cluster:
    beans = {"hdfsd:service=NameNode,name=Stream": stream}
    daemon = OtherDaemon("Backup Node", Address("node2", 50105), page(beans))
    return service_with(ALONE, others=[daemon])


CASES: Mapping[str, Case] = {
    "checkpoint-old": (
        namenode_says(HEALTHY, "=FSNamesystem", TransactionsSinceLastCheckpoint=3_000_001),
        "3000001 transactions old",
    ),
    "checkpoint-fails": (
        namenode_says(HEALTHY, "=Checkpoints", 1, LastFailure="No space left on device"),
        "nn2 (node2:8020): it could not save its last image: No space",
    ),
    "image-not-taken": (
        namenode_says(
            HEALTHY,
            "=Checkpoints",
            1,
            Receivers=[{"NameNode": "node1:9870", "Failures": 4, "Detail": "refused"}],
        ),
        "node1:9870 did not accept its images 4 times",
    ),
    "name-file-damaged": (
        namenode_says(HEALTHY, "=Checkpoints", DamagedFiles=[{"Path": "/f", "Cause": "/f: EIO"}]),
        "a damaged file yet: /f: EIO",
    ),
    "name-directory-hangs": (
        namenode_says(HEALTHY, "=Checkpoints", HangingDirectories=["/name"]),
        "the disk of /name does not answer",
    ),
    "image-dropped": (
        namenode_says(HEALTHY, "=Checkpoints", LastDropped={"TxId": 9, "Cause": "no such codec"}),
        "image of transaction 9, which it can't load, so its edits are not purged: no such codec",
    ),
    "secondary-unreachable": (
        service_with(
            ALONE,
            others=[OtherDaemon("SecondaryNameNode", Address("node2", 9868), UNREACHABLE)],
        ),
        "SecondaryNameNode node2:9868",
    ),
    "secondary-fails": (with_secondary(LastFailure="the disk is full"), "the disk is full"),
    "backup-behind": (
        namenode_says(
            ALONE,
            "Subordinates",
            Nodes=[{**BACKUP, **FOLLOWING, "Following": False, "Reason": "it is too slow"}],
        ),
        "BackupNode node2:50100: it gets no edits: it is too slow",
    ),
    "backup-not-in-sync": (
        with_backup(State="catches up", NameNodeTxId=90, AppliedTxId=20),
        "catches up, 70 transactions behind",
    ),
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], {})


def test_the_age_of_images() -> None:
    old = {"LastCheckpointTime": NOW - 4 * HOUR, "TransactionsSinceLastCheckpoint": 5}
    assert rules_of(namenode_says(HEALTHY, "=FSNamesystem", **old)) == {"checkpoint-old"}
    idle = {**old, "TransactionsSinceLastCheckpoint": 1}
    assert rules_of(namenode_says(HEALTHY, "=FSNamesystem", **idle)) == set()
    started = namenode_says(HEALTHY, "NameNodeStatus", LastHATransitionTime=NOW - 1000)
    assert rules_of(namenode_says(started, "=FSNamesystem", **old)) == set(), "the cluster was down"


def test_secondary_and_backup_that_do_their_work() -> None:
    assert rules_of(with_secondary(UncheckpointedTransactions=0, age_ms=9 * HOUR)) == set()
    assert rules_of(with_secondary(UncheckpointedTransactions=9, age_ms=9 * HOUR)) == {
        "secondary-fails"
    }
    assert rules_of(with_backup(State="in sync")) == set()
    late = {**BACKUP, **FOLLOWING, "QueuedBytes": 40 << 20}
    assert rules_of(namenode_says(ALONE, "Subordinates", Nodes=[late])) == {"backup-behind"}
    fine = [{**BACKUP, **FOLLOWING}, {"Role": "Checkpoint Node"}]
    assert rules_of(namenode_says(ALONE, "Subordinates", Nodes=fine)) == set()
