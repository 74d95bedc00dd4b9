"""The servers behind a `webhdfs://` URI."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.webhdfs_client import WebHdfsClientSettings
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import ConfigError, NotBuilt

HA = {
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "a,b",
    "dfs.namenode.rpc-address.ns.a": "h1:8020",
    "dfs.namenode.rpc-address.ns.b": "h2:8020",
    "dfs.namenode.http-address.ns.a": "web1:80",
}


@pytest.mark.parametrize(
    ("scheme", "authority", "urls"),
    [
        ("webhdfs", "ns", ["http://web1:80", "http://h2:9870"]),
        ("swebhdfs", "ns", ["https://h1:9871", "https://h2:9871"]),
        ("webhdfs", "other", ["http://other:9870"]),
        ("swebhdfs", "[::1]:14000", ["https://[::1]:14000"]),
    ],
)
def test_servers(scheme: str, authority: str, urls: list[str]) -> None:
    found = WebHdfsClientSettings.of_uri(Configuration.parse([], HA), scheme, authority)
    assert list(map(url_of, found.servers)) == urls


def test_refusals() -> None:
    def read(authority: str, keys: dict[str, str]) -> None:
        WebHdfsClientSettings.of_uri(Configuration.parse([], keys), "webhdfs", authority)

    with pytest.raises(ConfigError, match=r"webhdfs://h:x: .* is no port number"):
        read("h:x", {})
    with pytest.raises(NotBuilt, match="OAuth2"):
        read("h", {"dfs.webhdfs.oauth2.enabled": "true"})
    policy = "dfs.http.client.retry.policy"
    with pytest.raises(ConfigError, match="pairs of milliseconds"):
        read("h", {f"{policy}.enabled": "true", f"{policy}.spec": "1,2,3"})
