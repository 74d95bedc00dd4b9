"""Copies in several threads: all are carried out, and their errors come in order."""

from __future__ import annotations

import threading
from functools import partial

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError
from hdfsd.cli.dfs.copy_base import CopyStopped, CopyThreads
from hdfsd.client.fs.filesystems import FileSystems

CONF = Configuration.parse([], {})
LONG_S = 60


def test_errors_come_in_the_order_of_the_copies() -> None:
    reported: list[str] = []
    second = threading.Event()

    def fail(name: str, waits: threading.Event | None, filesystems: FileSystems) -> None:
        if waits is None:
            second.set()
        else:
            assert waits.wait(LONG_S)
        raise HdfsdError(name)

    with CopyThreads(CONF, 2, 10, lambda error: reported.append(str(error))) as threads:
        threads.submit("a", partial(fail, "first", second))
        threads.submit("b", partial(fail, "second", None))
        threads.finish()
    assert reported == ["first", "second"]


def test_no_more_copies_wait_than_allowed() -> None:
    waiting, most = 0, 0
    lock = threading.Lock()

    def work(filesystems: FileSystems) -> None:
        nonlocal waiting
        with lock:
            waiting -= 1

    with CopyThreads(CONF, 2, 3, lambda _: None) as threads:
        for number in range(50):
            with lock:
                waiting += 1
                most = max(most, waiting)
            threads.submit(str(number), work)
        threads.finish()
    assert waiting == 0
    assert most <= 2 + 3 + 1


def test_an_interruption_stops_running_and_waiting_copies() -> None:
    started, cleaned = threading.Event(), threading.Event()
    ran: list[str] = []

    def endless(filesystems: FileSystems) -> None:
        try:
            for _ in threads.stoppable(iter(lambda: started.set() or b"x", b"")):
                pass
        except CopyStopped:
            cleaned.set()
            raise

    def interrupted() -> None:
        with threads:
            threads.submit("a", endless)
            threads.submit("b", lambda _: ran.append("waited"))
            assert started.wait(LONG_S)
            raise KeyboardInterrupt

    threads = CopyThreads(CONF, 1, 10, lambda _: None)
    with pytest.raises(KeyboardInterrupt):
        interrupted()
    assert cleaned.is_set()
    assert ran == []


def test_a_bug_in_a_copy_is_raised() -> None:
    def bug(filesystems: FileSystems) -> None:
        raise ZeroDivisionError

    with CopyThreads(CONF, 1, 10, lambda _: None) as threads:
        threads.submit("a", bug)
        with pytest.raises(ZeroDivisionError):
            threads.finish()


def test_two_copies_to_one_target_follow_each_other() -> None:
    running, ran = threading.Lock(), []

    def work(filesystems: FileSystems) -> None:
        assert running.acquire(blocking=False)
        ran.append(1)
        running.release()

    with CopyThreads(CONF, 4, 10, lambda _: None) as threads:
        for _ in range(20):
            threads.submit("a", work)
        threads.finish()
    assert len(ran) == 20
