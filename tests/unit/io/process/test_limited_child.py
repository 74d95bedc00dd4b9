"""A child that takes too much memory is ended, and its parent says why."""

from __future__ import annotations

import os
import signal
from pathlib import Path

import pytest

from hdfsd.io.process import limited_child
from hdfsd.io.process.limited_child import ChildStopped, Progress, run_limited

MIB = 1 << 20


def hold_memory(progress: Progress) -> int:
    progress("pid", 0, os.getpid())
    data = b"x" * (100 * MIB)
    signal.pause()
    return len(data)


def test_the_result_and_the_progress_arrive() -> None:
    def work(progress: Progress) -> str:
        progress("step", 0, 2)
        return Path("/proc/self/oom_score_adj").read_text()

    steps = []
    assert run_limited(work, 100 * MIB, lambda *step: steps.append(step)) == "1000\n"
    assert steps == [("step", 0, 2)]


def test_a_child_above_its_limit_is_ended() -> None:
    with pytest.raises(ChildStopped, match="limit of 20 MiB"):
        run_limited(hold_memory, 20 * MIB, lambda *step: None)


def test_a_child_yields_to_other_programs(monkeypatch: pytest.MonkeyPatch) -> None:
    pids = []
    monkeypatch.setattr(limited_child, "free_bytes", lambda: (200 if pids else 1000) * MIB)
    with pytest.raises(ChildStopped, match="became short"):
        run_limited(hold_memory, 750 * MIB, lambda title, done, pid: pids.append(pid))
    assert not Path(f"/proc/{pids[0]}").exists()


def test_a_killed_child_is_reported() -> None:
    with pytest.raises(ChildStopped, match="status -9"):
        run_limited(hold_memory, 750 * MIB, lambda title, done, pid: os.kill(pid, signal.SIGKILL))
