"""The threads of shell commands."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Iterator
from contextlib import closing

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError
from hdfsd.tools.console.workers import THREADS, Workers

LONG_S = 60


@pytest.fixture
def workers() -> Iterator[Workers]:
    with closing(Workers(Configuration.parse([]))) as made:
        yield made


def test_map_keeps_the_order_and_takes_few_values_in_advance(workers: Workers) -> None:
    values = itertools.count()
    assert list(itertools.islice(workers.map(str, values), 3)) == ["0", "1", "2"]
    assert next(values) <= 3 + 2 * THREADS


def test_threads_share_only_the_clients_of_hdfs(workers: Workers) -> None:
    def own(uri: str) -> object:
        return workers.filesystems.of(uri)

    def is_shared(uri: str) -> bool:
        return workers.submit(own, uri).result() is own(uri)

    assert (is_shared("hdfs://nn:8020"), is_shared("webhdfs://nn:9870")) == (True, False)


def test_a_stop_ends_running_copies_and_drops_waiting_ones(workers: Workers) -> None:
    started = threading.Event()
    workers.count = 1
    running = workers.submit(all, workers.stoppable(iter(lambda: started.set() or b"x", b"")))
    waiting = workers.submit(str, 1)
    assert started.wait(LONG_S)
    workers.stop(wait=True)
    assert isinstance(running.exception(0), HdfsdError)
    assert waiting.cancelled()
