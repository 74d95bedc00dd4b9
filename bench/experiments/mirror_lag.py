"""Adapter. Measures the lag of `hdfsd mirror` with a million files: `make bench-mirror-lag`.

Both clusters start from the same image of empty files, which stands for the mirror's first round.
Then clients write, rename, change and delete files all over the tree, in equal shares.
"""

from __future__ import annotations

import argparse
import os
import random
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import replace
from statistics import median
from time import monotonic, sleep

from bench.experiments.full_namespace import LargeCluster
from bench.report import pages
from bench.report.figures import markdown
from bench.servers.many_files import ManyFiles
from hdfsd.testing.minicluster.processes import pss_kib
from hdfsd.tools.copying.places import Place
from hdfsd.tools.mirror.pairing import state_of
from hdfsd.tools.mirror.records import Records
from hdfsd.tools.mirror.state import State
from hdfsd.tools.mirror.target import now_ms
from tests.support.real.commands import HDFSD
from tests.support.real.trees import conf_for, root_of
from tests.support.waiting import wait_for

CLIENTS = 4


def pair_up(source: Place, target: Place) -> None:
    """Gives two equal trees the snapshots and the state of a finished round."""
    state = State(source=str(source), job="bench", is_raw=True, current_ms=now_ms())
    name = state.next_name(now_ms())
    for side in (source, target):
        wait_for("a DataNode", lambda side=side: side.hdfs.capacity().remaining)
        side.hdfs.snapshots.allow(side.path)
        side.hdfs.snapshots.create(side.path, name)
    Records(target).directory.handle.make_directory()
    Records(target).save(replace(state, last=name, current_ms=now_ms()))


def change(source: Place, paths: list[str], pause_s: float) -> None:
    with closing(source.clients):
        hdfs, began_s = source.hdfs, monotonic()
        for number, path in enumerate(paths):
            sleep(max(0, began_s + number * pause_s - monotonic()))
            call, *arguments = (
                (hdfs.write, f"{path}-new", iter([os.urandom(4096)]), False),
                (hdfs.move, path, f"{paths[number - 1]}-moved"),
                (hdfs.set_mode, path, 0o600),
                (hdfs.delete, path, False),
            )[number % 4]
            call(*arguments)


def measure(files: int, rate: int, seconds: int) -> list[str]:
    many = ManyFiles(files, empty_count=files)
    with ExitStack() as stack:
        addresses = {}
        for name in ("east", "west"):
            large = LargeCluster(early=True)
            stack.enter_context(closing(large.cluster))
            large.fill(many)
            large.wait_ready()
            addresses[name] = large.cluster.namenodes
        conf = conf_for(large.cluster.directory / "both", addresses)
        source = stack.enter_context(root_of(conf)) / "bench"
        target = source.clients.place("hdfs://west/bench")
        pair_up(source, target)
        command = [*HDFSD, "--config", str(conf), "mirror", str(source), str(target)]
        mirror = stack.enter_context(subprocess.Popen(command))
        stack.callback(mirror.terminate)
        paths = [many.path(one) for one in random.Random(1).sample(range(files), rate * seconds)]
        lags_s, began_s = [], monotonic()
        with ThreadPoolExecutor(CLIENTS) as pool:
            shares = (paths[first::CLIENTS] for first in range(CLIENTS))
            clients = [pool.submit(change, source, share, CLIENTS / rate) for share in shares]
            while not all(client.done() for client in clients):
                lags_s.append(state_of(target).lag_s(now_ms()))
                sleep(0.2)
        for client in clients:
            client.result()
        reached, ended_ms = len(paths) / (monotonic() - began_s), now_ms()
        wait_for("the last round", lambda: state_of(target).current_ms > ended_ms)
        memory = f"{(pss_kib(mirror.pid) or 0) / 1024:.0f} MiB"
    return [
        f"{files:,}",
        f"{reached:.0f}",
        f"{median(lags_s):.1f} s",
        f"{max(lags_s):.1f} s",
        memory,
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--files", type=int, default=1_000_000)
    parser.add_argument("--rate", type=int, default=100, help="changes a second")
    parser.add_argument("--seconds", type=int, default=90)
    options = parser.parse_args()
    titles = ["files", "changes a second", "median lag", "longest lag", "mirror's memory"]
    table = markdown(titles, [measure(options.files, options.rate, options.seconds)])
    pages.show(table)


if __name__ == "__main__":
    main()
