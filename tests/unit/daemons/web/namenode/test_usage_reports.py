"""A report is computed at most once for each checkpoint, and a failure keeps the previous one."""

from __future__ import annotations

import asyncio

import pytest
from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.parser import text_string_to_metric_families

from hdfsd.base.ids import TxId
from hdfsd.daemons.web.namenode.usage_page import LABEL_CHARS_MAX, UsageMetrics
from hdfsd.daemons.web.namenode.usage_reports import UsageReport, UsageReports
from hdfsd.namenode.storage.name_directories import StoredImage

GOOD = [b'{"total": 1}\n', b"[]\n"]


@pytest.mark.parametrize(
    ("outcome", "said"),
    [
        ([], "its process was killed or has crashed"),
        ([GOOD[0], b"[{"], "its process was killed or has crashed"),
        ([b'{"error": "damaged"}\n'], "damaged"),
        (OSError("no memory"), "no memory"),
    ],
)
def test_once_for_each_checkpoint(outcome: list[bytes] | OSError, said: str) -> None:
    images, computed = [StoredImage(TxId(1), "good")], []

    async def compute(path: str) -> list[bytes]:
        computed.append(path)
        await asyncio.sleep(0)
        if path == "bad" and isinstance(outcome, OSError):
            raise outcome
        return outcome if path == "bad" else GOOD

    async def ask_often() -> None:
        for _ in range(10):
            reports.refresh()
            await asyncio.sleep(0)

    reports = UsageReports(lambda: images, compute)
    asyncio.run(ask_often())
    images.insert(0, StoredImage(TxId(2), "bad"))
    asyncio.run(ask_often())
    assert computed == ["good", "bad"]
    assert reports.report == UsageReport(1, {"total": 1}, b"[]\n")
    assert reports.failure == f"The usage of checkpoint 2 is unknown: {said}"
    images.insert(0, StoredImage(TxId(3), "good"))
    asyncio.run(ask_often())
    assert (reports.report.txid, reports.failure) == (3, "")


def test_labels_are_bounded_and_stay_text() -> None:
    sizes = {"files": 1, "bytes": 2, "disk_bytes": 3, "small_files": 0}
    long = "/" + "x" * LABEL_CHARS_MAX
    figures = {
        "image": {"saved_ms": 1000},
        "total": {"path": "/", **sizes},
        "directories": [{"path": path, **sizes} for path in (f"{long}/a", f"{long}/b", "/third")],
        "owners": [{"owner": 'a"} 1\nevil{x="\r', **sizes}],
    }
    reports = UsageReports(list, None)
    reports.report = UsageReport(1, figures, b"[]")
    (registry := CollectorRegistry()).register(UsageMetrics(reports, 2))
    families = text_string_to_metric_families(generate_latest(registry).decode())
    labels = {one.name: [sample.labels for sample in one.samples] for one in families}
    paths = sorted(one["path"] for one in labels["hdfsd_namenode_usage_directory_bytes"])
    assert paths == ["/", long[:LABEL_CHARS_MAX]]
    assert labels["hdfsd_namenode_usage_owner_files"] == [{"owner": 'a"} 1\\nevil{x="\\r'}]
