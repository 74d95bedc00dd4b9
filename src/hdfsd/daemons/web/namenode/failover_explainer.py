"""Driver. Asks all NameNodes and failover controllers what they know about failovers.

All processes are asked at once with a short timeout, so that an explanation is possible even if
half of the cluster is down. Hadoop's controllers do not support the call; only the replies of
their NameNodes are used.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Sequence

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import AccessControl, HdfsdError, RemoteFault
from hdfsd.base.ports.http import HttpClient
from hdfsd.daemons.web.metrics.jmx_client import (
    FAILOVER_BEAN,
    STATUS_BEAN,
    read_bean,
    read_last_txid,
)
from hdfsd.failover.calls import Clients
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.reports.explanation import NodeReport
from hdfsd.failover.reports.forecast import fatal_obstacle
from hdfsd.failover.takeover.questions import NameNodeQuestions
from hdfsd.protocol.wire.extension_ids import EXPLAIN

TIMEOUT_MS = 3000


class Explainer:
    def __init__(self, clients: Clients, http: HttpClient) -> None:
        self._clients = clients
        self._http = http

    async def collect(self, nodes: Sequence[NameNodeAddresses]) -> list[NodeReport]:
        """Asks all NameNodes and controllers at once."""
        return list(await asyncio.gather(*map(self._collect_from, nodes)))

    async def states(self, nodes: Sequence[NameNodeAddresses]) -> list[NodeReport]:
        """Asks all NameNodes only for their state and health, which costs them almost nothing."""
        reports = [NodeReport(addresses) for addresses in nodes]
        await asyncio.gather(*map(self._read_state, reports))
        return reports

    async def _collect_from(self, addresses: NameNodeAddresses) -> NodeReport:
        report = NodeReport(addresses)
        await asyncio.gather(
            self._read_namenode(report), self._read_controller(report), self._read_jmx(report)
        )
        return report

    async def _read_namenode(self, report: NodeReport) -> None:
        await self._read_state(report)
        if report.state is ServiceState.STANDBY and not report.trouble:
            obstacle = await NameNodeQuestions(self._clients, report.addresses).own_obstacle()
            report.takeover_failure = obstacle if fatal_obstacle(obstacle) else ""

    async def _read_state(self, report: NodeReport) -> None:
        service = self._clients.ha_service(report.addresses.for_servers)
        try:
            report.state = (await service.status(deadline_ms=TIMEOUT_MS)).state
            await service.monitor_health(deadline_ms=TIMEOUT_MS)
        except HdfsdError as error:
            report.trouble = _first_line(error)
        finally:
            await service.close()

    async def _read_controller(self, report: NodeReport) -> None:
        extensions = self._clients.extensions(report.addresses.zkfc)
        try:
            answer = await extensions.call(EXPLAIN, deadline_ms=TIMEOUT_MS)
            report.controller_lives = True
            report.controller = json.loads(answer)
        except RemoteFault as error:
            report.controller_lives = True
            verb = "denies" if isinstance(error, AccessControl) else "does not support"
            report.controller_trouble = (
                f"{report.addresses.zkfc} {verb} this request: {_first_line(error)}"
            )
        except HdfsdError as error:
            report.controller_trouble = _first_line(error)
        except ValueError as error:
            report.controller_trouble = f"its reply can't be read: {error}"
        finally:
            await extensions.close()

    async def _read_jmx(self, report: NodeReport) -> None:
        """Reads the NameNode's own record of transitions. Hadoop's NameNode has only the time of
        its last transition."""
        url = url_of(report.addresses.http)
        try:
            status = await read_bean(self._http, url, STATUS_BEAN, timeout_ms=TIMEOUT_MS)
            report.since_wall_ms = int(status.get("LastHATransitionTime") or 0)
            found = await read_bean(self._http, url, FAILOVER_BEAN, timeout_ms=TIMEOUT_MS)
            report.transitions = [str(line) for line in found.get("Timeline", ())]
            report.transition_records = list(found.get("Transitions", ()))
            report.journals = list(found.get("Journals", ()))
            report.applied_txid = await read_last_txid(self._http, url, timeout_ms=TIMEOUT_MS)
        except HdfsdError, ValueError, TypeError:
            return  # The rest of the report is shown even if the NameNode has no web pages.


def _first_line(error: HdfsdError) -> str:
    text = error.message if isinstance(error, RemoteFault) else str(error)
    return text.partition("\n")[0]
