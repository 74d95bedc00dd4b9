"""The doctor reports policies whose snapshots are overdue."""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.snapshot_policy import HOUR_MS, Policy, Scheduled
from hdfsd.tools.doctor.description import Cluster, StoredPolicy, answered
from hdfsd.tools.doctor.diagnosis import diagnose
from tests.support.fakes.described_cluster import Case, check, healthy, service_with


def with_ages(**ages_h: int) -> Cluster:
    cluster, stored = healthy(), Policy(hourly=24).encoded()
    policies = [
        StoredPolicy(f"/{name}", stored, [Scheduled(1, cluster.wall_ms // HOUR_MS - age_h).name])
        for name, age_h in ages_h.items()
    ]
    return service_with(cluster, snapshot_policies=answered(policies))


CASES: Mapping[str, Case] = {
    "snapshots-overdue": (with_ages(old=2, new=0, future=-9), "of /old, /future are overdue"),
}


def test_an_overdue_policy_is_recognised() -> None:
    check("snapshots-overdue", CASES["snapshots-overdue"], {})


def test_a_policy_with_a_recent_snapshot_is_no_finding() -> None:
    assert diagnose(with_ages(new=0)) == []
