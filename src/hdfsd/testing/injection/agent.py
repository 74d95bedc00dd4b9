"""Adapter. Makes a daemon carry out the faults of its cluster's ledger (D21).

The launcher calls `install` in a forked child before the daemon starts. It wraps the few classes
through which the daemon reaches the network and its volumes, so daemons have no code for faults.
"""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Mapping

from hdfsd.testing.injection import calls, links, volumes
from hdfsd.testing.injection.current import CurrentFaults
from hdfsd.testing.injection.ledger import Ledger
from hdfsd.testing.injection.records import FaultRecord

log = logging.getLogger(__name__)

POLL_S = 0.025


def install(directory: str, daemon_id: str, role: str) -> None:
    ledger = Ledger(directory)
    faults = CurrentFaults(ledger, daemon_id)
    calls.install(faults)
    enforcers = [links.install(faults)]
    if role == "datanode":
        enforcers.append(volumes.install(faults, directory))
    agent = _Agent(ledger, daemon_id, faults, enforcers)
    agent.step()
    threading.Thread(target=agent.run, name="faults", daemon=True).start()


class _Agent:
    def __init__(
        self,
        ledger: Ledger,
        daemon_id: str,
        faults: CurrentFaults,
        enforcers: list[Callable[[], None]],
    ) -> None:
        """`enforcers` apply the faults to the connections and volumes that exist already."""
        self._ledger = ledger
        self._daemon_id = daemon_id
        self._faults = faults
        self._enforcers = enforcers
        self._names: list[str] | None = None

    def run(self) -> None:
        while True:
            time.sleep(POLL_S)
            try:
                self.step()
            except OSError as error:
                log.debug("the faults can't be read: %s", error)

    def step(self) -> None:
        names, before = self._ledger.names(), self._faults.records
        if names != self._names:
            self._faults.refresh()
            self._log_changes(before)
        for enforce in self._enforcers:
            enforce()
        if names != self._names:
            self._ledger.confirm(self._daemon_id, self._faults.records)
            self._names = names

    def _log_changes(self, before: Mapping[str, FaultRecord]) -> None:
        now = self._faults.records
        for name in sorted(before.keys() - now.keys()):
            log.info("a test has healed this fault: %s", before[name])
        for name in sorted(now.keys() - before.keys()):
            log.warning("a test has injected this fault: %s", now[name])
