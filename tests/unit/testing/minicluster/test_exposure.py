"""The addresses that a cluster accepts, and the one that it uses itself."""

from __future__ import annotations

import pytest

from hdfsd.base.config.keys import DEFAULTS
from hdfsd.base.errors import ConfigError
from hdfsd.testing.minicluster.exposure import (
    check_advertised,
    check_bind,
    inner_host,
    standard_port,
)


@pytest.mark.parametrize(
    ("key", "role", "name"),
    [
        ("dfs.journalnode.rpc-address", "journalnode", "rpc"),
        ("dfs.journalnode.http-address", "journalnode", "http"),
        ("dfs.namenode.http-address", "namenode", "http"),
        ("dfs.ha.zkfc.port", "zkfc", "rpc"),
        ("dfs.datanode.address", "datanode", "data"),
        ("dfs.datanode.http.address", "datanode", "http"),
        ("dfs.datanode.ipc.address", "datanode", "rpc"),
    ],
)
def test_the_first_daemon_has_the_port_of_hadoop(key: str, role: str, name: str) -> None:
    default = int(DEFAULTS[key].rpartition(":")[2])
    assert [standard_port(role, number, name) for number in (1, 3)] == [default, default + 20]


@pytest.mark.parametrize("address", ["", "localhost", "::", "0.0.0.0:8020", "127.0.0.2"])
def test_an_address_at_which_no_cluster_works(address: str) -> None:
    with pytest.raises(ConfigError, match=f"--bind {address}: "):
        check_bind(address)


@pytest.mark.parametrize("name", ["", "0.0.0.0", "nn:8020", "hdfs://nn", "my_hdfs", "a,b", "a\n"])
def test_a_name_that_no_client_can_use(name: str) -> None:
    with pytest.raises(ConfigError, match="write the host name"):
        check_advertised(name)


@pytest.mark.parametrize(
    ("bind", "advertised_here", "expected"),
    [
        ("127.0.0.1", ["10.0.0.5"], "127.0.0.1"),
        ("10.0.0.6", [], "10.0.0.6"),
        ("0.0.0.0", [], "127.0.0.1"),
        ("0.0.0.0", ["127.0.1.1"], "127.0.0.1"),
        ("0.0.0.0", ["127.0.1.1", "10.0.0.5"], "10.0.0.5"),
    ],
)
def test_the_inner_host(bind: str, advertised_here: list[str], expected: str) -> None:
    assert inner_host(bind, advertised_here) == expected
