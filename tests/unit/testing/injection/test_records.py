"""Records of faults, their ledger, and the count of the calls that they affect."""

from __future__ import annotations

from pathlib import Path

from hdfsd.testing.injection.current import CurrentFaults
from hdfsd.testing.injection.ledger import Ledger
from hdfsd.testing.injection.records import FaultRecord, Kind


def test_a_record_reads_like_its_command() -> None:
    assert str(FaultRecord(Kind.DELAY, "nn1", seconds=0.5)) == "delay nn1 0.5 s"
    assert str(FaultRecord(Kind.FILL_VOLUME, "dn1", local_paths=("/v",))) == "fill-volume dn1 /v"
    assert str(FaultRecord(Kind.SAFE_MODE)) == "safe-mode"


def test_a_daemon_uses_up_its_own_faults_in_order_also_across_a_restart(tmp_path: Path) -> None:
    ledger = Ledger(str(tmp_path))
    ledger.directory.mkdir()
    first = FaultRecord(Kind.FAIL_CALLS, "nn1", method="mkdirs", count=2)
    second = FaultRecord(Kind.DROP_REPLIES, "nn1", method="mkdirs", count=1)
    for record in (FaultRecord(Kind.PARTITION, "nn2"), first, second):
        ledger.add(record)
    hits = []
    for _ in range(4):
        faults = CurrentFaults(ledger, "nn1")
        faults.refresh()
        assert not faults.is_partitioned
        assert faults.hit("delete") is None
        hits.append(faults.hit("mkdirs"))
    assert hits == [first, first, second, None]
