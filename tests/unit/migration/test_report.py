"""The text and the JSON of a report."""

from __future__ import annotations

import json

from hdfsd.migration.image_survey import Survey
from hdfsd.migration.report import Report
from hdfsd.migration.steps import own_nameservices
from tests.support.fakes.described_cluster import settings

IMAGE = Survey(-67, inodes=10**7, blocks=10**7, replicas=3 * 10**7)


def test_the_text_has_every_command_of_the_json() -> None:
    report = Report(services=own_nameservices(settings()), image=IMAGE)
    text, data = "\n".join(report.as_text()), json.loads(json.dumps(report.as_json()))
    assert "about 1.9 GiB more than an empty one, and up to 3.8 GiB" in text
    assert data["stepsIn"]
    for step in data["stepsIn"] + data["stepsOut"]:
        checks = (check["command"] for check in step["checks"])
        assert all(line in text for line in (*step["commands"], *checks, step["whileFailing"]))


def test_a_refusal_withholds_the_steps() -> None:
    report = Report(["a reason"], services=own_nameservices(settings()), image=IMAGE)
    assert report.steps() == ([], [])
    assert "  - a reason" in report.as_text()
