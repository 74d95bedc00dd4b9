"""Driver. /jmx and /metrics of a JournalNode: the lag and the promised epoch of each journal.

Beans and attributes are Hadoop's JournalNodeInfo and JournalMetrics. What Hadoop lacks (the lag in
time, divergent segments, learning) is in a separate bean, and in /metrics for Prometheus.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from itertools import islice
from typing import Any

from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
    Metric,
)
from prometheus_client.registry import Collector

from hdfsd.base.ports.clock import Clock
from hdfsd.daemons.web.daemons.edits_transfer import GET_JOURNAL, EditsTransfer
from hdfsd.daemons.web.metrics.beans import VERSIONS, Attributes, Bean
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from hdfsd.daemons.web.server.page_files import page_routes
from hdfsd.daemons.web.server.router import Route, Router
from hdfsd.journal.node.journal import HostedJournal
from hdfsd.journal.node.metrics import BOUNDS_MICROS
from hdfsd.journal.node.node import JournalNode

UNKNOWN = -1
"""Hadoop's value for missing data of an unformatted journal."""

GAUGES: Mapping[str, tuple[str, str]] = {
    "LastWrittenTxId": ("last_written_txid", "The last transaction that is durable here"),
    "CommittedTxId": ("committed_txid", "The last transaction known to be on a majority"),
    "CurrentLagTxns": ("lag_txns", "Committed transactions that are not durable here"),
    "CurrentLagMillis": ("lag_milliseconds", "How long committed transactions have been missing"),
    "LastPromisedEpoch": ("last_promised_epoch", "Requests with an older epoch are refused"),
    "LastWriterEpoch": ("last_writer_epoch", "The epoch that wrote the newest segment"),
    "Formatted": ("formatted", "1 when the journal is formatted"),
    "Failed": ("failed", "1 when the journal can't be opened; the bean's Failure says why"),
    "Learning": ("learning", "1 while a journal formatted from its peers does not vote yet"),
    "FreeBytes": ("free_bytes", "Space for more edits; -1 when the directory can't be written"),
    "DivergentSegments": (
        "divergent_segments",
        "Finalized segments that differ from the peers' copies",
    ),
    "Diverged": ("diverged", "1 when the journal has another history than the others"),
    "DamagedSegments": ("damaged_segments", "Damaged segments that are not replaced yet"),
    "SyncRounds": ("sync_rounds", "Rounds of the syncer that asked its peers"),
}
COUNTERS: Mapping[str, tuple[str, str]] = {
    "BatchesWritten": ("batches_written", "Batches written"),
    "BatchesWrittenWhileLagging": (
        "batches_written_while_lagging",
        "Batches written that were already committed",
    ),
    "TxnsWritten": ("transactions_written", "Transactions written"),
    "BytesWritten": ("bytes_written", "Bytes of edits written"),
    "TxnsServedViaRpc": ("transactions_served", "Transactions given to tailers from memory"),
    "RpcRequestCacheMissAmountNumMisses": (
        "cache_misses",
        "Requests of tailers that the cache could not serve",
    ),
    "NumEditLogsSynced": ("segments_synced", "Segments fetched from peers"),
    "SegmentsVerified": ("segments_verified", "Segments verified in the background"),
    "SegmentsRepaired": ("segments_repaired", "Damaged segments replaced from a peer"),
}


class JournalNodePages:
    """The pages of a JournalNode, which `handle` serves."""

    def __init__(
        self, node: JournalNode, clock: Clock, common: CommonBeans | None = None, bandwidth: int = 0
    ) -> None:
        self._node = node
        self._clock = clock
        self.handle = Router(
            {
                **page_routes("journalnode.html"),
                GET_JOURNAL: Route(EditsTransfer(node, clock, bandwidth).handle),
                **monitoring_routes(
                    self.beans, collectors=[_Collected(node, clock)], common=common
                ),
            }
        ).handle

    def beans(self) -> list[Bean | Attributes]:
        journals = self._node.journals()
        beans: list[Bean | Attributes] = [self._info(journals)]
        for journal_id, journal in journals.items():
            name = f"Journal-{journal_id}"
            beans.append(self._metrics(journal_id, journal))
            beans.append(
                {
                    "name": f"hdfsd:service=JournalNode,name={name}",
                    **_ours(journal),
                    **segment_attributes(journal),
                    "Failure": journal.failure,
                    **_membership(journal),
                    "Divergent": list(journal.sync_status.divergent),
                }
            )
        return beans

    def _metrics(self, journal_id: str, journal: HostedJournal) -> Bean:
        """Returns the bean that corresponds to Hadoop's JournalMetrics."""
        name = f"Journal-{journal_id}"
        return Bean(
            f"Hadoop:service=JournalNode,name={name}",
            lambda: {
                "modelerType": name,
                "tag.Context": "dfs",
                "tag.JournalId": journal_id,
                **_hadoops(journal, self._clock.now_ms()),
            },
            "JournalNode",
            frozenset({*COUNTERS, "BytesServedViaRpc", "RpcEmptyResponses"}),
        )

    def _info(self, journals: Mapping[str, HostedJournal]) -> dict[str, Any]:
        known = [
            storage
            for journal in journals.values()
            if journal.is_open and (storage := journal.acceptor.state.storage) is not None
        ]
        status = {name: {"Formatted": _formatted_text(journals[name])} for name in journals}
        return {
            "name": "Hadoop:service=JournalNode,name=JournalNodeInfo",
            "modelerType": "org.apache.hadoop.hdfs.qjournal.server.JournalNode",
            **VERSIONS,
            "JournalsStatus": json.dumps(status, separators=(",", ":")),
            "HostAndPort": str(self._node.rpc_address),
            "ClusterIds": [storage.cluster_id for storage in known],
            "JNStartedTimeInMillis": self._node.started_wall_ms,
            "StorageInfos": [
                f"{{ClusterId={s.cluster_id}, CreationTime={s.ctime_ms},"
                f" NamespaceId={s.namespace_id}, LayoutVersion={s.layout_version}}}"
                for s in known
            ],
        }


def _membership(journal: HostedJournal) -> dict[str, Any]:
    record = journal.acceptor.state.membership if journal.is_open else None
    if record is None:
        return {}
    return {
        "Membership": record.as_json(),
        "SiteFileOutdated": journal.store.configured != set(record.members),
    }


def _formatted_text(journal: HostedJournal) -> str:
    if not journal.is_open:
        return "unknown"
    return str(journal.acceptor.state.storage is not None).lower()


def _hadoops(journal: HostedJournal, now_ms: int) -> dict[str, int | float]:
    """Returns the attributes of Hadoop's bean for a journal."""
    attributes = journal.metrics.attributes(now_ms)
    attributes["NumEditLogsSynced"] = journal.sync_status.segments_synced
    formatted = journal.is_open and journal.acceptor.state.storage is not None
    state = journal.acceptor.state if formatted else None
    return attributes | {
        "LastWrittenTxId": journal.acceptor.durable_txid if formatted else 0,
        "LastPromisedEpoch": UNKNOWN if state is None else state.promised,
        "LastWriterEpoch": UNKNOWN if state is None else state.writer_epoch,
        "CurrentLagTxns": _lag_txns(journal) if formatted else UNKNOWN,
    }


def _lag_txns(journal: HostedJournal) -> int:
    """Returns the lag. A journal that has just started can't know that it has none."""
    return journal.lag_txns or (UNKNOWN if journal.sync_status.is_first_round else 0)


def _ours(journal: HostedJournal) -> dict[str, int]:
    """Returns the attributes that Hadoop's bean lacks."""
    status = journal.sync_status
    state = journal.acceptor.state if journal.is_open else None
    return {
        "Formatted": int(state is not None and state.storage is not None),
        "Failed": int(bool(journal.failure)),
        "Learning": int(state is not None and state.learn_until is not None),
        "CommittedTxId": UNKNOWN if state is None else max(state.committed, status.peers_committed),
        "CurrentLagMillis": journal.lag_ms,
        "FreeBytes": UNKNOWN if (free := journal.store.free_bytes) is None else free,
        "DivergentSegments": len(status.divergent),
        "SyncRounds": status.rounds,
        "DamagedSegments": 0 if state is None else len(state.damaged),
        "SegmentsVerified": status.segments_verified,
        "SegmentsRepaired": status.segments_repaired,
        "Diverged": int(state is not None and state.lineage.has_diverged),
    }


class _Collected(Collector):
    """A collector that reads the journals' current values for each scrape."""

    def __init__(self, node: JournalNode, clock: Clock) -> None:
        self._node = node
        self._clock = clock

    def collect(self) -> Iterator[Metric]:
        journals, now_ms = self._node.journals(), self._clock.now_ms()
        rows = {name: _hadoops(j, now_ms) | _ours(j) for name, j in journals.items()}
        for kind, table in ((GaugeMetricFamily, GAUGES), (CounterMetricFamily, COUNTERS)):
            for key, (name, text) in table.items():
                family = kind(f"hdfsd_journal_{name}", text, labels=["journal"])
                for journal_id, row in rows.items():
                    family.add_metric([journal_id], row[key])
                yield family
        yield self._syncs(journals)

    def _syncs(self, journals: Mapping[str, HostedJournal]) -> Metric:
        family = HistogramMetricFamily(
            "hdfsd_journal_sync_seconds", "How long an fsync of edits takes", labels=["journal"]
        )
        for journal_id, journal in journals.items():
            buckets, total = [], 0
            for bound, count in zip(BOUNDS_MICROS, journal.metrics.sync_counts, strict=False):
                total += count
                buckets.append((str(bound / 1e6), float(total)))
            buckets.append(("+Inf", float(journal.metrics.syncs)))
            family.add_metric([journal_id], buckets, journal.metrics.syncs_micros / 1e6)
        return family


# --- what a journal has stored ---

SEGMENTS_MAX = 20
"""The number of newest segments that are shown; a journal may have thousands."""


def segment_attributes(journal: HostedJournal) -> dict[str, Any]:
    """Returns the attributes that list a journal's segments. `LastTxId` is null in a segment
    without a transaction."""
    segments = journal.acceptor.state.segments if journal.is_open else {}
    newest = islice(reversed(segments), SEGMENTS_MAX)
    damaged = journal.acceptor.state.damaged if journal.is_open else []
    return {
        "Directory": journal.store.root,
        "SegmentCount": len(segments),
        "Segments": [
            {
                "FirstTxId": first,
                "LastTxId": segments[first].last_txid,
                "InProgress": not segments[first].finalized,
            }
            for first in newest
        ],
        "Damaged": [
            {"FirstTxId": one.first_txid, "InProgress": not one.finalized, "Cause": one.damage}
            for one in damaged[-SEGMENTS_MAX:]
        ],
    }
