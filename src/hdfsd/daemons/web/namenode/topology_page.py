"""Driver. /topology of a NameNode: the live DataNodes by rack, in the form of Hadoop's
NetworkTopologyServlet."""

from __future__ import annotations

import json
from collections.abc import Mapping

from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server.router import Route
from hdfsd.daemons.web.server.text_responses import text
from hdfsd.namenode.blocks.datanodes import DataNodeRegistry

TOPOLOGY = "/topology"
JSON = {"Content-Type": "application/json;charset=utf-8"}


def topology_route(datanodes: DataNodeRegistry) -> Mapping[str, Route]:
    async def handle(request: HttpRequest) -> HttpResponse:
        """Serves the topology as text, or as JSON if the request accepts that."""
        racks: dict[str, list[tuple[str, str]]] = {}
        for node in sorted(datanodes.live(), key=lambda node: (node.location, node.xfer_address)):
            racks.setdefault(node.location, []).append((node.xfer_address, node.host))
        if not racks:
            return text(200, "No DataNodes")
        if "json" in request.headers.get("accept", ""):
            shown = [
                {rack: [{"ip": address, "hostname": host} for address, host in nodes]}
                for rack, nodes in racks.items()
            ]
            return HttpResponse(200, JSON, json.dumps(shown, separators=(",", ":")).encode())
        lines = []
        for rack, nodes in racks.items():
            lines += [f"Rack: {rack}", *(f"   {at} ({host})" for at, host in nodes), ""]
        return text(200, "".join(f"{line}\n" for line in lines))

    return {TOPOLOGY: Route(handle)}
