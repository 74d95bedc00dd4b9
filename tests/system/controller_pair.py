"""`hdfsd zkfc` processes with stand-ins for their NameNodes.

The stand-ins speak only HAServiceProtocol; each is a process that can be killed and frozen.
tests/interop and the tests of whole clusters use real NameNodes.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import ha_service
from hdfsd.protocol.wire.services import HA_SERVICE_PROTOCOL
from tests.support.real.deployments import Site
from tests.support.real.ports import HOST, free_ports
from tests.support.real.rpc_calls import call
from tests.support.real.zookeeper import ZooKeeper

NAMENODE = """
import asyncio, os, sys
from hdfsd.base.errors import HealthCheckFailed
from hdfsd.base.ids import Address
from hdfsd.io.clock import RealClock
from hdfsd.io.network import TcpNetwork
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.messages import ha_service as ha
from hdfsd.protocol.wire.services import HA_SERVICE_PROTOCOL

class Service:
    state = "STANDBY"
    def get_service_status(self, request, call):
        return ha.GetServiceStatusResponseProto(state=self.state, readyToBecomeActive=True)
    def monitor_health(self, request, call):
        if os.path.exists(sys.argv[2]):
            raise HealthCheckFailed("no room left")
        return ha.MonitorHealthResponseProto()
    def transition_to_active(self, request, call):
        assert request.reqInfo.reqSource == ha.REQUEST_BY_ZKFC
        self.state = "ACTIVE"
        return ha.TransitionToActiveResponseProto()
    def transition_to_standby(self, request, call):
        assert request.reqInfo.reqSource == ha.REQUEST_BY_ZKFC
        self.state = "STANDBY"
        return ha.TransitionToStandbyResponseProto()

async def main():
    server = RpcServer({HA_SERVICE_PROTOCOL: Service()}, clock=RealClock())
    await server.start(TcpNetwork(), Address("127.0.0.1", int(sys.argv[1])))
    await server.run()
asyncio.run(main())
"""


GIVES_UP_SOON = {
    "ha__health-monitor__rpc-timeout__ms": "2000",
    "ha__failover-controller__graceful-fence__rpc-timeout__ms": "500",
}
"""The changes for a test that freezes a NameNode."""


class Pair(Site):
    def __init__(self, root: Path, count: int = 2, **changes: str) -> None:
        """`changes`: configuration keys, with `__` for `.`."""
        ports = free_ports(3 * count)
        self.rpc = {f"nn{number}": ports[number - 1] for number in range(1, count + 1)}
        self.fenced = root / "fenced"
        keys = {
            "dfs.nameservices": "ns1",
            "dfs.ha.namenodes.ns1": ",".join(self.rpc),
            "dfs.ha.automatic-failover.enabled": "true",
            "hdfsd.ha.zkfc.http-address": "127.0.0.1:0",
            "dfs.ha.fencing.methods": f"shell(echo $target_namenodeid >> {self.fenced})",
            "hdfsd.ha.lock.dir": f"{root}/lock",
            "ha.health-monitor.check-interval.ms": "200",
            "ha.health-monitor.connect-retry-interval.ms": "100",
            "ha.health-monitor.sleep-after-disconnect.ms": "100",
            "ha.health-monitor.rpc-timeout.ms": "60000",
            "ha.failover-controller.graceful-fence.rpc-timeout.ms": "60000",
            **{key.replace("__", "."): value for key, value in changes.items()},
        }
        for name, zkfc, http in zip(self.rpc, ports[count:], ports[2 * count :]):
            keys[f"dfs.namenode.http-address.ns1.{name}"] = f"127.0.0.1:{http}"
            keys[f"dfs.namenode.rpc-address.ns1.{name}"] = f"127.0.0.1:{self.rpc[name]}"
            keys[f"dfs.ha.zkfc.port.ns1.{name}"] = str(zkfc)
        super().__init__(root, keys)

    def start_namenode(self, name: str) -> None:
        words = (str(self.rpc[name]), self.sickness_of(name))
        self.processes.start(name, [sys.executable, "-c", NAMENODE, *words])

    def sickness_of(self, name: str) -> Path:
        """While this file exists, the NameNode reports that it is unhealthy."""
        return self.root / f"{name}-is-sick"

    def start_controller(self, name: str) -> None:
        self.spawn(f"zkfc-{name}", "zkfc", f"-Ddfs.ha.namenode.id={name}")

    def format(self) -> None:
        self.must("zkfc", "-Ddfs.ha.namenode.id=nn1", "-formatZK")

    def state(self, name: str) -> str:
        """Returns `active` or `standby`, or "" if the NameNode is down."""
        address, request = Address(HOST, self.rpc[name]), ha_service.GetServiceStatusRequestProto()
        try:
            reply = call(address, HA_SERVICE_PROTOCOL, "getServiceStatus", request)
        except HdfsdError:
            return ""
        return str(ha_service.HAServiceStateProto.Name(reply.state)).lower()

    def until(self, what: str, holds: Callable[[], object]) -> Any:
        return self.processes.wait_for(what, holds)

    def until_state(self, name: str, state: str) -> None:
        self.until(f"{name} is {state}", lambda: self.state(name) == state)

    def log_of(self, name: str) -> str:
        return (self.root / f"zkfc-{name}.log").read_text()

    def takes_part(self, name: str) -> bool:
        return any(text in self.log_of(name) for text in ("keeps the lock", "waits as a standby"))

    def start(self) -> None:
        """Starts all NameNodes: nn1 active, the others standby."""
        self.format()
        for name in self.rpc:
            self.start_namenode(name)
        for name in self.rpc:
            self.processes[name].wait_for_port(self.rpc[name])
            self.start_controller(name)
            self.until_state(name, "active" if name == "nn1" else "standby")
            self.until(f"{name} takes part", lambda name=name: self.takes_part(name))


@contextmanager
def started(root: Path, count: int = 2, **changes: str) -> Iterator[Pair]:
    with Pair(root, count, **changes) as pair:
        pair.start()
        yield pair


def in_zookeeper(zookeeper: ZooKeeper, parent: str, session_ms: int = 60_000) -> dict[str, str]:
    return {
        "ha__zookeeper__quorum": zookeeper.quorum,
        "ha__zookeeper__parent-znode": parent,
        "ha__zookeeper__session-timeout__ms": str(session_ms),
    }
