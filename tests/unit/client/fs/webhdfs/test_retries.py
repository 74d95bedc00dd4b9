"""Which failed WebHDFS requests are sent again, when and where."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.webhdfs_client import WebHdfsClientSettings
from hdfsd.base.errors import (
    AccessControl,
    ConnectFailed,
    HdfsdError,
    RetriableError,
    SafeModeFault,
    StandbyError,
)
from hdfsd.client.fs.webhdfs.retries import DataNodeFailed, Retries, Retry

KEYS = {
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "a,b",
    "dfs.namenode.http-address.ns.a": "h1:80",
    "dfs.namenode.http-address.ns.b": "h2:80",
    "dfs.http.client.failover.max.attempts": "4",
    "dfs.http.client.failover.sleep.max.millis": "1500",
    "dfs.http.client.retry.max.attempts": "2",
    "dfs.http.client.retry.policy.spec": "10,2,70,1",
}


def all_retries(authority: str, error: HdfsdError, *, waits: bool = False) -> list[Retry]:
    conf = Configuration.parse([], KEYS | {"dfs.http.client.retry.policy.enabled": str(waits)})
    retries = Retries(WebHdfsClientSettings.of_uri(conf, "webhdfs", authority))
    return list(iter(lambda: retries.after(error), None))


def test_namenodes_take_turns_with_growing_waits() -> None:
    for error in (StandbyError("standby"), ConnectFailed("refused")):
        assert all_retries("ns", error) == [(ms, True) for ms in (0, 500, 1000, 1500)]
    assert all_retries("ns", AccessControl("denied")) == []


def test_a_busy_server_or_a_failed_datanode_is_no_failover() -> None:
    assert all_retries("ns", RetriableError("starting")) == [(500, False), (1000, False)]
    assert all_retries("host", DataNodeFailed()) == [(500, False), (500, False)]


def test_a_single_server_is_waited_for_only_on_request() -> None:
    for error in (ConnectFailed("refused"), SafeModeFault("safe mode")):
        assert all_retries("host", error) == []
        assert [retry.delay_ms for retry in all_retries("host", error, waits=True)] == [10, 10, 70]
