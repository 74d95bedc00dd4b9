"""A DataNode freezes: both NameNodes suspect it, and send no client to it until it is back."""

from __future__ import annotations

import http.client
import urllib.request
from contextlib import closing

import pytest

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system.witnesses import bean, client_of, located, read_whole, wait_for_replicas

pytestmark = [pytest.mark.system, pytest.mark.soak]

CONTENT = b"heard" * 1000


def suspects(cluster: MiniCluster, namenode: str) -> int:
    address = cluster.record.plan.find(namenode).address("http")
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=60) as answer:
        (line,) = (line for line in answer if b'datanodes{state="suspected"}' in line)
    return int(float(line.split()[1]))


def redirect(cluster: MiniCluster, namenode: str, method: str, query: str) -> str:
    address = cluster.record.plan.find(namenode).address("http")
    with closing(http.client.HTTPConnection(str(address), timeout=60)) as web:
        web.request(method, f"/webhdfs/v1{query}&user.name=root")
        with web.getresponse() as answer:
            return answer.headers["Location"]


def test_clients_avoid_a_frozen_datanode_also_after_a_failover(start_cluster: StartCluster) -> None:
    # With the default of 1.5 s, a busy machine could make the other DataNodes seem silent too.
    cluster = start_cluster("--journalnodes", "1", keys={"hdfsd.datanode.suspect.timeout": "4s"})
    cluster.make_active("nn1")
    client, ports = client_of(cluster), cluster.record.plan.find("dn1").ports
    with client.create("/before") as target:
        target.write(CONTENT)
    wait_for_replicas(cluster, "/before", 3)
    cluster.faults.freeze("dn1")
    try:
        wait_for(
            "two suspicions", lambda: suspects(cluster, "nn1") == suspects(cluster, "nn2") == 1
        )
        suspicion = bean(cluster, "nn1", "hdfsd:service=NameNode,name=Suspicion")
        assert suspicion["DataNodes"] == [f"127.0.0.1:{ports['data']}"]
        cluster.make_active("nn2")
        for number in range(5):
            (block,) = located(cluster, "/before")
            assert [place.id.xferPort for place in block.locs].index(ports["data"]) == 2
            for method, query in (("GET", "/before?op=OPEN"), ("PUT", "/web?op=CREATE")):
                assert f":{ports['http']}/" not in redirect(cluster, "nn2", method, query)
            with client.create(f"/during{number}") as target:
                target.write(CONTENT)
            assert read_whole(client, f"/during{number}") == CONTENT
    finally:
        cluster.faults.thaw("dn1")
    wait_for("the end of the suspicion", lambda: not suspects(cluster, "nn2"))
    wait_for_replicas(cluster, "/during4", 3)
