"""Addresses of web servers, and what dfs.http.policy makes of them."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.web_addresses import TlsAddress, bound_to, url_of, web_address, web_addresses
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

PLAIN, TLS = "dfs.journalnode.http-address", "dfs.journalnode.https-address"
HOSTS = "dfs.journalnode.http-bind-host", "dfs.journalnode.https-bind-host"


def conf(**values: str) -> Configuration:
    return Configuration.parse([], {k.replace("__", "."): v for k, v in values.items()})


def test_the_url_says_whether_the_server_speaks_tls() -> None:
    assert url_of(web_address("nn1", 9870, tls=False)) == "http://nn1:9870"
    assert url_of(web_address("::1", 9871, tls=True)) == "https://[::1]:9871"


def test_the_policy_chooses_the_addresses() -> None:
    plain, tls = Address("0.0.0.0", 8480), TlsAddress("0.0.0.0", 8481)
    for policy, found in (
        ("HTTP_ONLY", (plain, None)),
        ("https_only", (tls, None)),
        ("HTTP_AND_HTTPS", (plain, tls)),
    ):
        assert web_addresses(conf(dfs__http__policy=policy), PLAIN, TLS) == found
    with pytest.raises(ConfigError, match=r"'HTTPS' \(-D\): write one of HTTP_ONLY, "):
        web_addresses(conf(dfs__http__policy="HTTPS"), PLAIN, TLS)


def test_each_kind_has_its_own_bind_host() -> None:
    hosts = Configuration.parse([], {HOSTS[0]: "10.0.0.1", HOSTS[1]: "10.0.0.2"})
    assert bound_to(Address("jn1", 8480), hosts, *HOSTS) == Address("10.0.0.1", 8480)
    assert bound_to(TlsAddress("jn1", 8481), hosts, *HOSTS) == TlsAddress("10.0.0.2", 8481)
    assert bound_to(TlsAddress("jn1", 8481), conf(), *HOSTS) == TlsAddress("jn1", 8481)


def test_daemons_and_their_peers() -> None:
    both = conf(
        dfs__nameservices="ns",
        dfs__ha__namenodes__ns="nn1,nn2",
        **{f"dfs__namenode__rpc-address__ns__nn{i}": f"host{i}:8020" for i in (1, 2)},
        dfs__http__policy="HTTPS_ONLY",
    )
    namenode = NameNodeSettings.of_namenode(both, "ns", "nn1")
    assert namenode.http_bind == TlsAddress("0.0.0.0", 9871)
    assert namenode.https_bind is None
    assert [peer.http for peer in namenode.peers] == [TlsAddress("host2", 9871)]
    assert JournalNodeSettings.from_configuration(both).http == TlsAddress("0.0.0.0", 8481)
    own = both.with_overrides({"dfs.http.policy": "HTTP_AND_HTTPS"})
    datanode = DataNodeSettings.from_configuration(own)
    assert (datanode.http, datanode.https) == (
        Address("0.0.0.0", 9864),
        TlsAddress("0.0.0.0", 9865),
    )
