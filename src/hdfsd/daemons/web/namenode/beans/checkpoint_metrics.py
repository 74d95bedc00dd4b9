"""Driver. Images in a NameNode's /jmx and /metrics: saved, uploaded, received, damaged.

Attributes that Hadoop also has keep its names (FSNamesystem); the others are in a separate bean.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from itertools import islice
from typing import Any

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.ports.disk import Disk
from hdfsd.daemons.web.namenode.image_transfer import ImageTransfer, ReceivedImage
from hdfsd.namenode.standby.checkpointer import Checkpointer, LastSave
from hdfsd.namenode.standby.checkpoints import Receiver
from hdfsd.namenode.storage.name_directories import NameStorage

BEAN = "hdfsd:service=NameNode,name=Checkpoints"
LAST_TIME, SINCE_LAST = "LastCheckpointTime", "TransactionsSinceLastCheckpoint"


class CheckpointPages(Collector):
    """The bean and metrics of checkpoints, which are read anew for each request."""

    def __init__(
        self,
        *,
        applied_txid: Callable[[], int],
        storage: NameStorage,
        checkpointer: Callable[[], Checkpointer | None],
        transfer: ImageTransfer | None,
        disk: Disk,
    ) -> None:
        """Creates the collector. `applied_txid` returns the newest transaction that a checkpoint
        would contain. `transfer` is None if no images are uploaded to this daemon."""
        self._applied_txid = applied_txid
        self._storage = storage
        self._checkpointer = checkpointer
        self._transfer = transfer
        self._disk = disk

    def of_hadoop(self) -> dict[str, int]:
        """Returns the attributes of the bean FSNamesystem that describe the newest image and the
        transactions after it."""
        images = self._storage.images()
        if not images:
            return {LAST_TIME: 0, SINCE_LAST: self._applied_txid()}
        return {
            LAST_TIME: self._disk.mtime_ms(images[0].path),
            SINCE_LAST: max(0, self._applied_txid() - images[0].txid),
        }

    def bean(self) -> dict[str, Any]:
        made, transfer = self._checkpointer(), self._transfer
        refused, broken = self._failed_uploads()
        return {
            "name": BEAN,
            "LastCheckpointTxId": self._storage.newest_image_txid() or 0,
            **self.of_hadoop(),
            "LastSave": _save_row(made.last_save) if made is not None else None,
            "SavesFailed": made.saves_failed if made is not None else 0,
            "LastFailure": self._unsaved_cause() or (made.failure if made is not None else ""),
            "Receivers": [_receiver_row(row) for row in self._receivers()],
            "LastReceived": _received_row(transfer.last_received if transfer else None),
            "LastDropped": self._dropped_row(),
            "UploadsRefused": {str(status): count for status, count in refused.items()},
            "UploadsBroken": broken,
            **storage_attributes(self._storage),
        }

    def _unsaved_cause(self) -> str:
        """Returns the cause of the last failed save, or "" once an image covers its edits."""
        unsaved, newest = self._storage.last_unsaved, self._storage.newest_image_txid() or 0
        return unsaved.cause if unsaved is not None and unsaved.txid > newest else ""

    def _dropped_row(self) -> dict[str, Any] | None:
        """Describes the last image that could not be loaded, until a newer one has been loaded."""
        dropped, loaded = self._storage.last_dropped, self._storage.last_loaded
        if dropped is None or (loaded is not None and loaded >= dropped.txid):
            return None
        return {"TxId": dropped.txid, "Cause": dropped.cause}

    def _failed_uploads(self) -> tuple[Mapping[int, int], int]:
        """Returns the numbers of refused uploads by status, and the number of interrupted
        uploads."""
        return (self._transfer.refused, self._transfer.broken) if self._transfer else ({}, 0)

    def _receivers(self) -> tuple[Receiver, ...]:
        made = self._checkpointer()
        return tuple(made.receivers) if made is not None else ()

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics for Prometheus."""
        made, hadoops = self._checkpointer(), self.of_hadoop()
        name = "hdfsd_namenode_checkpoint"
        yield GaugeMetricFamily(
            f"{name}_txid", "Newest image", value=self._storage.newest_image_txid() or 0
        )
        yield GaugeMetricFamily(
            f"{name}_time_seconds",
            "When the newest image was written",
            value=hadoops[LAST_TIME] / 1000,
        )
        yield GaugeMetricFamily(
            f"{name}_transactions_since",
            "Transactions after the newest image",
            value=hadoops[SINCE_LAST],
        )
        yield GaugeMetricFamily(
            f"{name}_dropped",
            "1 if the newest image was deleted because it could not be loaded",
            value=int(self._dropped_row() is not None),
        )
        if made is not None:
            if made.last_save is not None:
                took_s = made.last_save.took_ms / 1000
                yield GaugeMetricFamily(
                    f"{name}_save_seconds", "Duration of the last save", value=took_s
                )
            yield CounterMetricFamily(
                f"{name}_saves_failed", "Saves that failed", value=made.saves_failed
            )
        yield from storage_metrics(self._storage)
        yield from self._of_receivers(name)
        by_status, broken = self._failed_uploads()
        refused = CounterMetricFamily(
            f"{name}_uploads_refused", "Refused uploads, by status", labels=["status"]
        )
        for status, count in by_status.items():
            refused.add_metric([str(status)], count)
        yield refused
        yield CounterMetricFamily(f"{name}_uploads_broken", "Interrupted uploads", value=broken)

    def _of_receivers(self, name: str) -> Iterator[Metric]:
        taken = GaugeMetricFamily(
            f"{name}_taken_txid",
            "Newest image that a peer accepted from this NameNode",
            labels=["namenode"],
        )
        failures = GaugeMetricFamily(
            f"{name}_upload_failures", "Consecutive failed uploads to a peer", labels=["namenode"]
        )
        for row in self._receivers():
            taken.add_metric([str(row.peer)], row.taken_txid or 0)
            failures.add_metric([str(row.peer)], row.failures)
        yield taken
        yield failures


def _save_row(save: LastSave | None) -> dict[str, Any] | None:
    if save is None:
        return None
    return {
        "TxId": save.txid,
        "Reason": save.reason,
        "Began": save.began_wall_ms,
        "DurationMs": save.took_ms,
        "Bytes": save.size,
    }


def _receiver_row(row: Receiver) -> dict[str, Any]:
    return {
        "NameNode": str(row.peer),
        "Outcome": row.outcome.value if row.outcome is not None else "",
        "Detail": row.detail,
        "TakenTxId": row.taken_txid or 0,
        "OfferedTxId": row.wanted_txid or 0,
        "SendingTxId": row.sending_txid or 0,
        "Primary": row.is_primary,
        "Failures": row.failures,
        "BytesResumed": row.bytes_resumed,
    }


def _received_row(received: ReceivedImage | None) -> dict[str, Any] | None:
    if received is None:
        return None
    return {
        "TxId": received.txid,
        "From": received.peer,
        "Time": received.wall_ms,
        "DurationMs": received.took_ms,
        "Bytes": received.size,
        "BytesResumed": received.bytes_resumed,
    }


# --- damaged files and hanging name directories ---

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
