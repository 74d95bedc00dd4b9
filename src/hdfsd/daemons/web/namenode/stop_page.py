"""Driver. /stopImpact of a NameNode: its own view of blocks and journals, for `hdfsd ok-to-stop`.

The parameters `stopping` and `doubted` list DataNodes by their data transfer addresses.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Mapping
from dataclasses import asdict

from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.namenode.topology_page import JSON
from hdfsd.daemons.web.server.router import Route
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.journal.quorum.usable import unusable_journals
from hdfsd.namenode.blocks.summaries.stop_impact import stop_impact
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.state.background_work import run_in_steps
from hdfsd.namenode.state.state import NameNodeState


def stop_route(state: NameNodeState, lifecycle: Lifecycle) -> Mapping[str, Route]:
    one_walk = asyncio.Lock()

    async def handle(request: HttpRequest) -> HttpResponse:
        lists = [set(request.query.get(key, "").split(",")) for key in ("stopping", "doubted")]
        async with one_walk:
            impact = await run_in_steps(stop_impact(state.blocks, *lists), state)
        view = {
            "blocks": asdict(impact),
            "journals": await _journals(lifecycle),
            "state": state.ha_state.name,
            "safe_mode": state.blocks.safe_mode.active,
            "txid": state.applied_txid,
        }
        return HttpResponse(200, JSON, json.dumps(view).encode())

    return {"/stopImpact": Route(handle)}


async def _journals(lifecycle: Lifecycle) -> Mapping[str, str]:
    writer, reader = lifecycle.writer, lifecycle.reader
    if isinstance(writer, ReconnectingWriter):
        return await unusable_journals(writer.current.channels, writes=True)
    if writer is not None:
        return {health.journal: health.reason for health in writer.health()}
    if isinstance(reader, QuorumJournal):
        return await unusable_journals(reader.channels, writes=False)
    return {}
