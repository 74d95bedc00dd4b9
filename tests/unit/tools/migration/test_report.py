"""The text and the JSON of a report."""

from __future__ import annotations

import json

from hdfsd.tools.migration.image_survey import Survey
from hdfsd.tools.migration.report import REPAIRS_MAX, Rehearsal, Report
from hdfsd.tools.migration.steps import own_nameservices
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


def test_measurements_replace_the_estimate() -> None:
    report = Report(image=IMAGE)
    assert report.can_take_over is None
    report.add_rehearsal(Rehearsal(memory_bytes=3 << 30, peak_bytes=4 << 30), is_newest_image=True)
    text = "\n".join(report.as_text())
    assert text.startswith("hdfsd can take over")
    assert "about 3.2 GiB more than an empty one, and up to 7.2 GiB" in text


def test_repairs_are_a_difference_and_their_list_is_bounded() -> None:
    report, rehearsal = Report(image=IMAGE), Rehearsal()
    for _ in range(REPAIRS_MAX + 7):
        rehearsal.add_repair("/a\x1b[2J")
    report.add_rehearsal(rehearsal, is_newest_image=True)
    lines = list(report.as_text())
    assert len(report.different) == 1
    assert lines.count("  - /a\\x1b[2J") == REPAIRS_MAX
    assert "  - and 7 more" in lines
