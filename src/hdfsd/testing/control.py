"""Adapter. The shared part of one cluster's objects: its directory, calls to daemons, and waits."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from hdfsd.base.errors import HdfsdError, LinkError, RemoteFault, RetriableError, StandbyError
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from hdfsd.testing.errors import ClusterError, ClusterTimeout
from hdfsd.testing.injection.ledger import Ledger
from hdfsd.testing.logs import last_warnings
from hdfsd.testing.minicluster.credentials import namenode_login, realm_of
from hdfsd.testing.minicluster.processes import ProcessId
from hdfsd.testing.minicluster.readiness import client_of, states_of
from hdfsd.testing.minicluster.realm import Realm
from hdfsd.testing.minicluster.record import ClusterRecord

POLL_S = 0.01
POLL_MAX_S = 0.1


class Control:
    def __init__(self, directory: Path, timeout_s: float) -> None:
        self.directory = directory
        self.timeout_s = timeout_s
        self.ledger = Ledger(str(directory))
        self.plan = self.record().plan
        self.login = namenode_login(self.plan)
        self.was_disturbed = False
        """Whether this process has caused a fault since the cluster was last seen healthy."""

    def record(self) -> ClusterRecord:
        """Returns the current content of cluster.json."""
        record = ClusterRecord.load(str(self.directory))
        if record is None:
            raise ClusterError(f"there is no cluster in {self.directory}")
        return record

    @property
    def realm(self) -> Realm:
        if not self.plan.options.secure:
            raise ClusterError("the cluster has no Kerberos realm: use Cluster(secure=True)")
        return realm_of(self.plan)

    def running_record(self) -> ClusterRecord:
        record = self.record()
        if not record.is_up:
            raise ClusterError(f"the cluster in {self.directory} is not running")
        return record

    def process(self, daemon_id: str) -> ProcessId | None:
        entry = self.record().running.get(daemon_id)
        return entry.process if entry is not None and entry.process.is_alive else None

    def is_awake(self, daemon_id: str) -> bool:
        """Returns whether the daemon runs and is not frozen."""
        process = self.process(daemon_id)
        return process is not None and not process.is_stopped

    def address(self, daemon_id: str, name: str = "rpc") -> Address:
        address = self.plan.find(daemon_id).address(name)
        if address is None:
            raise ClusterError(f"{daemon_id} has no {name} address")
        return address

    def wait_for[T](
        self, what: str, find: Callable[[], T | None], timeout: float | None = None
    ) -> T:
        """Returns the first true result of `find`. Raises ClusterTimeout."""
        seconds = self.timeout_s if timeout is None else timeout
        end_s, pause_s = time.monotonic() + seconds, POLL_S
        while not (found := find()):
            self.running_record()
            if time.monotonic() > end_s:
                error = ClusterTimeout(f"waited {seconds:g} s in vain for {what}")
                if warnings := last_warnings(self.directory):
                    error.add_note(warnings)
                raise error
            time.sleep(pause_s)
            pause_s = min(1.2 * pause_s, POLL_MAX_S)
        return found

    def ha_states(self, nameservice: str | None = None) -> dict[str, str]:
        """Returns the state of each NameNode that runs and is not frozen, in all nameservices or in
        one."""
        planned = self.plan.of_role("namenode", nameservice)
        names = [node.id for node in planned if self.is_awake(node.id)]
        states = run(states_of([self.address(name) for name in names], (), self.login))
        return dict(zip(names, states, strict=True))

    def wait_for_active(self, timeout: float | None = None, nameservice: str | None = None) -> str:
        """Returns the active NameNode of a nameservice, by default of the first."""
        known = self.plan.options.nameservice_ids
        if nameservice not in (None, *known):
            raise ClusterError(f"no nameservice {nameservice!r}: there are {', '.join(known)}")

        def only_active() -> str | None:
            states = self.ha_states(nameservice or known[0])
            names = [name for name, state in states.items() if state == "active"]
            return names[0] if len(names) == 1 else None

        return self.wait_for("an active NameNode", only_active, timeout)

    def call(self, daemon_id: str, protocol: str, method: str, request: Message) -> Any:
        """Calls a daemon once. Raises RemoteFault or LinkError."""

        async def call() -> Any:
            client = client_of(self.address(daemon_id), protocol, self.login)
            try:
                return await client.call(method, request, deadline_ms=int(self.timeout_s * 1000))
            finally:
                await client.close()

        return run(call())

    def call_active(self, method: str, request: Message, nameservice: str | None = None) -> Any:
        """Calls the active NameNode, and again after a failover. Raises ClusterError."""

        def attempt() -> tuple[Any] | None:
            try:
                active = self.wait_for_active(nameservice=nameservice)
                return (self.call(active, CLIENT_PROTOCOL, method, request),)
            except StandbyError, RetriableError, LinkError:
                return None
            except RemoteFault as fault:
                raise ClusterError(fault.message) from fault

        return self.wait_for(f"the reply to {method}", attempt)[0]

    def answers(self, daemon_id: str, protocol: str, method: str, request: Message) -> Any:
        """Returns the daemon's reply, or None if the call fails."""
        try:
            return self.call(daemon_id, protocol, method, request)
        except HdfsdError:
            return None


def run[T](work: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine in a new thread. The caller's thread may have an event loop already, and in
    the main thread asyncio would replace the handler of SIGINT."""
    pool = ThreadPoolExecutor(1, thread_name_prefix="hdfsd-testing")
    try:
        return pool.submit(asyncio.run, work).result()
    finally:
        pool.shutdown(wait=False)
