"""Driver. Damaged files and hanging name directories in a NameNode's /jmx and /metrics."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Any

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric

from hdfsd.namenode.storage.name_directories import NameStorage

FILES_SHOWN_MAX = 20


def storage_attributes(storage: NameStorage) -> dict[str, Any]:
    shown = islice(storage.damage.remaining.items(), FILES_SHOWN_MAX)
    return {
        "DamagedFiles": [{"Path": path, "Cause": cause} for path, cause in shown],
        "HangingDirectories": list(storage.hanging_dirs),
        "FailedDirectories": [{"Path": d, "Cause": why} for d, why in storage.failed_dirs.items()],
        "JournalPurgedBeforeTxId": storage.journal_purged_txid,
    }


def storage_metrics(storage: NameStorage) -> Iterator[Metric]:
    name, damage = "hdfsd_namenode", storage.damage
    for suffix, text, value in (
        ("damaged_files", "Stored files that are still damaged", len(damage.remaining)),
        ("hanging_directories", "Name directories in use that hang", len(storage.hanging_dirs)),
    ):
        yield GaugeMetricFamily(f"{name}_{suffix}", text, value=value)
    for suffix, text, value in (
        ("damaged_files_found", "Stored files that were found damaged", damage.found),
        ("damaged_files_repaired", "Damaged files that were replaced", damage.repaired),
        ("storage_scans", "Completed scans of the stored files", damage.scans),
    ):
        yield CounterMetricFamily(f"{name}_{suffix}", text, value=value)
