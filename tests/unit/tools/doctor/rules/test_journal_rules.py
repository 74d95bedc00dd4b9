"""Each fault of the shared edit log is recognised, and only that one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest

from hdfsd.tools.doctor.description import Cluster, Contact, Reply, answered
from hdfsd.tools.doctor.diagnosis import diagnose
from tests.support.fakes.described_cluster import (
    UNREACHABLE,
    Case,
    check,
    healthy,
    journalnode_says,
    journalnode_with,
    namenode_says,
    page,
    rules_of,
    service_with,
    settings,
)

HEALTHY = healthy()
DAMAGED = {"DamagedSegments": 1, "Damaged": [{"InProgress": True, "Cause": "wrong checksum"}]}
MEMBERS = {"members": ["node1:8485"], "target": [], "joint": False, "version": 3, "epoch": 1}
BOOKKEEPER = settings(
    dfs__namenode__shared__edits__dir="bookkeeper://node1:2181/edits",
    dfs__namenode__bookkeeperjournal__ensemble_size="3",
)
SHARED = healthy(
    settings(
        dfs__namenode__shared__edits__dir="file:///mnt/edits",
        dfs__ha__fencing__methods="shell(/usr/local/bin/cut-power)",
    )
)


def with_journalnodes(count: int) -> Cluster:
    nodes = ";".join(f"node{number}:8485" for number in range(1, count + 1))
    return healthy(settings(dfs__namenode__shared__edits__dir=f"qjournal://{nodes}/ns"))


def with_bookies(count: int) -> Cluster:
    names = [f"node{number}:3181" for number in range(count)]
    return service_with(healthy(BOOKKEEPER), bookies=answered(names))


def mounted(options: str) -> Cluster:
    machine = replace(SHARED.machine, mounts={"/mnt/edits": ("nfs4", options)})
    return replace(SHARED, machine=machine)


def two_down() -> Cluster:
    down = {"formatted": UNREACHABLE, "page": UNREACHABLE}
    return journalnode_with(journalnode_with(HEALTHY, 0, **down), 1, **down)


def abandoned() -> Cluster:
    cluster = HEALTHY
    for index in (0, 2):
        cluster = journalnode_says(cluster, index, LastPromisedEpoch=2**63 - 1)
    return cluster


def of_eras(*eras: int) -> Cluster:
    cluster = HEALTHY
    for index, era in enumerate(eras):
        cluster = journalnode_says(cluster, index, LastPromisedEpoch=(era << 32) + 5)
    return cluster


EXCLUDED = {"Journal": "node3:8485", "InSync": False, "Reason": "connection lost"}
CASES: Mapping[str, Case] = {
    "journal-without-majority": (two_down(), "only 1 of 3 JournalNodes"),
    "journalnode-unreachable": (
        journalnode_with(HEALTHY, 1, formatted=UNREACHABLE, page=UNREACHABLE),
        "JournalNode node2:8485: it does not accept connections",
    ),
    "journalnode-listed-twice": (
        journalnode_with(journalnode_with(HEALTHY, 0, identity="a"), 2, identity="a"),
        "node3:8485: it is the same JournalNode as node1:8485",
    ),
    "journal-size-unknown": (service_with(HEALTHY, size_doubt="4 have a copy"), "4 have a copy"),
    "journalnode-unformatted": (journalnode_with(HEALTHY, formatted=answered(False)), "node1:8485"),
    "journalnode-damaged": (
        journalnode_says(HEALTHY, Failed=1, Failure="edits_1-9: wrong checksum"),
        "wrong checksum",
    ),
    "journal-disk-unwritable": (journalnode_says(HEALTHY, FreeBytes=4096), "is full"),
    "committed-edits-missing": (
        journalnode_says(
            journalnode_says(HEALTHY, 1, LastWrittenTxId=900),
            LastWrittenTxId=800,
            CommittedTxId=950,
        ),
        "transaction 950 was acknowledged",
    ),
    "journal-awaits-good-copy": (
        journalnode_says(journalnode_says(HEALTHY, 1, **DAMAGED), 2, **DAMAGED),
        "damaged on node2:8485",
    ),
    "journal-segment-damaged": (journalnode_says(HEALTHY, 1, **DAMAGED), "segment: wrong checksum"),
    "journal-abandoned": (abandoned(), "accepts no writer"),
    "journalnode-of-other-history": (of_eras(1, 0, 1), "node2:8485: it has another history"),
    "journals-differ": (journalnode_says(HEALTHY, Divergent=["edits_1-9"]), "edits_1-9"),
    "journal-change-unfinished": (
        journalnode_says(HEALTHY, Membership=MEMBERS | {"target": ["node4:8485"]}),
        "to node4:8485 is unfinished",
    ),
    "journal-members-outdated": (journalnode_says(HEALTHY, Membership=MEMBERS), "is outdated"),
    "journalnode-learning": (journalnode_says(HEALTHY, Learning=1), "does not vote"),
    "journalnode-behind": (
        journalnode_says(HEALTHY, 2, CurrentLagTxns=40, CurrentLagMillis=90_000),
        "node3:8485: it lacks 40 transactions",
    ),
    "journal-disk-slow": (
        journalnode_says(HEALTHY, Syncs60sNumOps=100, Syncs60s50thPercentileLatencyMicros=250_000),
        "250 ms",
    ),
    "few-journalnodes": (with_journalnodes(1), "it has 1 JournalNode:"),
    "journal-sync-off": (
        healthy(settings(dfs__journalnode__enable__sync="false")),
        "never gets the edits",
    ),
    "journal-formats-itself": (
        healthy(settings(dfs__journalnode__enable__sync__format="true")),
        "dfs.journalnode.enable.sync.format",
    ),
    "few-bookies": (with_bookies(2), "2 bookies are registered, and a new segment needs 3"),
    "shared-directory-mount": (mounted("rw,soft,nocto,vers=4.2"), "mounted with nocto, soft"),
}
CONSEQUENCES = {
    "journal-without-majority": {"journalnode-unreachable"},
    "journal-awaits-good-copy": {"journal-segment-damaged"},
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], CONSEQUENCES)


def test_numbers_of_journalnodes_and_bookies() -> None:
    assert rules_of(with_journalnodes(2)) == {"few-journalnodes"}
    assert rules_of(with_journalnodes(4)) == {"few-journalnodes"}
    assert rules_of(with_journalnodes(5)) == set()
    assert rules_of(with_bookies(3)) == {"few-bookies"}, "none can be replaced"
    assert rules_of(with_bookies(4)) == set()
    assert rules_of(service_with(healthy(BOOKKEEPER), bookies=UNREACHABLE)) == {"few-bookies"}
    assert rules_of(mounted("rw,hard,vers=4.2")) == set()


def test_a_journalnode_that_the_writer_leaves_out() -> None:
    ours = namenode_says(HEALTHY, "Failover", Journals=[EXCLUDED])
    assert rules_of(ours) == {"journalnode-behind"}
    assert (
        rules_of(namenode_says(HEALTHY, "Failover", Journals=[{**EXCLUDED, "InSync": True}]))
        == set()
    )


def test_two_journalnodes_refute_the_committed_txid_of_the_third() -> None:
    assert rules_of(journalnode_says(HEALTHY, CommittedTxId=1 << 32)) == set()


def test_transactions_that_were_committed_between_two_answers() -> None:
    first = journalnode_says(HEALTHY, LastWrittenTxId=1010, CommittedTxId=1010)
    assert rules_of(first) == {"committed-edits-missing"}
    second = HEALTHY
    for index in range(3):
        second = journalnode_says(second, index, LastWrittenTxId=1020, CommittedTxId=1030)
    assert rules_of(replace(second, earlier=first)) == set()


def test_the_cached_metrics_of_hadoops_journalnodes_prove_no_loss() -> None:
    cluster = journalnode_says(HEALTHY, LastWrittenTxId=1010, CommittedTxId=1010)
    cached = page({"Hadoop:service=JournalNode,name=Journal-ns": {"LastWrittenTxId": 1000}})
    for index in (1, 2):
        cluster = journalnode_with(cluster, index, page=cached)
    assert "committed-edits-missing" not in rules_of(cluster)


def test_a_lag_that_has_just_begun_is_no_fault() -> None:
    assert rules_of(journalnode_says(HEALTHY, CurrentLagTxns=9, CurrentLagMillis=20)) == set()


@pytest.mark.parametrize(
    ("cause", "rule"),
    [
        ("VERSION: no namespaceID", "journalnode-damaged"),
        ("[Errno 30] Read-only file system", "journal-disk-unwritable"),
    ],
)
def test_a_journal_that_can_not_be_opened_has_no_vote(cause: str, rule: str) -> None:
    refusal = {"formatted": Reply(Contact.REFUSED, f"{cause} ; journal id: ns"), "page": Reply()}
    one = journalnode_with(HEALTHY, 0, **refusal)
    assert rules_of(one) == {rule}
    assert rules_of(journalnode_with(one, 1, **refusal)) == {rule, "journal-without-majority"}


def test_an_empty_journalnode_beside_absent_ones_gets_no_advice_to_start_anew() -> None:
    cluster = journalnode_with(two_down(), 2, formatted=answered(False), page=Reply())
    (found,) = (one for one in diagnose(cluster) if one.rule == "journalnode-unformatted")
    assert "namenode" not in found.remedy


def test_a_diverged_journalnode_is_to_be_kept() -> None:
    cluster = journalnode_says(HEALTHY, 2, Diverged=1, CurrentLagTxns=40, CurrentLagMillis=90_000)
    (found,) = diagnose(cluster)
    assert found.rule == "journalnode-of-other-history"
    assert found.remedy.startswith("keep its directory")


def test_a_journalnode_of_another_history_is_not_expected_to_catch_up() -> None:
    cluster = journalnode_says(of_eras(1, 1, 0), 2, CurrentLagTxns=40, CurrentLagMillis=90_000)
    assert rules_of(cluster) == {"journalnode-of-other-history"}
