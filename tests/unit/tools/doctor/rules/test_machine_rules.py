"""Faults that the directories of this machine show are recognised, and only those."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest

from hdfsd.tools.doctor.description import Cluster, Directory
from tests.support.fakes.described_cluster import (
    CLUSTER_ID,
    GIB,
    SINGLE,
    Case,
    check,
    dead,
    healthy,
    namenode_says,
    rules_of,
    settings,
)

HEALTHY = healthy()
STOPPED = dead(HEALTHY, 1)
VERSION = {"clusterID": CLUSTER_ID}
STOPPED_NAME = Directory("NameNode nn2", "/name", version=VERSION)


def with_directories(cluster: Cluster, *directories: Directory) -> Cluster:
    return replace(cluster, machine=replace(cluster.machine, directories=directories))


def with_locked_memory() -> Cluster:
    cluster = healthy(settings(dfs__datanode__max__locked__memory="1g"))
    stopped = with_directories(
        cluster, Directory("DataNode of this machine", "/data", version=VERSION)
    )
    return replace(stopped, machine=replace(stopped.machine, lockable_bytes=65536))


def behind_the_journal(image_txid: int) -> Cluster:
    purged = namenode_says(STOPPED, "=Checkpoints", JournalPurgedBeforeTxId=900)
    service = purged.nameservices[0].name
    return with_directories(
        purged, replace(STOPPED_NAME, image_txid=image_txid, nameservice=service)
    )


CASES: Mapping[str, Case] = {
    "namenode-not-formatted": (
        with_directories(STOPPED, Directory("NameNode nn2", "/name")),
        "/name is not formatted",
    ),
    "namenode-outdated": (behind_the_journal(898), "its newest image ends at transaction 898"),
    "disk-read-only": (
        with_directories(STOPPED, replace(STOPPED_NAME, is_read_only=True)),
        "the file system of /name is read-only",
    ),
    "directories-of-two-clusters": (
        with_directories(
            HEALTHY,
            Directory("DataNode of this machine", "/data", version={"clusterID": "CID-7"}),
        ),
        "/data has clusterID CID-7, but nn1 has CID-1",
    ),
    "memory-not-lockable": (with_locked_memory(), "may lock only 65536 bytes"),
    "directory-hangs": (
        with_directories(HEALTHY, Directory("shared edits", "/mnt/edits", hangs=True)),
        "/mnt/edits does not answer",
    ),
    "disk-not-mounted": (
        with_directories(
            HEALTHY, Directory("DataNode", "/disk/data", version=VERSION, missing_mount="/disk")
        ),
        "the disk of /disk/data is not mounted, and the daemon has stored data",
    ),
    "directory-of-another-user": (
        with_directories(
            HEALTHY, Directory("JournalNode node1:8485", "/jn", version=VERSION, wrong_owner="root")
        ),
        "/jn belongs to root",
    ),
    "directory-in-use": (
        with_directories(STOPPED, Directory("NameNode nn2", "/name", version=VERSION, user_pid=77)),
        "process 77 uses /name, but nothing answers at node2:8020",
    ),
    "edits-elsewhere": (
        with_directories(
            HEALTHY, Directory("NameNode nn1", "/name", version=VERSION, edits_location="local")
        ),
        "its edits are in its own directories, but dfs.namenode.shared.edits.dir is qjournal:",
    ),
    "disk-nearly-full": (
        with_directories(
            HEALTHY,
            Directory("JournalNode node1:8485", "/jn", version=VERSION, total=100 * GIB, free=GIB),
        ),
        "the disk of /jn has 1024 MiB left",
    ),
}
ABSENT = {"namenode-unreachable", "no-successor"}
CONSEQUENCES = dict.fromkeys(
    ("namenode-not-formatted", "namenode-outdated", "disk-read-only", "directory-in-use"), ABSENT
)


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], CONSEQUENCES)


def test_directories_that_are_no_fault() -> None:
    fine = [
        Directory("NameNode nn1", "/name", version=VERSION, total=100 * GIB, free=50 * GIB),
        Directory("NameNode nn2", "/root", error="Permission denied"),
        Directory("DataNode of this machine", "/data", version=VERSION, total=GIB, free=0),
        Directory("DataNode of this machine", "/new", exists=False),
    ]
    assert rules_of(with_directories(HEALTHY, *fine)) == set()


def test_a_stopped_namenode_that_could_start() -> None:
    assert rules_of(behind_the_journal(899)) == ABSENT
    empty = Directory("NameNode nn2", "/second")
    assert rules_of(with_directories(STOPPED, STOPPED_NAME, empty)) == ABSENT
    edits = replace(STOPPED_NAME, only_edits=True)
    assert "namenode-not-formatted" in rules_of(with_directories(STOPPED, edits, empty))


def test_name_directories_of_two_namespaces() -> None:
    one = Directory("NameNode nn1", "/a", version={**VERSION, "namespaceID": "1"})
    two = Directory("NameNode nn1", "/b", version={**VERSION, "namespaceID": "2"})
    assert rules_of(with_directories(HEALTHY, one, two)) == {"directories-of-two-clusters"}


def test_edits_that_are_still_in_the_shared_journal() -> None:
    there = Directory("NameNode node1:8020", "/name", edits_location="qjournal://node1:8485/ns")
    alone = with_directories(healthy(settings(SINGLE)), there)
    assert rules_of(alone) == {"edits-elsewhere"}
