"""Data. The settings of a client of WebHDFS: the servers behind a URI, time limits and retries."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, own_timeout_ms, setting
from hdfsd.base.config.http.web import CsrfSettings
from hdfsd.base.config.nameservices import WILDCARDS, namenode, namenode_ids
from hdfsd.base.config.silence import client_silence_ms
from hdfsd.base.config.web_addresses import web_address
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.base.ids import Address

_ADDRESS_KEYS = {"webhdfs": "dfs.namenode.http-address", "swebhdfs": "dfs.namenode.https-address"}
_DEFAULT_PORTS = {"webhdfs": 9870, "swebhdfs": 9871}


@dataclass(frozen=True, slots=True, kw_only=True)
class WebHdfsClientSettings:
    servers: tuple[Address, ...]
    """The NameNodes of a nameservice, or the one server that the URI names."""
    connect_ms: int
    read_ms: int = setting("dfs.webhdfs.socket.read-timeout")
    failovers_max: int = setting("dfs.http.client.failover.max.attempts")
    retries_max: int = setting("dfs.http.client.retry.max.attempts")
    delay_ms: int = setting("dfs.http.client.failover.sleep.base.millis")
    delay_max_ms: int = setting("dfs.http.client.failover.sleep.max.millis")
    outage_waits: tuple[tuple[int, int], ...]
    """The waits for a single server that is down or in safe mode, as pairs of milliseconds and a
    count."""
    csrf: CsrfSettings
    silence_ms: int = 0

    @classmethod
    def of_uri(cls, conf: Configuration, scheme: str, authority: str) -> WebHdfsClientSettings:
        """Reads the settings for the servers behind a URI. Raises ConfigError or NotBuilt."""
        if conf.get_bool("dfs.webhdfs.oauth2.enabled"):
            raise NotBuilt("dfs.webhdfs.oauth2.enabled=true: OAuth2 is not implemented")
        return cls(
            servers=tuple(
                web_address(address.host, address.port, tls=scheme == "swebhdfs")
                for address in _addresses(conf, scheme, authority)
            ),
            connect_ms=own_timeout_ms(conf, "dfs.webhdfs.socket.connect-timeout"),
            silence_ms=client_silence_ms(conf, "dfs.webhdfs.socket.read-timeout"),
            outage_waits=_outage_waits(conf),
            csrf=CsrfSettings.from_configuration(conf),
            **keyed_values(cls, conf),
        )


def _addresses(conf: Configuration, scheme: str, authority: str) -> list[Address]:
    if authority not in conf.get_list("dfs.nameservices"):
        try:
            return [Address.parse(authority, _DEFAULT_PORTS[scheme])]
        except ValueError as error:
            raise ConfigError(f"{scheme}://{authority}: {error}") from None
    found = []
    for node_id in namenode_ids(conf, authority):
        address: Address = conf.scoped(authority, node_id).value(_ADDRESS_KEYS[scheme])
        if address.host in WILDCARDS:
            address = Address(namenode(conf, authority, node_id).rpc.host, address.port)
        found.append(address)
    return found


def _outage_waits(conf: Configuration) -> tuple[tuple[int, int], ...]:
    if not conf.get_bool("dfs.http.client.retry.policy.enabled"):
        return ()
    key = "dfs.http.client.retry.policy.spec"
    numbers = [text.strip() for text in (conf.get(key) or "").split(",")]
    if len(numbers) % 2 or not all(text.isdecimal() for text in numbers):
        raise conf.bad_value(key, "pairs of milliseconds and attempts, such as 10000,6,60000,10")
    return tuple(zip(map(int, numbers[::2]), map(int, numbers[1::2])))
