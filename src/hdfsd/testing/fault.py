"""Adapter. A fault that is in effect, and how each kind of fault is healed."""

from __future__ import annotations

import signal
from typing import Self

from hdfsd.testing import namespace, processes, replicas
from hdfsd.testing.control import Control
from hdfsd.testing.errors import ClusterError
from hdfsd.testing.injection.records import INJECTED, OF_CALLS, FaultRecord, Kind


class Fault:
    """A fault that lasts until `heal`, or until the end of its `with` block."""

    def __init__(self, control: Control, name: str, record: FaultRecord) -> None:
        self._control = control
        self._name = name
        self._record = record

    @property
    def kind(self) -> str:
        """The name of the fault's subcommand of `hdfsd cluster`, such as `drop-replies`."""
        return self._record.kind.value

    @property
    def daemon(self) -> str | None:
        """The id of the affected daemon, or None for a fault of the whole cluster."""
        return self._record.daemon or None

    @property
    def hits(self) -> int:
        """The number of calls that `drop_replies` or `fail_calls` has affected so far."""
        return self._control.ledger.hits(self._name)

    def heal(self) -> None:
        """Ends the fault, unless it has been healed already."""
        control, record = self._control, self._record
        if not control.ledger.has(self._name):
            return
        if record.kind in INJECTED:
            control.ledger.remove(self._name)
            _await_daemon(control, record.daemon, self._name, carries_out=False)
        if control.record().is_up:
            _undo(control, record)
        control.ledger.remove(self._name)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.heal()

    def __str__(self) -> str:
        return str(self._record)

    def __repr__(self) -> str:
        return f"<Fault {self}>"


def begin(control: Control, record: FaultRecord) -> Fault:
    """Records a fault. If its daemon has to carry it out, waits until the daemon does."""
    allowed = control.running_record().mode.faults
    if record.kind in INJECTED and not allowed:
        raise ClusterError(
            f"{record.kind} acts inside of a daemon, so the cluster must ask for it:"
            " use Cluster(faults=True) or hdfsd cluster up --faults"
        )
    control.was_disturbed = True
    name = control.ledger.add(record)
    if record.kind in INJECTED:
        _await_daemon(control, record.daemon, name, carries_out=True)
    return Fault(control, name, record)


def in_effect(control: Control) -> list[Fault]:
    return [Fault(control, name, record) for name, record in control.ledger.read().items()]


def heal_all(faults: list[Fault]) -> None:
    """Heals the faults in the order of their kinds: the later kinds need daemons that answer."""
    order = [kind.value for kind in _HEALING_ORDER]
    for fault in sorted(faults, key=lambda fault: order.index(fault.kind)):
        fault.heal()


_FIRST = (Kind.PARTITION, Kind.DELAY, *sorted(OF_CALLS), Kind.FREEZE, Kind.FAIL_VOLUME)
_HEALING_ORDER = (*_FIRST, *(kind for kind in Kind if kind not in _FIRST))


def _await_daemon(control: Control, daemon_id: str, name: str, *, carries_out: bool) -> None:
    """Waits until the daemon has noticed a change. A stopped one reads the ledger at its start."""

    def has_noticed() -> bool:
        confirmed = name in control.ledger.confirmed(daemon_id)
        return confirmed == carries_out or not control.is_awake(daemon_id)

    control.wait_for(f"{daemon_id} to notice a change of its faults", has_noticed)


def _undo(control: Control, record: FaultRecord) -> None:
    match record.kind:
        case Kind.KILL | Kind.STOP:
            processes.start(control, record.daemon)
        case Kind.FREEZE:
            if (process := control.process(record.daemon)) is not None:
                process.send(signal.SIGCONT)
                control.wait_for(f"{record.daemon} to continue", lambda: not process.is_stopped)
        case Kind.FAIL_VOLUME:
            with processes.stopped(control, record.daemon):
                pass  # A DataNode takes a repaired volume back when it starts.
        case Kind.CORRUPT_REPLICA | Kind.LOSE_REPLICA:
            with processes.stopped(control, record.daemon):
                replicas.restore(control, record)
        case Kind.SAFE_MODE:
            namespace.leave_safe_mode(control)
        case Kind.EXPIRE_LEASE:
            namespace.wait_until_closed(control, record.path)
