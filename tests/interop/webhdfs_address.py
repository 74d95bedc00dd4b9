"""Adapter. Finds the HTTP address of a cluster's active NameNode."""

from __future__ import annotations

import http.client
from pathlib import Path

from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.io.site import read_configuration


def active_http_address(conf: Path) -> str:
    configuration = read_configuration(str(conf))
    settings = ClientSettings.from_configuration(configuration)
    nodes = [node for nodes in settings.nameservices.values() for node in nodes]
    addresses = [str(node.http) for node in nodes]
    for address in addresses:
        connection = http.client.HTTPConnection(address, timeout=60)
        try:
            connection.request("GET", "/isActive")
            if connection.getresponse().status == 200:
                return address
        finally:
            connection.close()
    assert not addresses, f"none of {addresses} is active"
    return configuration.get("dfs.namenode.http-address") or ""
