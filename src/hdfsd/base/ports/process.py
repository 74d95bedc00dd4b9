"""Data. The ports of one process in one object, which the wiring of every daemon receives.

`daemons.real_ports.RealPorts` is the real one, `simulator.ports.world.Process` the simulated one.
"""

from __future__ import annotations

from typing import Protocol

from hdfsd.base.config.protection.znode_owners import ZnodeOwners
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import HttpClient, HttpServer
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.ports.shared_files import SharedFiles
from hdfsd.base.ports.znodes import Znodes


class ProcessPorts(Protocol):
    @property
    def clock(self) -> Clock: ...

    @property
    def dice(self) -> Dice: ...

    @property
    def disk(self) -> Disk: ...

    @property
    def network(self) -> Network: ...

    @property
    def http_server(self) -> HttpServer: ...

    @property
    def http_client(self) -> HttpClient: ...

    def znodes(
        self,
        quorum: str,
        *,
        session_ms: int,
        patience_ms: int,
        owned: tuple[str, ZnodeOwners] | None = None,
    ) -> Znodes:
        """Returns a client for the ZooKeeper servers in `quorum` (host:port,host:port). Its calls
        wait up to `patience_ms` for ZooKeeper. `owned` names a znode that only its owners may
        change, at a secure site."""
        ...

    def shared_files(self, timeout_ms: int) -> SharedFiles:
        """Returns access to files on a mount that other machines write too. Each request has the
        time limit `timeout_ms`."""
        ...
