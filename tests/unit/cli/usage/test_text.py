"""The text of a report."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.cli.usage.text import report_text
from hdfsd.namenode.image.usage.growth import EarlierUsage
from hdfsd.namenode.image.usage.report import report
from tests.support.usage_images import NOW_MS, Planted

IMAGE = {
    "source": "nn",
    "txid": 9,
    "saved_ms": NOW_MS - 600_000,
    "newest_change_ms": 0,
    "later_transactions": 0,
    "access_times": "on",
}


def text_of(planted: Planted, earlier: EarlierUsage | None = None, **image: Any) -> str:
    usage = planted.usage()
    found = {"image": IMAGE | image, **report(usage, usage.tree.root, 10)}
    if earlier is not None:
        found["growth"] = {"image": IMAGE, **earlier.growth(usage, 10)}
    return report_text(found, NOW_MS)


def test_names_stay_text() -> None:
    planted = Planted()
    planted.write("/a\x1b[2J\nb\u202e/f", 2048, owner="[red]\r")
    text = text_of(planted)
    assert "100 %      6 KB   2 KB      1  /a\\x1b[2J\\nb\\u202e\n" in text
    assert "  [red]\\r\n" in text
    assert text.replace("\n", "").isprintable()


@pytest.mark.parametrize(
    ("image", "said"),
    [
        ({}, "transaction 9 from nn, saved 10 min ago"),
        ({"saved_ms": NOW_MS - 3 * 86_400_000}, "saved 3 days ago"),
        ({"saved_ms": None}, "saved at an unknown time"),
        ({"later_transactions": 1200}, "It lacks the last 1,200 transactions."),
        ({"access_times": "off"}, "Access times are off"),
        ({"access_times": "not_seen"}, "Access times may be disabled"),
    ],
)
def test_it_says_what_the_image_lacks(image: dict[str, Any], said: str) -> None:
    assert said in text_of(Planted(), **image)
    assert not image or said not in text_of(Planted())


def test_changes_have_signs() -> None:
    planted = Planted()
    planted.write("/d/first", 1)
    planted.write("/d/second", 1)
    earlier = EarlierUsage(planted.usage(), "/")
    planted.delete("/d")
    planted.write("/d/large", 1026)
    assert "The change is -1 files, +1 KB, and +3 KB on the disks." in text_of(planted, earlier)


def test_the_share_of_small_files_leaves_out_snapshots() -> None:
    planted = Planted()
    for name in "abcd":
        planted.write(f"/logs/{name}", 1)
    planted.snapshot("/logs", "s")
    for name in "abc":
        planted.delete(f"/logs/{name}")
    assert "100 %  /logs\n" in text_of(planted)
