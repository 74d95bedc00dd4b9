"""Older daemons and a missing rollback image are recognised."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest

from hdfsd.tools.doctor.description import Cluster, answered
from hdfsd.tools.doctor.diagnosis import diagnose
from tests.support.fakes.described_cluster import (
    NOW,
    Case,
    check,
    healthy,
    namenode_says,
    namenode_with,
    rules_of,
)


def running(version: str, installed: str) -> Cluster:
    cluster = namenode_says(healthy(), "NameNodeInfo", Version=version)
    return replace(cluster, machine=replace(cluster.machine, release=installed))


def upgrading(since_ms: int, index: int = 0, *, has_image: bool = False) -> Cluster:
    status = {"startTime": NOW - since_ms, "createdRollbackImages": has_image}
    return namenode_says(healthy(), "NameNodeInfo", index, RollingUpgradeStatus=status)


CASES: Mapping[str, Case] = {
    "daemon-outdated": (running("3.4.1, hdfsd 0.4.0", "0.5.0"), "the older release: nn1"),
    "rollback-image-missing": (upgrading(7_200_000), "in 120 minutes"),
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], {})


@pytest.mark.parametrize("version", ["3.4.1, hdfsd 0.5.0", "3.4.1, hdfsd 0.10.0", "3.4.1, r4d78"])
def test_newer_daemons_and_those_of_hadoop_are_not_outdated(version: str) -> None:
    assert rules_of(running(version, "0.5.0")) == set()


def test_a_development_version_lies_between_two_releases() -> None:
    versions = ["0.6.0", "0.7.0.dev0", "0.7.0.dev1", "0.7.0"]
    for index, installed in enumerate(versions):
        for version in versions:
            findings = diagnose(running(f"3.4.1, hdfsd {version}", installed))
            is_named = any("the older release: nn1" in one.problem for one in findings)
            assert is_named == (version in versions[:index]), (version, installed)


def test_a_failed_rollback_image_is_reported_at_once_and_until_there_is_one() -> None:
    errors = answered([(NOW - 500, "can't save an image for a rollback: No space")])
    (finding,) = diagnose(namenode_with(upgrading(1000, 1), 1, errors=errors))
    assert finding.problem.endswith("back to: No space")
    for fine in (upgrading(100, 1), upgrading(1000, 1, has_image=True)):
        assert rules_of(namenode_with(fine, 1, errors=errors)) == set()
