"""Adapter. The faults that this daemon carries out at the moment."""

from __future__ import annotations

from hdfsd.testing.injection.ledger import Ledger
from hdfsd.testing.injection.records import INJECTED, OF_CALLS, FaultRecord, Kind


class CurrentFaults:
    """One thread calls `refresh`, and any thread may call the other methods."""

    def __init__(self, ledger: Ledger, daemon_id: str) -> None:
        self._ledger = ledger
        self._daemon_id = daemon_id
        self.records: dict[str, FaultRecord] = {}
        """The faults by name. The dictionary is replaced, never changed."""

    def refresh(self) -> None:
        self.records = {
            name: record
            for name, record in self._ledger.read().items()
            if record.daemon == self._daemon_id and record.kind in INJECTED
        }

    def of_kind(self, kind: Kind) -> list[FaultRecord]:
        return [record for record in self.records.values() if record.kind is kind]

    @property
    def is_partitioned(self) -> bool:
        return bool(self.of_kind(Kind.PARTITION))

    @property
    def delay_s(self) -> float:
        return sum(record.seconds for record in self.of_kind(Kind.DELAY))

    def hit(self, method: str) -> FaultRecord | None:
        """Returns the oldest fault that waits for a call of the method, and counts that call."""
        for name, record in self.records.items():
            if record.kind in OF_CALLS and record.method == method:
                if self._ledger.hits(name) < record.count:
                    self._ledger.add_hit(name)
                    return record
        return None
