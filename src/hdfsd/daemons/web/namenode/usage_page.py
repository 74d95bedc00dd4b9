"""Driver. /usage of a NameNode, from which the tab "Usage" is drawn, and the metrics about usage.

Names and sizes reveal the files of other users. So the page is only for administrators, also
without Kerberos, and the metrics exist only if a site asks for them.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.control_characters import one_line
from hdfsd.base.errors import RemoteFault
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.namenode.failover_page import JSON
from hdfsd.daemons.web.namenode.usage_reports import UsageReports
from hdfsd.daemons.web.server.page_access import ADMINISTRATORS, PageAccess
from hdfsd.daemons.web.server.text_responses import text_with_reason
from hdfsd.namenode.calls.direct_reads import DirectReads
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.protocol.rpc.connection import Caller

USAGE_PATH = "/usage"
LABEL_CHARS_MAX = 1000
_FIGURES = {
    "files": "Files",
    "bytes": "Bytes of the files",
    "disk_bytes": "Bytes of all replicas and parity units",
    "small_files": "Files below 1 MiB",
}


class UsagePage:
    def __init__(
        self,
        reports: UsageReports,
        context: HandlerContext,
        reads: DirectReads,
        conf: Configuration,
    ) -> None:
        self._reports = reports
        self._context = context
        self._reads = reads
        self._access = PageAccess(conf, self._groups_of)

    async def handle(self, request: HttpRequest) -> HttpResponse:
        """Returns the latest report without waiting. Omits the report if its transaction equals the
        parameter `known`."""
        try:
            # With Kerberos, web.server.guard has already refused all other users.
            if request.proof is None and not await self._is_administrator(request):
                return text_with_reason(
                    403,
                    f"Only superusers and {ADMINISTRATORS} may see the usage, and"
                    f" {self._access.user_of(request)} is neither.",
                )
        except RemoteFault as error:
            return text_with_reason(503, error.message)
        self._reports.refresh()
        report = self._reports.report
        answer: dict[str, object] = {
            "is_working": self._reports.is_working,
            "failure": self._reports.failure,
            "applied_txid": self._context.state.applied_txid,
        }
        if report is None or request.query.get("known") == str(report.txid):
            return HttpResponse(200, JSON, json.dumps(answer).encode())
        head = json.dumps({**answer, "report": report.figures}).encode()
        return HttpResponse(200, JSON, b'%s, "tree": %s}' % (head[:-1], report.tree))

    async def _is_administrator(self, request: HttpRequest) -> bool:
        caller = Caller(self._access.user_of(request), None, request.peer)
        await self._reads.admit(caller)
        return self._context.who(caller).is_superuser or await self._access.lists(caller)

    async def _groups_of(self, user: str) -> Collection[str]:
        return self._context.who(Caller(user, None, "")).groups


class UsageMetrics(Collector):
    """The largest owners and directories. A scrape never waits for a report."""

    def __init__(self, reports: UsageReports, limit: int) -> None:
        self._reports = reports
        self._limit = limit

    def describe(self) -> list[Metric]:
        return []  # Without this method, the registry would call `collect` during the start.

    def collect(self) -> Iterator[Metric]:
        self._reports.refresh()
        has_failed = bool(self._reports.failure)
        yield GaugeMetricFamily(
            "hdfsd_namenode_usage_failed", "1 if the last report failed", has_failed
        )
        if (report := self._reports.report) is None:
            return
        figures = report.figures
        yield GaugeMetricFamily(
            "hdfsd_namenode_usage_checkpoint_timestamp_seconds",
            "When the checkpoint was saved that the other metrics about usage describe",
            figures["image"]["saved_ms"] / 1000,
        )
        for kind, label, rows in (
            ("owner", "owner", figures["owners"][: self._limit]),
            ("directory", "path", [figures["total"], *figures["directories"][: self._limit]]),
        ):
            # Two long names can get the same label, and a series must not occur twice.
            by_label = {one_line(row[label])[:LABEL_CHARS_MAX]: row for row in reversed(rows)}
            for key, meaning in _FIGURES.items():
                name = f"hdfsd_namenode_usage_{kind}_{key}"
                family = GaugeMetricFamily(name, f"{meaning}, by {kind}", labels=[label])
                for text, row in by_label.items():
                    family.add_metric([text], row[key])
                yield family
