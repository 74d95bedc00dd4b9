"""A NameNode without its journals acknowledges no write, and another takes over (P1, P2)."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from hdfsd.base.ids import Address
from hdfsd.testing.faults import LinkProxy
from hdfsd.testing.minicluster.layout import ClusterOptions, port_names
from tests.support.real.mini_cluster import StartCluster
from tests.support.real.ports import cluster_ports
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system


class Proxies:
    """Proxies on the links from one NameNode to its JournalNodes, run in a separate thread."""

    def __init__(self, ports: list[int], targets: list[Address]) -> None:
        self.loop = asyncio.new_event_loop()
        self.proxies = [LinkProxy(target) for target in targets]
        self._thread = threading.Thread(target=self.loop.run_forever)
        self._thread.start()
        for proxy, port in zip(self.proxies, ports, strict=True):
            self._run(proxy.start(port))

    def _run(self, work: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(work, self.loop).result(30)

    def each(self, act: Callable[[LinkProxy], None]) -> None:
        """Applies an action (cut, stall or heal) to every link."""

        async def all_of_them() -> None:
            for proxy in self.proxies:
                act(proxy)

        self._run(all_of_them())

    def close(self) -> None:
        for proxy in self.proxies:
            self._run(proxy.close())
        self.loop.call_soon_threadsafe(self.loop.stop)
        self._thread.join()
        self.loop.close()


@pytest.fixture
def cluster_and_links(start_own_cluster: StartCluster) -> Iterator[tuple[Any, Proxies]]:
    """A cluster whose nn2 is active and reaches its JournalNodes through proxies."""
    options = ClusterOptions(datanodes=1)
    ports = cluster_ports(len(port_names(options)) + 3)
    base, proxy_ports = ports[0], ports[-3:]
    # Ports are assigned in this order: first the three JournalNodes, each with RPC and HTTP.
    journals = [Address("127.0.0.1", base + 2 * index) for index in range(3)]
    links = Proxies(proxy_ports, journals)
    given = ("--port-base", str(base), "--datanodes", "1")
    try:
        cluster = start_own_cluster(*given, keys={"dfs.qjournal.write-txns.timeout.ms": 5000})
        # Replaced in nn2's own site file: a NameNode accepts no file that sets two journals.
        site = cluster.directory / "conf/nn2/hdfs-site.xml"
        text = site.read_text()
        for journal, port in zip(journals, proxy_ports, strict=True):
            assert str(journal) in text
            text = text.replace(str(journal), f"127.0.0.1:{port}")
        site.write_text(text)
        with cluster.without("zkfc2", "nn2"):
            pass
        cluster.make_active("nn2")
        yield cluster, links
    finally:
        links.close()


@pytest.mark.parametrize(
    "fault",
    [LinkProxy.cut, pytest.param(LinkProxy.stall, marks=pytest.mark.soak)],
    ids=["cut", "stalled"],
)
def test_the_other_takes_over(
    cluster_and_links: tuple[Any, Proxies], fault: Callable[[LinkProxy], None]
) -> None:
    cluster, links = cluster_and_links
    assert cluster.hdfsd("dfs", "-mkdir", "/before").returncode == 0
    cluster.hold("nn2")
    links.each(fault)
    # The client may wait for nn2 to fail, but nn2 must not report success to it.
    done = cluster.hdfsd("dfs", "-mkdir", "/during")
    assert done.returncode == 0, done.stderr.decode()
    wait_for("nn2 ended", lambda: cluster.row("nn2")["state"] == "stopped")
    assert cluster.wait_for_active()["id"] == "nn1"
    # The log gives the reason of the exit in one line, with the error of each journal.
    log = (cluster.directory / "logs/nn2.log").read_text()
    (reason,) = [
        line for line in log.splitlines() if " ERROR hdfsd.journal.quorum.writer: " in line
    ]
    assert "no quorum of journals (" in reason
    assert reason.count("127.0.0.1:") >= 3, reason
    links.each(LinkProxy.heal)
    cluster.release("nn2")
    listed = cluster.hdfsd("dfs", "-ls", "-C", "/")
    assert listed.stdout == b"/before\n/during\n"
