"""Porcupine's model accepts what a correct cluster may answer, and nothing else."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.chaos.java_clients import Call
from tests.chaos.linearizability import need_porcupine, violations

pytestmark = pytest.mark.interop

LEGAL = {
    "reads during a set": "1-9 set a, 2-3 read initial, 4-5 read a",
    "a set runs three times before it returns": (
        "1-20 set a, 2-3 read a, 4-5 set b, 6-7 read a, 8-9 set c, 10-11 read c, 21-22 read a"
    ),
    "a long set runs once": "1-9 set a, 2-3 read a, 4-5 set b, 10-11 read b",
    "an unknown set never runs": "1-2 set a unknown, 3-4 read initial",
    "an unknown set runs late": "1-2 set a unknown, 3-4 set b, 5-6 read b, 7-8 read a",
    "an unknown swap never runs": "1-2 swap initial>a unknown, 3-4 swap initial>b, 5-6 read b",
    "an unknown swap explains a refusal": "1-2 swap initial>a unknown, 3-4 swap initial>b refused",
    "a failed read shows nothing": "1-2 set a, 3-4 read x unknown",
}
ILLEGAL = {
    "a stale read": "1-2 set a, 3-4 read initial",
    "reads go back": "1-9 set a, 2-3 read a, 4-5 read initial",
    "a set runs again after it has returned": "1-2 set a, 3-4 set b, 5-6 read a",
    "a repeated set is undone": "1-20 set a, 2-3 set b, 4-5 read a, 6-7 read b",
    "an unknown set is undone": "1-2 set a unknown, 3-4 read a, 5-6 read initial",
    "an unknown set runs early": "3-4 set a unknown, 1-2 read a",
    "a value that nobody wrote": "1-9 set ab, 2-3 read a",
    "two swaps win": "1-3 swap initial>a, 2-4 swap initial>b",
    "a swap is refused by its own first attempt": "3-4 read a, 1-2 swap initial>a refused",
}
"""The report must name a call of the same kind as the last one."""


@pytest.fixture(autouse=True)
def _program() -> None:
    need_porcupine()


def history(text: str, key: str = "/key") -> list[Call]:
    """Parses calls of the form `BEGAN-ENDED KIND [OLD>]VALUE [OUTCOME]`."""
    calls = []
    for number, line in enumerate(text.split(",")):
        times, kind, values, outcome, *_ = *line.split(), "ok"
        began, ended = map(int, times.split("-"))
        old, _, value = values.rpartition(">")
        calls.append(Call(f"client{number}", kind, key, outcome, began, ended, value, old))
    return calls


@pytest.mark.parametrize("name", LEGAL)
def test_a_legal_history_passes(name: str, tmp_path: Path) -> None:
    assert violations(history(LEGAL[name]), tmp_path) == []


@pytest.mark.parametrize("name", ILLEGAL)
def test_an_illegal_history_is_rejected(name: str, tmp_path: Path) -> None:
    calls = history(ILLEGAL[name])
    (found,) = violations(calls + history("1-2 set a, 3-4 read a", "/other"), tmp_path)
    assert found.startswith("/key is not linearizable")
    assert calls[-1].kind in found.partition(";")[0]
    assert Path(found.rpartition("see ")[2]).exists()


def test_a_time_out_is_no_pass(tmp_path: Path) -> None:
    calls = history("".join(f"1-2 set v{number}," for number in range(60)) + "3-4 read x")
    assert violations(calls, tmp_path, timeout_s=0.05) == ["/key is undecided after 50ms"]


def test_an_empty_or_invalid_history_is_no_pass(tmp_path: Path) -> None:
    assert "the history is empty" in violations([], tmp_path)[0]
    assert "invalid call" in violations(history("1-2 set a refused"), tmp_path)[0]
