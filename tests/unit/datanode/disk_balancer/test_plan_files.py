"""Plan files, and the checks of their steps."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from hdfsd.datanode.disk_balancer.plan_files import (
    DiskBalancerError,
    Plan,
    Step,
    StepOptions,
    checked_steps,
    cluster_text,
    parse_plan,
    plan_text,
)
from hdfsd.datanode.disk_balancer.planner import Disk, Node, plan_moves

NODE = Node("u", "host", "10.0.0.1", 9867, [Disk("a", "DISK", 100, 50), Disk("b", "DISK", 100, 0)])
TEXT = plan_text(NODE, plan_moves(NODE, 10), StepOptions(7, 2), 1234)
STEP = Step("a", "b", 25, StepOptions(7, 2))
PLAN = Plan("host", 9867, "u", 1234, [STEP])
TYPES = {"a": "DISK", "b": "DISK", "s": "SSD", "r": "RAM_DISK"}


def test_a_plan_is_read_back_also_with_quoted_numbers() -> None:
    assert parse_plan(TEXT) == PLAN
    assert parse_plan(TEXT.replace(":25,", ':"25",')) == PLAN


def test_the_cluster_is_listed_with_its_densities() -> None:
    (node,) = json.loads(cluster_text([NODE]))["nodes"]
    assert [v["volumeDataDensity"] for v in node["volumeSets"]["DISK"]["volumes"]] == [-0.25, 0.25]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "Invalid plan"),
        (TEXT[:-9], "Parsing plan failed"),
        ("[" * 100_000, "Parsing plan failed"),
        (" " * (5 << 20), "more than 4194304 bytes"),
        (TEXT.replace('"host"', '"host\\u0000"'), "nodeName is no host name"),
        ("[]", "volumeSetPlans is missing"),
        ('{"volumeSetPlans": [1]}', "sourceVolume is missing"),
        (TEXT.replace(":25,", ":-25,"), "bytesToMove must be a whole number"),
        (TEXT.replace("9867", "98670"), "port must be a whole number from 0 to 65535"),
    ],
    ids=range(9),
)
def test_a_malformed_plan_is_refused(text: str, reason: str) -> None:
    with pytest.raises(DiskBalancerError, match=reason):
        parse_plan(text)


def test_steps_between_the_same_volumes_are_joined() -> None:
    joined = checked_steps(replace(PLAN, steps=[STEP, STEP]), "u", TYPES)
    assert joined == [replace(STEP, size_bytes=50)]


@pytest.mark.parametrize(
    ("target", "reason"),
    [("x", "Unable to find volume"), ("a", "are same"), ("s", "mixes"), ("r", "transient")],
)
def test_one_impossible_step_refuses_the_plan(target: str, reason: str) -> None:
    with pytest.raises(DiskBalancerError, match=reason):
        checked_steps(replace(PLAN, steps=[STEP, replace(STEP, target_id=target)]), "u", TYPES)
