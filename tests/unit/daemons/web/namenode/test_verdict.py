"""The verdict of the overview page, from the doctor's report."""

from __future__ import annotations

import json
from typing import Any

import pytest

from hdfsd.daemons.web.namenode.verdict import (
    FINDINGS_PER_RULE_MAX,
    WITHHELD,
    failed_report,
    verdict_of,
)
from hdfsd.tools.doctor.findings import Finding, advice, critical, warning


def report(*findings: Finding, skipped: tuple[str, ...] = ()) -> dict[str, Any]:
    return {"findings": [f.as_json() for f in findings], "notChecked": skipped, "asked": {}}


@pytest.mark.parametrize(
    ("found", "status"),
    [
        (report(), "healthy"),
        (report(advice("a", "b", "c")), "healthy"),
        (report(advice("a", "b", "c"), skipped=("nn2 refuses",)), "unknown"),
        (failed_report("no process"), "unknown"),
        (report(warning("a", "b", "c"), skipped=("nn2 refuses",)), "warning"),
        (report(critical("a", "b", "c"), warning("d", "e", "f")), "critical"),
    ],
)
def test_the_status(found: dict[str, Any], status: str) -> None:
    assert verdict_of(found, {}, 0)["status"] == status


def test_a_lost_rack_is_counted_but_does_not_fill_the_page() -> None:
    dead = [warning(f"DataNode {number}", "it is dead", "start it") for number in range(500)]
    verdict = verdict_of(report(*dead, skipped=("x" * 100_000,)), {}, 0)
    assert verdict["counts"] == {"critical": 0, "warning": 500, "advice": 0}
    assert verdict["findings"] == [one.as_json() for one in dead[:FINDINGS_PER_RULE_MAX]]
    assert len(json.dumps(verdict)) < 3000


def test_values_that_conf_hides_are_withheld() -> None:
    found = report(
        critical("configuration", "a.password=xy is invalid", "correct it"),
        warning("/keys/swordfish", "it is missing", "restore it"),
        warning("proxy", "it is down", "start it"),
        skipped=("can't log in with swordfish",),
    )
    verdict = verdict_of(found, {"a.password": "xy", "b.secret": "swordfish"}, 0)
    assert [one["problem"] for one in verdict["findings"]] == [WITHHELD, WITHHELD, "it is down"]
    assert (verdict["status"], verdict["not_checked"]) == ("critical", [WITHHELD])
    assert "swordfish" not in json.dumps(verdict)
