"""Adapter. Measures how long a change of the JournalNodes delays writes: `make
bench-journal-members`.

One client creates directories without a pause, while the set grows from three to five, shrinks to
three, and has one JournalNode replaced. The figure is the longest call during a command.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from uuid import uuid4

from hdfs_native import Client

from tests.interop.hadoop import Hadoop
from tests.support.real.journal_members import FIRST, SPARE, ChangingCluster


def longest_call_s(cluster: ChangingCluster, client: Client, words: list[str]) -> float:
    longest_s = 0.0
    with ThreadPoolExecutor(1) as pool:
        change = pool.submit(cluster.hdfsd, "journal", *words)
        while not change.done():
            began_s = time.monotonic()
            client.mkdirs(f"/{uuid4()}")
            longest_s = max(longest_s, time.monotonic() - began_s)
        change.result()
    return longest_s


def main() -> int:
    parser = argparse.ArgumentParser(description="Measures the pause of a change of JournalNodes.")
    parser.add_argument("--rounds", type=int, default=5)
    rounds = parser.parse_args().rounds
    pauses: dict[str, list[float]] = {"add": [], "remove": [], "replace": []}
    with tempfile.TemporaryDirectory() as root, Hadoop(Path(root), Path(root)) as processes:
        cluster = ChangingCluster(processes)
        cluster.create()
        old, new = FIRST, SPARE
        client = Client(f"hdfs://{cluster.at('nn1')}")
        client.mkdirs("/first")
        for _ in range(rounds):
            for words in (["add", *new[:2]], ["remove", *old[:2]], ["replace", old[2], new[2]]):
                pauses[words[0]].append(longest_call_s(cluster, client, words))
            old, new = new, old
    for command, found in pauses.items():
        print(f"{command:<8} median {median(found):.3f} s, longest {max(found):.3f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
