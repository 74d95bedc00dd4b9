"""Core. The hosts that a takeover may have to reach."""

from __future__ import annotations

import re
from contextlib import suppress

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import SHARED_EDITS, WILDCARDS
from hdfsd.base.config.settings.locks import SERVERS_KEYS
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

_PORTS = ("rpc", "servicerpc", "lifeline.rpc", "http", "https")
_KEYS = (SHARED_EDITS, *SERVERS_KEYS.values(), *(f"dfs.namenode.{one}-address" for one in _PORTS))
_SERVER = re.compile(r"(?:^|://|[,;])\s*([^\s,;/]+?)(?=[\s,;]|(?<!:)/|$)")


def takeover_hosts(conf: Configuration) -> list[str]:
    """Returns the hosts of all NameNodes, shared journals and lock services. It skips invalid
    values, which the readers of those keys report."""
    hosts = []
    for key, _ in conf.set_keys():
        if key.startswith(_KEYS):
            with suppress(ConfigError, ValueError):
                servers = _SERVER.findall(conf.get(key) or "")
                hosts += [Address.parse(server, 0).host for server in servers]
    return [host for host in dict.fromkeys(hosts) if host not in WILDCARDS]
