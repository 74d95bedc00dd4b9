"""Driver. The HTTP address of a SecondaryNameNode: its page, /jmx, /metrics, and its files.

The bean SecondaryNameNodeInfo has Hadoop's attributes; the other attributes are in a separate bean.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import StorageInfo
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.metrics.beans import VERSIONS
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from hdfsd.daemons.web.namenode.image_transfer import IMAGE_TRANSFER
from hdfsd.daemons.web.namenode.stored_files import Refused, StoredFiles
from hdfsd.daemons.web.server.page_files import page_routes
from hdfsd.daemons.web.server.router import Route, Router
from hdfsd.daemons.web.server.text_responses import text_with_reason
from hdfsd.namenode.secondary.server import SecondaryNameNode

NEVER = -1
"""Hadoop's LastCheckpointDeltaMs before the first checkpoint."""


class SecondaryPages:
    """The pages of a SecondaryNameNode, which `handle` serves."""

    def __init__(
        self,
        secondary: SecondaryNameNode,
        disk: Disk,
        clock: Clock,
        common: CommonBeans | None = None,
    ) -> None:
        self._secondary = secondary
        self._is_secure = common is not None and common.is_secure
        self._clock = clock
        self._files = StoredFiles(
            secondary.storage, self._storage_info, disk, clock, secondary.settings.checkpoint
        )
        self.handle = Router(
            {
                **page_routes("status.html"),
                IMAGE_TRANSFER: Route(self._send_file),
                **monitoring_routes(self.beans, collectors=[_Collected(secondary)], common=common),
            }
        ).handle

    def _storage_info(self) -> StorageInfo:
        namespace = self._secondary.storage.namespace
        if namespace is None:
            raise Refused(403, "This SecondaryNameNode has no checkpoint yet")
        return namespace.storage

    async def _send_file(self, request: HttpRequest) -> HttpResponse:
        try:
            return self._files.get(request.query)
        except Refused as refusal:
            return text_with_reason(refusal.status, str(refusal))
        except (HdfsdError, OSError, ValueError) as error:
            return text_with_reason(410, f"GetImage failed. {error}")

    # --- metrics ---

    def beans(self) -> list[dict[str, Any]]:
        return [self._info(), self._checkpoints()]

    def _info(self) -> dict[str, Any]:
        secondary = self._secondary
        settings, last = secondary.settings, secondary.last
        since_ms = self._clock.now_ms() - secondary.last_ended_ms
        return {
            "name": "Hadoop:service=SecondaryNameNode,name=SecondaryNameNodeInfo",
            "HostAndPort": str(settings.namenode.for_servers),
            "SecurityEnabled": self._is_secure,
            "StartTime": secondary.started_wall_ms,
            "LastCheckpointTime": 0 if last is None else last.began_wall_ms,
            "LastCheckpointDeltaMs": NEVER if last is None else since_ms,
            "CheckpointDirectories": _uris(settings.image_dirs),
            "CheckpointEditlogDirectories": _uris(settings.edits_dirs),
            **VERSIONS,
        }

    def _checkpoints(self) -> dict[str, Any]:
        secondary = self._secondary
        last, progress = secondary.last, secondary.progress
        return {
            "name": "hdfsd:service=SecondaryNameNode,name=Checkpoints",
            "LastCheckpoint": last
            and {
                "TxId": last.txid,
                "Reason": last.reason,
                "Began": last.began_wall_ms,
                "DurationMs": last.took_ms,
                "Bytes": last.size,
                "Outcome": last.upload.outcome.value,
                "Detail": last.upload.detail,
            },
            "CheckpointPeriodMs": secondary.settings.checkpoint.period_ms,
            "CheckpointTransactions": secondary.settings.checkpoint.txns,
            "Running": progress
            and {"Step": progress.step.value, "Done": progress.done, "Total": progress.total},
            "UncheckpointedTransactions": secondary.uncheckpointed_txns,
            "NameNodeIsSilent": secondary.is_namenode_silent,
            "Checkpoints": secondary.made,
            "CheckpointsFailed": secondary.failed,
            "MergeFailures": secondary.merge_failures,
            "LastFailure": secondary.failure,
            "FailedDirectories": secondary.storage.failed_dirs,
        }


class _Collected(Collector):
    """A collector that reads the current values for each scrape."""

    def __init__(self, secondary: SecondaryNameNode) -> None:
        self._secondary = secondary

    def collect(self) -> Iterator[Metric]:
        secondary, last, name = self._secondary, self._secondary.last, "hdfsd_secondary"
        yield CounterMetricFamily(
            f"{name}_checkpoints", "Checkpoints that succeeded", value=secondary.made
        )
        yield CounterMetricFamily(
            f"{name}_checkpoints_failed", "Checkpoints that failed", value=secondary.failed
        )
        yield GaugeMetricFamily(
            f"{name}_checkpoint_running",
            "1 while a checkpoint is made",
            value=int(secondary.progress is not None),
        )
        if secondary.uncheckpointed_txns is not None:
            yield GaugeMetricFamily(
                f"{name}_transactions_since",
                "Transactions after the NameNode's newest image",
                value=secondary.uncheckpointed_txns,
            )
        if last is None:
            return
        for key, meaning, value in (
            ("txid", "Last checkpoint", last.txid),
            ("time_seconds", "When the last checkpoint began", last.began_wall_ms / 1000),
            ("seconds", "Duration of the last checkpoint", last.took_ms / 1000),
            ("bytes", "Size of the last image", last.size),
        ):
            yield GaugeMetricFamily(f"{name}_checkpoint_{key}", meaning, value=value)


def _uris(directories: Sequence[str]) -> list[str]:
    return [f"file://{directory}" for directory in directories]
