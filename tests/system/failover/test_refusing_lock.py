"""A lock service that answers reads but refuses writes, as a standby and its operator see it."""

from __future__ import annotations

import asyncio
import json
import threading
from collections.abc import Callable
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, HTTPServer
from time import time
from urllib.request import ProxyHandler, build_opener

import pytest

from hdfsd.base.errors import LinkError
from hdfsd.io.locks.json_servers import JsonServers
from hdfsd.testing import Cluster
from tests.support.real.commands import run_hdfsd
from tests.support.real.lease_servers import Etcd
from tests.support.real.ports import HOST
from tests.support.real.probes import ask_readiness
from tests.support.real.processes import PATIENCE_S, Processes

pytestmark = pytest.mark.system


@pytest.mark.usefixtures("etcd_programs")
def test_etcds_alarm_shows_everywhere(processes: Processes) -> None:
    etcd = Etcd(processes, 1)
    settings = {**etcd.keys, "hdfsd.ha.lease.duration": "600s"}
    with Cluster(journalnodes=1, datanodes=1, settings=settings, timeout=PATIENCE_S) as cluster:
        standby = cluster[cluster.standby.id.replace("nn", "zkfc")]

        def said(*words: str) -> str:
            return run_hdfsd("--config", str(cluster.conf_dir), *words).stdout.decode()

        def can_take_over() -> bool:
            with build_opener(ProxyHandler({})).open(f"{standby.http_url}/metrics") as page:
                return b"\nhdfsd_failover_in_election 1" in page.read()

        def revision() -> int:
            return int(json.loads(etcd.control("get", "x", "-wjson"))["header"]["revision"])

        processes.wait_for("a standby", lambda: ask_readiness(standby.http_url)[0])
        processes.wait_for("its metric", can_take_over)
        before = revision()
        said("haadmin", "-explain")
        assert revision() == before

        etcd.raise_alarm()
        processes.wait_for("the forecast", lambda: "NOSPACE" in said("haadmin", "-explain"))
        assert "NO NameNode takes over" in said("haadmin", "-explain")
        processes.wait_for("the finding", lambda: "etcdctl alarm disarm" in said("doctor"))
        processes.wait_for("the metric", lambda: not can_take_over())
        processes.wait_for("the probe", lambda: "NOSPACE" in ask_readiness(standby.http_url)[1])

        etcd.control("alarm", "disarm")
        processes.wait_for("the metric", can_take_over)


@pytest.mark.parametrize(
    ("header", "requests"),
    [
        (lambda: "600", 1),
        (lambda: formatdate(time() + 600, usegmt=True), 1),
        (lambda: "0", 3),
        (lambda: "soon", 3),
    ],
    ids=["seconds", "a date", "no pause", "nonsense"],
)
def test_a_server_gets_the_pause_that_it_asks_for(header: Callable[[], str], requests: int) -> None:
    received = []

    class Busy(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            received.append(self.path)
            self.send_response_only(429)
            self.send_header("Retry-After", header())
            self.end_headers()

    async def ask(url: str) -> None:
        servers = JsonServers([url], None, round(PATIENCE_S * 1000))
        for _ in range(3):
            with pytest.raises(LinkError):
                await servers.request("GET", "/", None, {})
        await servers.close()

    with HTTPServer((HOST, 0), Busy) as server:
        (thread := threading.Thread(target=server.serve_forever, args=(0.01,))).start()
        try:
            asyncio.run(ask(f"http://{HOST}:{server.server_port}"))
        finally:
            server.shutdown()
            thread.join()
    assert len(received) == requests
