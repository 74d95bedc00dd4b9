"""Adapter. A client of a site that writes all the time and records who replied, and when."""

from __future__ import annotations

import sys
import time
from itertools import pairwise

from tests.support.real.processes import Process
from tests.system.ha_site import NAMENODE_PORT, HaSite

WRITER = """
import asyncio, itertools, os, sys
from time import monotonic
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.io.randomness import RealDice
from hdfsd.io.network import TcpNetwork
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import acl, client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

async def write(addresses):
    clients = itertools.cycle([
        RpcClient(TcpNetwork(), Address.parse(a), CLIENT_PROTOCOL, user="root", dice=RealDice())
        for a in addresses])
    client = next(clients)
    for number in itertools.count():
        request = client_namenode.MkdirsRequestProto(
            src=f"/w{os.getpid()}/{number}", masked=acl.FsPermissionProto(perm=0o755),
            createParent=True)
        try:
            await client.call("mkdirs", request, deadline_ms=1000)
            print(f"{client.address.host} {monotonic()} {request.src}", flush=True)
        except HdfsdError:
            client = next(clients)
        await asyncio.sleep(0.01)

asyncio.run(write(sys.argv[1:]))
"""
"""Prints which NameNode acknowledged which path, and when; switches NameNodes after every error."""


def writer_of(site: HaSite, machine: str | None = None) -> Writer:
    """Starts a writer on the given machine, or on the router."""
    addresses = [f"{site.machines.hosts[name]}:{NAMENODE_PORT}" for name in site.namenodes]
    command = [sys.executable, "-c", WRITER, *addresses]
    names = {host: name for name, host in site.machines.hosts.items()}
    return Writer(site.machines.spawn("writer", machine, command, stdout=True), names)


class Writer:
    """The acknowledged writes of a client, in order."""

    def __init__(self, process: Process, names: dict[str, str]) -> None:
        self._process = process
        self._names = names
        self.acknowledged: list[tuple[str, float]] = []
        self.paths: set[str] = set()

    def next(self) -> tuple[str, float]:
        """The next acknowledgement: the NameNode and the time."""
        host, when, path = self._process.read_line().split()
        self.paths.add(path)
        self.acknowledged.append((self._names[host], float(when)))
        return self.acknowledged[-1]

    def catch_up(self) -> None:
        """Reads the acknowledgements up to the first one after this call."""
        now_s = time.monotonic()
        while self.next()[1] < now_s:
            pass

    def until_acknowledged_by(self, name: str, count: int = 20) -> None:
        while count:
            count -= self.next()[0] == name

    def outage_s(self) -> float:
        """The longest time without an acknowledgement."""
        times = [when for _, when in self.acknowledged]
        return max(after - before for before, after in pairwise(times))

    def changes(self) -> list[str]:
        """The acknowledging NameNodes in order, without repetitions."""
        found: list[str] = []
        for name, _ in self.acknowledged:
            if found[-1:] != [name]:
                found.append(name)
        return found

    def stop(self) -> None:
        self._process.close()
