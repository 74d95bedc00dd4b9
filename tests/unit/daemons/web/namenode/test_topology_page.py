"""/topology as Hadoop's NetworkTopologyServlet prints it."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any

from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.namenode.topology_page import TOPOLOGY, topology_route
from tests.support.http_requests import nothing


def ask(*nodes: tuple[str, str, str], accept: str = "*/*") -> bytes:
    rows = [SimpleNamespace(location=r, xfer_address=a, host=h) for r, a, h in nodes]
    registry: Any = SimpleNamespace(live=lambda: rows)
    request = HttpRequest("GET", TOPOLOGY, {}, {"accept": accept}, nothing())
    answer = asyncio.run(topology_route(registry)[TOPOLOGY].handler(request))
    assert answer.status == 200
    assert isinstance(answer.body, bytes)
    return answer.body


NODES = (
    ("/r2", "10.0.0.3:9866", "c"),
    ("/r1", "10.0.0.2:9866", "b"),
    ("/r1", "10.0.0.1:9866", "a"),
)


def test_text() -> None:
    assert ask(*NODES) == (
        b"Rack: /r1\n   10.0.0.1:9866 (a)\n   10.0.0.2:9866 (b)\n\n"
        b"Rack: /r2\n   10.0.0.3:9866 (c)\n\n"
    )
    assert ask() == b"No DataNodes"


def test_json() -> None:
    assert ask(NODES[0], accept="application/json") == (
        b'[{"/r2":[{"ip":"10.0.0.3:9866","hostname":"c"}]}]'
    )
