"""When a mount syncs the finished blocks. tests/sim/test_late_syncs.py tests the sync itself."""

from __future__ import annotations

from contextlib import closing

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.mount import write_back
from hdfsd.mount.write_back import WriteBack
from tests.support.waiting import PATIENCE_S, wait_for

FILE, OTHER = ("hdfs://east", 1), ("hdfs://west", 1)


class Block:
    def __init__(self, *, is_lost: bool = False) -> None:
        self.is_lost, self.attempts = is_lost, 0

    def sync(self, path: str) -> None:
        self.attempts += 1
        if self.is_lost:
            raise IOFault("lost")


def test_fsync_takes_one_file_and_the_end_takes_the_rest(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(write_back, "DELAY_S", 3600)
    blocks = Block(), Block()
    with closing(WriteBack(PATIENCE_S)) as waiting:
        for file, block in zip((FILE, OTHER), blocks):
            waiting.add(file, block)
        waiting.sync(FILE, "/f")
        assert [block.attempts for block in blocks] == [1, 0]
    assert [block.attempts for block in blocks] == [1, 1]


def test_fsync_reports_a_failure_of_the_background(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(write_back, "DELAY_S", 0.01)
    with closing(WriteBack(PATIENCE_S)) as waiting:
        waiting.add(FILE, lost := Block(is_lost=True))
        wait_for("a sync", lambda: lost.attempts)
        with pytest.raises(IOFault):
            waiting.sync(FILE, "/f")
    assert lost.attempts == 2
    assert "has failed: " in caplog.text
