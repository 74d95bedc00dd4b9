"""Adapter. One daemon of a test's cluster, and the faults that every daemon can have."""

from __future__ import annotations

import re
import signal
from difflib import get_close_matches
from pathlib import Path

from hdfsd.base.errors import RemoteFault
from hdfsd.protocol.wire import services
from hdfsd.testing import processes
from hdfsd.testing.control import Control
from hdfsd.testing.errors import ClusterError
from hdfsd.testing.fault import Fault, begin, heal_all, in_effect
from hdfsd.testing.injection.records import INJECTED, FaultRecord, Kind

DELAY_MAX_S = 3600
JAVA_CLASS = re.compile(r"([A-Za-z_$][\w$]*\.)+[A-Za-z_$][\w$]*", re.ASCII)
SERVED = {
    "namenode": (
        services.CLIENT_PROTOCOL,
        services.HA_SERVICE_PROTOCOL,
        services.DATANODE_PROTOCOL,
        services.DATANODE_LIFELINE_PROTOCOL,
        services.NAMENODE_PROTOCOL,
    ),
    "datanode": (services.CLIENT_DATANODE_PROTOCOL, services.INTER_DATANODE_PROTOCOL),
    "journalnode": (services.QJOURNAL_PROTOCOL, services.INTER_QJOURNAL_PROTOCOL),
    "zkfc": (services.ZKFC_PROTOCOL,),
}
"""The protocols of each role whose calls can fail or lose their replies."""


class Daemon:
    """A daemon of a cluster, such as a NameNode. The object outlasts its processes."""

    def __init__(self, control: Control, daemon_id: str) -> None:
        planned = control.plan.find(daemon_id)
        self._control = control
        self.id: str = planned.id
        """The daemon's name, such as `nn1`, `dn2`, `jn3` or `zkfc1`."""
        self.role: str = planned.role
        """One of `namenode`, `datanode`, `journalnode`, `zkfc`, `kdc`, `kms` and `s3`."""
        self.nameservice: str | None = control.plan.find(self.id).nameservice
        """The nameservice of a NameNode or a controller."""
        self.dirs: tuple[Path, ...] = tuple(map(Path, planned.dirs))
        """The directories in which the daemon stores its data."""
        self.log_path: Path = control.directory / "logs" / f"{daemon_id}.log"

    def __repr__(self) -> str:
        return f"<{self.role} {self.id}>"

    @property
    def address(self) -> str:
        """The host and port for RPC."""
        return str(self._control.address(self.id))

    @property
    def http_url(self) -> str:
        """The URL of the daemon's web pages, without a path."""
        plan = self._control.record().plan
        is_gateway = self.role in ("kms", "s3")
        has_tls = plan.options.secure if is_gateway else plan.http_policy == "HTTPS_ONLY"
        scheme = "https" if has_tls else "http"
        return f"{scheme}://{self._control.address(self.id, 'http')}"

    @property
    def pid(self) -> int | None:
        process = self._control.process(self.id)
        return None if process is None else process.pid

    @property
    def state(self) -> str:
        """`stopped`, `frozen`, or else a NameNode's HA state or `unreachable`, and `running` for
        the other roles."""
        process = self._control.process(self.id)
        if process is None or process.is_stopped:
            return "stopped" if process is None else "frozen"
        if self.role != "namenode":
            return "running"
        return self._control.ha_states().get(self.id, "stopped")

    def wait_for_state(self, state: str, timeout: float | None = None) -> None:
        """Waits until `state` has this value. Raises ClusterTimeout."""
        self._control.wait_for(f"{self.id} to be {state}", lambda: self.state == state, timeout)

    # Faults of the process.

    def kill(self) -> Fault:
        """Ends the process with SIGKILL. The daemon stays down until `start`."""
        return self._end(Kind.KILL, signal.SIGKILL)

    def stop(self) -> Fault:
        """Ends the process with SIGTERM. The daemon stays down until `start`."""
        return self._end(Kind.STOP, signal.SIGTERM)

    def _end(self, kind: Kind, number: signal.Signals) -> Fault:
        fault = self._begin(FaultRecord(kind, self.id))
        processes.end(self._control, self.id, number)
        self.thaw()
        return fault

    def start(self) -> None:
        """Starts the daemon after `kill` or `stop`, and waits until it listens."""
        self._control.running_record()
        self._heal(Kind.KILL, Kind.STOP)
        processes.start(self._control, self.id)

    def freeze(self) -> Fault:
        """Stops the process with SIGSTOP until `thaw`. Its connections stay open and silent."""
        control = self._control
        if any(fault.kind in (Kind.KILL, Kind.STOP) for fault in self.faults):
            raise ClusterError(f"{self.id} is down, so it can't be frozen")
        process = control.wait_for(f"{self.id} to run", lambda: control.process(self.id))
        fault = self._begin(FaultRecord(Kind.FREEZE, self.id))
        process.send(signal.SIGSTOP)
        control.wait_for(f"{self.id} to freeze", lambda: process.is_stopped)
        return fault

    def thaw(self) -> None:
        self._heal(Kind.FREEZE)

    # Faults of the network and of calls.

    def partition(self) -> Fault:
        """Ends all TCP connections of the daemon, and lets new ones fail in both directions."""
        return self._begin(FaultRecord(Kind.PARTITION, self.id))

    def delay(self, seconds: float) -> Fault:
        """Delays each RPC call, HTTP request and block transfer that the daemon receives."""
        if not 0 < seconds <= DELAY_MAX_S:
            raise ClusterError(f"a delay must be above 0 and at most {DELAY_MAX_S} s: {seconds}")
        return self._begin(FaultRecord(Kind.DELAY, self.id, seconds=seconds))

    def drop_replies(self, method: str, *, count: int = 1) -> Fault:
        """Carries out the next calls of an RPC method, and then closes the connection instead of
        replying."""
        self._check_calls(method, count)
        return self._begin(FaultRecord(Kind.DROP_REPLIES, self.id, method=method, count=count))

    def fail_calls(
        self,
        method: str,
        exception: str = "java.io.IOException",
        *,
        message: str = "A test has injected this error",
        count: int = 1,
    ) -> Fault:
        """Answers the next calls of an RPC method with an exception, without carrying them out.
        `exception` is a Java class; the package can be left out for those that hdfsd knows."""
        self._check_calls(method, count)
        record = FaultRecord(
            Kind.FAIL_CALLS,
            self.id,
            method=method,
            count=count,
            exception=_java_class(exception),
            message=message,
        )
        return self._begin(record)

    def _check_calls(self, method: str, count: int) -> None:
        served = [name for p in SERVED.get(self.role, ()) for name in services.PROTOCOLS[p].methods]
        if method not in served:
            similar = get_close_matches(method, served) or ["none"]
            raise ClusterError(
                f"{self.id} serves no method {method!r}; similar names: {', '.join(similar)}"
            )
        if count < 1:
            raise ClusterError(f"the count of calls must be at least 1: {count}")

    # Healing.

    @property
    def faults(self) -> list[Fault]:
        """The daemon's faults that have not been healed, the oldest first."""
        return [fault for fault in in_effect(self._control) if fault.daemon == self.id]

    def heal(self) -> None:
        """Heals all faults of this daemon."""
        heal_all(self.faults)

    def _heal(self, *kinds: Kind) -> None:
        heal_all([fault for fault in self.faults if fault.kind in kinds])

    def _begin(self, record: FaultRecord) -> Fault:
        if self.role == "kdc" and record.kind in INJECTED:
            raise ClusterError("the KDC is MIT's program: it can only be killed, stopped or frozen")
        return begin(self._control, record)


def _java_class(name: str) -> str:
    known = {
        re.split(r"[.$]", full)[-1]: full for full in ("java.io.IOException", *RemoteFault.registry)
    }
    if name not in known and not JAVA_CLASS.fullmatch(name):
        raise ClusterError(f"{name!r} is not a known exception: give a Java class with its package")
    return known.get(name, name)
