"""Adapter. Ends and starts the process of one daemon, through the cluster's launcher."""

from __future__ import annotations

import signal
from collections.abc import Iterator
from contextlib import contextmanager

import psutil

from hdfsd.testing.control import Control
from hdfsd.testing.errors import ClusterError
from hdfsd.testing.faults import ProcessFaults
from hdfsd.testing.injection.records import Kind
from hdfsd.testing.logs import storage_errors
from hdfsd.testing.minicluster.processes import is_listening

REFUSALS_MAX = 5
"""The number of starts that must end with a StorageError before waiting is given up."""


def end(control: Control, daemon_id: str, number: signal.Signals) -> None:
    """Ends a daemon and keeps it down. Returns when its sockets are closed."""
    ProcessFaults(str(control.directory)).hold(daemon_id)
    signalled = set()

    def has_ended() -> bool:
        # The launcher forgets a process when it has reaped it, and its sockets live until then.
        entry = control.record().running.get(daemon_id)
        if entry is not None and entry.process not in signalled:
            signalled.add(entry.process)
            entry.process.send(number)
            entry.process.send(signal.SIGCONT)
        return entry is None or not psutil.pid_exists(entry.process.pid)

    control.wait_for(f"the end of {daemon_id}", has_ended)


def start(control: Control, daemon_id: str) -> None:
    """Lets the launcher start a daemon, and waits until it listens. A daemon with a failed volume
    or without a network may never listen, so that one is not waited for. Raises ClusterError if the
    daemon keeps refusing its storage."""
    ProcessFaults(str(control.directory)).release(daemon_id)
    kinds = {record.kind for record in control.ledger.read().values() if record.daemon == daemon_id}
    if kinds.isdisjoint((Kind.FAIL_VOLUME, Kind.PARTITION)):
        port = control.plan.find(daemon_id).last_port
        log_path = control.directory / "logs" / f"{daemon_id}.log"
        offset = log_path.stat().st_size if log_path.exists() else 0

        def listens() -> bool:
            if control.process(daemon_id) and is_listening(port):
                return True
            if len(refusals := storage_errors(log_path, offset)) >= REFUSALS_MAX:
                raise ClusterError(f"{daemon_id} does not start: {refusals[-1]}")
            return False

        control.wait_for(f"{daemon_id} to listen", listens)


@contextmanager
def stopped(control: Control, daemon_id: str) -> Iterator[None]:
    """Stops a daemon for a block, and starts it afterwards unless a fault keeps it down."""
    end(control, daemon_id, signal.SIGTERM)
    try:
        yield
    finally:
        records = control.ledger.read().values()
        if not any(r.daemon == daemon_id and r.kind in (Kind.KILL, Kind.STOP) for r in records):
            start(control, daemon_id)
