"""Each fault of a NameNode is recognised, and only that one."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace

import pytest

from hdfsd.base.config.proxy_providers import Search
from hdfsd.failover.calls import ServiceStatus
from hdfsd.failover.policy import ServiceState
from hdfsd.protocol.wire.status_texts import TAKEOVER_WOULD_FAIL
from hdfsd.tools.doctor.description import Contact, Reply, answered
from hdfsd.tools.doctor.diagnosis import diagnose
from hdfsd.tools.doctor.rules.namenode_rules import standby_not_ready
from tests.support.fakes.described_cluster import (
    NOW,
    SILENT,
    UNREACHABLE,
    Case,
    check,
    dead,
    healthy,
    namenode_says,
    namenode_with,
    rules_of,
    settings,
)

STANDBY = answered(ServiceStatus(ServiceState.STANDBY, True, ""))
ACTIVE = answered(ServiceStatus(ServiceState.ACTIVE, True, ""))
OBSERVER = answered(ServiceStatus(ServiceState.OBSERVER, False, "State is observer"))
HEALTHY = healthy()
STALL = {"WallMillis": NOW - 1000, "Millis": 20_000, "CpuMillis": 19_000, "Name": "getListing"}
OBSERVERS = {"dfs.client.failover.proxy.provider.ns": Search.READING_OBSERVERS.value}
CASES: Mapping[str, Case] = {
    "two-actives": (namenode_with(HEALTHY, 1, status=ACTIVE), "nn1 (node1:8020) and nn2"),
    "no-active": (namenode_with(HEALTHY, 0, status=STANDBY), "nn1: standby, nn2: standby"),
    "namenode-frozen": (dead(HEALTHY, 1, SILENT), "does not answer (no answer in 3000 ms)"),
    "client-port-closed": (namenode_with(HEALTHY, datanodes=UNREACHABLE), "node1:8020"),
    "blocks-newer-than-metadata": (
        namenode_says(HEALTHY, "NameNodeStatus", BytesWithFutureGenerationStamps=77),
        "77 bytes",
    ),
    "safe-mode": (
        namenode_says(HEALTHY, "NameNodeInfo", Safemode="Safe mode is ON. It was\nturned on"),
        "read-only: Safe mode is ON. It was turned on",
    ),
    "namenode-unhealthy": (
        namenode_with(HEALTHY, health=Reply(Contact.REFUSED, "no resources available")),
        "no resources available",
    ),
    "standby-unfit": (
        namenode_says(HEALTHY, "Failover", 1, Unfit="/zone is encrypted"),
        "/zone is encrypted",
    ),
    "standby-waits-for-journals": (
        namenode_says(
            namenode_with(HEALTHY, 0, status=STANDBY),
            "Failover",
            1,
            LackedJournals="jn2: its copy is damaged",
        ),
        "waits for JournalNodes: jn2: its copy is damaged",
    ),
    "namenode-crashed": (
        namenode_says(HEALTHY, "PlainRules", 1, LastCrash="KeyError: 7", AwaitsImage=True),
        "it has crashed (KeyError: 7)",
    ),
    "plain-rules-set": (
        namenode_says(HEALTHY, "PlainRules", Configured=True),
        "hdfsd.namenode.plain-rules is set",
    ),
    "namenode-unreachable": (dead(HEALTHY, 1), "nn2 (node2:8020): the NameNode does not accept"),
    "name-directory-failed": (
        namenode_says(
            HEALTHY, "NameNodeInfo", NameDirStatuses=json.dumps({"failed": {"/d2": "EDITS"}})
        ),
        "/d2",
    ),
    "namenode-pages-unreachable": (namenode_with(HEALTHY, 1, page=UNREACHABLE), "node2:9870"),
    "standby-not-ready": (
        namenode_with(
            HEALTHY, 1, status=answered(ServiceStatus(ServiceState.STANDBY, False, "it replays"))
        ),
        "it replays",
    ),
    "standby-lagging": (
        namenode_says(
            HEALTHY, "NameNodeInfo", JournalTransactionInfo='{"LastAppliedOrWrittenTxId": "500000"}'
        ),
        "499000 transactions behind nn1",
    ),
    "observer-not-following": (
        namenode_says(
            namenode_with(HEALTHY, 1, status=OBSERVER),
            "NameNodeInfo",
            JournalTransactionInfo='{"LastAppliedOrWrittenTxId": "1003"}',
        ),
        "does not follow the journal: it is 3 transactions behind nn1",
    ),
    "event-loop-blocked": (namenode_says(HEALTHY, "EventLoop", Last=[STALL]), "getListing"),
    "observer-missing": (
        healthy(settings(dfs__namenode__state__context__enabled="true", **OBSERVERS)),
        "there is none",
    ),
    "upgrade-not-finalized": (
        namenode_says(HEALTHY, "NameNodeInfo", UpgradeFinalized=False),
        "not finalized",
    ),
    "rolling-upgrade-open": (
        namenode_says(
            HEALTHY, "NameNodeInfo", RollingUpgradeStatus={"startTime": NOW - 9 * 86_400_000}
        ),
        "9 days ago",
    ),
}
CONSEQUENCES = {
    "namenode-frozen": {"no-successor"},
    "namenode-unreachable": {"no-successor"},
    "namenode-unhealthy": set[str](),
    "two-actives": set[str](),
    "observer-not-following": {"no-successor"},
    "standby-waits-for-journals": {"no-active"},
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], CONSEQUENCES)


@pytest.mark.parametrize(
    ("reason", "remedy"),
    [
        ("Resources are low on NN.", "free space"),
        ("It was turned on manually.", "-safemode leave"),
        ("It was turned on manually. … blocks with generation stamps in future.", "forceExit"),
        ("… needs additional 5 blocks … blocks with generation stamps in future.", "forceExit"),
        ("The reported blocks 0 needs additional 5 blocks", "start the DataNodes"),
        ("Safe mode will be turned off automatically in 9 seconds.", "wait"),
    ],
)
def test_the_way_out_of_safe_mode_depends_on_its_reason(reason: str, remedy: str) -> None:
    (finding,) = diagnose(namenode_says(HEALTHY, "NameNodeInfo", Safemode=reason))
    assert remedy in finding.remedy


def test_an_observer_is_enough() -> None:
    cluster = namenode_with(CASES["observer-missing"][0], 1, status=OBSERVER)
    assert "observer-missing" not in rules_of(cluster)


def test_a_standby_that_moves_is_not_lagging() -> None:
    """A difference of a few transactions counts only if the standby stands still."""

    def applied(active: int, standby: int, wall_ms: int):  # type: ignore[no-untyped-def]
        cluster = HEALTHY
        for index, txid in enumerate((active, standby)):
            info = json.dumps({"LastAppliedOrWrittenTxId": str(txid)})
            cluster = namenode_says(cluster, "NameNodeInfo", index, JournalTransactionInfo=info)
        return replace(cluster, wall_ms=wall_ms)

    first = applied(1010, 1000, NOW)
    assert rules_of(first) == {"standby-lagging"}
    moved = replace(applied(1050, 1040, NOW + 2000), earlier=first)
    assert rules_of(moved) == set()
    stuck = replace(applied(1050, 1000, NOW + 2000), earlier=first)
    assert rules_of(stuck) == {"standby-lagging"}


@pytest.mark.parametrize(
    ("period", "txid", "still_ms", "is_named"),
    [
        (None, 1000, 2_000, True),
        (None, 1003, 0, False),
        ("60", 1000, 100_000, False),
        ("60", 1000, 300_000, True),
    ],
)
def test_an_observer_is_named_when_its_next_read_is_overdue(
    period: str | None, txid: int, still_ms: int, is_named: bool
) -> None:
    first = CASES["observer-not-following"][0]
    first = replace(first, conf=settings(dfs__ha__tail_edits__period=period))
    info = json.dumps({"LastAppliedOrWrittenTxId": str(txid)})
    second = namenode_says(first, "NameNodeInfo", 1, JournalTransactionInfo=info)
    second = namenode_says(second, "FSNamesystem", 1, MillisSinceLastLoadedEdits=still_ms)
    found = rules_of(replace(second, wall_ms=NOW + 2000, earlier=first))
    assert ("observer-not-following" in found) is is_named


def test_a_standby_that_is_ahead_of_the_journal_gives_its_own_remedy() -> None:
    reason = f"{TAKEOVER_WOULD_FAIL}: edits would be lost. Bring back the journal"
    status = answered(ServiceStatus(ServiceState.STANDBY, False, reason))
    (found,) = standby_not_ready(namenode_with(HEALTHY, 1, status=status))
    assert found.remedy == "Bring back the journal"


def test_nobody_is_told_to_wait_for_an_unfit_standby() -> None:
    status = answered(ServiceStatus(ServiceState.STANDBY, False, "it has another history"))
    unready = namenode_with(HEALTHY, 1, status=status)
    assert "standby-not-ready" in rules_of(unready)
    found = rules_of(namenode_says(unready, "Failover", 1, Unfit="it has another history"))
    assert found & {"standby-unfit", "standby-not-ready"} == {"standby-unfit"}
