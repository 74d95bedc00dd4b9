"""Adapter. Starts single NameNodes from the images of a new and an old cluster."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from statistics import median

from bench.age.comparison import Comparison
from bench.servers.single_namenode import HdfsdSide, Side
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support.aged.history import History
from tests.support.aged.storage import write_images

SETTLE_S = 1.0


def compare(old: History, sides: Sequence[type[Side]], rounds: int) -> Iterator[Comparison]:
    """Yields the start time and the whole memory of each side. Only hdfsd's starts are repeated."""
    histories = History.of_new_cluster(old.files), old
    namespaces = {history: history.namespace(time.time_ns() // 10**6) for history in histories}
    for kind in sides:
        is_ours = kind is HdfsdSide
        found = [_start(kind, *pair, rounds if is_ours else 1) for pair in namespaces.items()]
        seconds, mib = zip(*found, strict=True)
        what = f"{kind.name}'s NameNode with {old.files:,} files: memory, MiB"
        yield Comparison(what, *mib, 1.25 if is_ours else None)
        yield Comparison("… start, s", *seconds, 1.5 if is_ours else None)


def _start(
    kind: type[Side], history: History, namespace: Namespace, rounds: int
) -> tuple[float, float]:
    """Returns the medians of the seconds until the NameNode serves, and of its memory in MiB."""
    times, sizes = [], []
    with kind.formatted() as side:
        write_images(namespace, [history.last_txid], [side.current])
        for _ in range(rounds):
            with side.running(history.path(history.files - 1)) as seconds:
                time.sleep(SETTLE_S)
                times.append(seconds)
                sizes.append(side.needed_mib())
    return median(times), median(sizes)
