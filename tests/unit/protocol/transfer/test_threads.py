"""Threads and pools at a limit of processes."""

from __future__ import annotations

import threading

import pytest

from hdfsd.protocol.transfer.threads import ThreadPool, repeating_failed_starts, start_thread
from tests.support.thread_limit import at_the_limit
from tests.support.waiting import PATIENCE_S, wait_for


def test_a_daemon_starts_a_thread_as_soon_as_it_can(caplog: pytest.LogCaptureFixture) -> None:
    done: list[int] = []
    with repeating_failed_starts():
        with at_the_limit():
            thread = start_thread("late", done.append, 1)
            wait_for("the warning", lambda: "can't start the thread 'late'" in caplog.text)
            assert thread.is_alive()
            assert not done
        thread.join(PATIENCE_S)
    assert (done, thread.is_alive()) == ([1], False)


def test_other_programs_get_the_error_and_the_work_never_runs() -> None:
    done: list[int] = []
    with ThreadPool(1, "pool") as pool:
        with at_the_limit(), pytest.raises(RuntimeError, match="new thread"):
            pool.submit(done.append, 1)
        pool.submit(done.append, 2)
    assert done == [2]


def test_a_pool_works_with_the_threads_that_it_has_and_grows_later() -> None:
    both = threading.Barrier(2, timeout=PATIENCE_S)
    with repeating_failed_starts(), ThreadPool(2, "pool") as pool:
        first = pool.submit(threading.get_ident).result()
        with at_the_limit():
            assert set(pool.map(lambda _: threading.get_ident(), range(50))) == {first}
        assert sorted(pool.map(lambda _: both.wait(), range(2))) == [0, 1]


def test_a_pool_reports_errors_keeps_its_size_and_can_drop_waiting_work() -> None:
    pool, began, free = ThreadPool(1, "pool"), threading.Event(), threading.Event()
    with pytest.raises(ValueError, match="literal"):
        pool.submit(int, "x").result()
    running = pool.submit(lambda: began.set() or free.wait(PATIENCE_S))
    waiting = pool.submit(int)
    assert began.wait(PATIENCE_S)
    pool.shutdown(wait=False, cancel_futures=True)
    free.set()
    pool.shutdown()
    assert (running.result(), waiting.cancelled()) == (True, True)
    with pytest.raises(RuntimeError, match="after shutdown"):
        pool.submit(int)


def test_the_threads_of_a_dropped_pool_end() -> None:
    thread = ThreadPool(1, "pool").submit(threading.current_thread).result()
    thread.join(PATIENCE_S)
    assert not thread.is_alive()
