"""A real data port with block tokens and SASL, its domain socket, and one block."""

from __future__ import annotations

import random
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.config.replicas.data_port import DataPortSecurity, DomainSocketSettings
from hdfsd.datanode.short_circuit.domain_server import start_domain_server
from tests.support.fakes.token_cluster import TokenCluster
from tests.support.real.socket_directory import socket_directory

DATA = random.Random(1).randbytes((1 << 20) + 1000)


class DomainCluster(TokenCluster):
    def __init__(self, root: Path, settings: DomainSocketSettings, **limits: int) -> None:
        super().__init__(root, 1, DataPortSecurity(levels=(Protection.AUTHENTICATION,)), **limits)
        self.node = node = self.nodes[0]
        self.settings, self.path = settings, settings.path_of(node.address.port)
        self.write(DATA)
        server = start_domain_server(
            settings, node.address.port, node.store, node.peers, node.server
        )
        assert server is not None
        self.server = server

    def count(self, name: str) -> int:
        return self.node.peers.activity.count(name)


@contextmanager
def domain_cluster(
    root: Path, *, short_circuit: bool = True, **limits: int
) -> Iterator[DomainCluster]:
    with socket_directory() as directory:
        settings = DomainSocketSettings(path=f"{directory}/dn._PORT", disable_ms=600_000)
        settings = replace(settings, short_circuit=short_circuit, data_traffic=not short_circuit)
        cluster = DomainCluster(root, settings, **limits)
        try:
            yield cluster
        finally:
            cluster.server.stop()
            cluster.stop()
