"""A call of Java's client that is delayed beyond a failover takes no effect (P4)."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from hdfsd.testing import Cluster
from tests.interop.hadoop import Hadoop
from tests.interop.hdfs_clients.test_lost_answers import JavaClient, java, lossy
from tests.system.lost_answers import LossyCluster
from tests.system.witnesses import client_of

__all__ = ["java", "lossy"]

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def site(lossy: LossyCluster) -> Iterator[Cluster]:
    with closing(Cluster.attach(lossy.cluster.directory)) as attached:
        yield attached


@contextmanager
def arriving_late(method: str, lossy: LossyCluster, site: Cluster) -> Iterator[None]:
    """Lets the client complete its next call of a method at the other NameNode. After the block,
    the first NameNode is active again and receives the first attempt."""
    first, second = site.active, site.standby
    with lossy.relays[first.id].delaying(method, lambda: site.failover(second)):
        yield
        site.failover(first)


def test_a_late_truncate_erases_nothing(
    lossy: LossyCluster, java: JavaClient, site: Cluster
) -> None:
    assert java.do("put", "/log", 1_000) == "done"
    with arriving_late("truncate", lossy, site):
        assert java.do("truncate", "/log", 0) == "true"
        assert java.do("append", "/log") == "done"
        assert java.do("close", "/log", 500) == "done"
    assert java.do("length", "/log") == "500"


def test_a_late_mode_is_not_set(lossy: LossyCluster, java: JavaClient, site: Cluster) -> None:
    assert java.do("put", "/secret", 0) == "done"
    with arriving_late("setPermission", lossy, site):
        assert java.do("setPermission", "/secret", 666) == "done"
        assert java.do("setPermission", "/secret", 600) == "done"
    assert java.do("permission", "/secret") == "rw-------"


def test_the_delayed_copy_of_a_hedged_call_takes_no_second_effect(
    lossy: LossyCluster, hadoop: Hadoop, site: Cluster, tmp_path: Path
) -> None:
    """Only the client's files name the provider. Its first call goes to both NameNodes."""
    site.fs.touch("/hedged")
    standby, is_held = site.standby, threading.Event()
    hedging = LossyCluster.over(lossy.cluster, tmp_path / "conf", "RequestHedgingProxyProvider")
    with closing(hedging), hedging.relays[standby.id].delaying("setPermission", is_held.set):
        # The client would not send its second copy once the first is answered.
        hedging.relays[site.active.id].opens = is_held
        assert JavaClient(hadoop, hedging.conf).do("setPermission", "/hedged", 666) == "done"
        site.fs.chmod("/hedged", 0o600)
        site.failover(standby)
    assert hedging.relays[standby.id].answered["setPermission"] == 1
    assert site.fs.info("/hedged")["mode"] & 0o777 == 0o600


def test_old_connections_change_nothing_and_their_clients_go_on(
    lossy: LossyCluster, java: JavaClient, site: Cluster
) -> None:
    first, second = site.active, site.standby
    assert java.do("put", "/idle/java", 0) == "done"
    site.fs.mkdir("/idle/ours")
    native = client_of(lossy.cluster)
    native.mkdirs("/idle/native")
    url = f"/webhdfs/v1/idle/web?op=MKDIRS&user.name={site.fs.info('/idle')['owner']}"
    with closing(HTTPConnection(urlsplit(site.webhdfs_url).netloc, timeout=60)) as web:
        web.request("GET", "/isActive")
        web.getresponse().read()
        site.failover(second)
        site.failover(first)
        assert java.do("delete", "/idle/java") == "true"
        site.fs.rmdir("/idle/ours")
        assert native.delete("/idle/native")
        web.request("PUT", url)
        assert b"RetriableException" in web.getresponse().read()
        assert java.do("exists", "/idle/web") == "false"
        web.request("PUT", url)
        assert b"true" in web.getresponse().read()
