"""Fetches in threads, of which a hanging one holds up no other."""

from __future__ import annotations

import asyncio
import subprocess
import sys
import threading

import pytest

from hdfsd.base.last_good import Fetched
from hdfsd.io.renewals import Renewed, health_of_services
from tests.support.waiting import PATIENCE_S


def test_a_hanging_fetch_holds_up_neither_another_key_nor_the_last_good_value() -> None:
    asked: list[str] = []
    released = threading.Event()

    def fetch(key: str) -> Fetched[int]:
        asked.append(key)
        if (count := asked.count(key)) > 1:
            assert released.wait(PATIENCE_S)
        return Fetched(count, fresh_ms=0)

    renewed = Renewed("a test", fetch)
    assert [renewed.request(key).result(PATIENCE_S) for key in "aaab"] == [1, 1, 1, 1]
    renewal = renewed.refuse("a")
    released.set()
    assert renewal is not None
    assert renewal.result(PATIENCE_S) == 2


def test_a_caller_without_a_value_gets_the_error() -> None:
    def fetch(key: str) -> Fetched[int]:
        raise OSError(f"{key} is refused")

    renewed = Renewed("a failing service", fetch)
    with pytest.raises(OSError, match="a is refused"):
        asyncio.run(renewed.get("a"))
    assert health_of_services()["a failing service"].reason == "a is refused"


def test_a_limit_of_threads_is_an_error_of_the_fetch(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    renewed: Renewed[str, int] = Renewed("DNS", lambda _: Fetched(1, 1_000))
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", refuse)
        with pytest.raises(OSError, match="DNS can't be asked"):
            renewed.request("a").result()
    assert renewed.request("a").result(PATIENCE_S) == 1


LATE_FETCH = """
from hdfsd.io.renewals import Renewed

class OpenFile:
    renewed = Renewed("key store", str)

    def __del__(self):
        print(self.renewed.request("a").exception())

file = OpenFile()
"""


def test_a_fetch_during_the_exit_of_the_interpreter_fails_instead_of_hanging() -> None:
    printed = subprocess.check_output([sys.executable, "-c", LATE_FETCH], timeout=PATIENCE_S)
    assert printed.startswith(b"key store can't be asked: ")
