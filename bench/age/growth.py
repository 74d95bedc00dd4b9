"""Adapter. Checks that no daemon grows under mixed work on a constant number of files.

Clients write, read, rename, list and delete, and the memory of each daemon is printed every minute.
The retry cache and the cache of recent edits are configured to be full after two minutes.
"""

from __future__ import annotations

import json
import random
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from time import monotonic, sleep

from hdfs_native import Client, WriteOptions

from bench.servers.clusters import HdfsdCluster

WORKERS = 4
FILES = 250
"""The number of files of each worker."""
SETTLED_MINUTES = 2
TOLERANCE = 1.1
"""Python's own memory varies by some percent. A leak of 1 KiB a call would double a daemon."""
PAUSE_S = 0.05
"""The pause between two rounds of a client. The number of calls matters, not their rate."""
KEYS = (
    "dfs.namenode.retrycache.expirytime.millis=60000",
    "dfs.journalnode.edit-cache-size.bytes=1048576",
    "dfs.ha.log-roll.period=30s",
    "dfs.namenode.checkpoint.period=60s",
    "dfs.namenode.checkpoint.check.period=10s",
)


def work(conf: Path, worker: int, end: float) -> int:
    """Runs one client until `end`; returns its number of rounds."""
    chance, client = random.Random(worker), Client(config_dir=str(conf))
    directory = f"/soak/{worker}"
    for number in range(FILES):
        write(client, f"{directory}/{number}", chance)
    rounds = 0
    while monotonic() < end:
        path = f"{directory}/{chance.randrange(FILES)}"
        client.read(path).read()
        client.rename(path, f"{path}.moved")
        client.delete(f"{path}.moved")
        write(client, path, chance)
        client.get_file_info(path)
        if rounds % 50 == 0:
            assert len(list(client.list_status(directory))) == FILES
        rounds += 1
        sleep(PAUSE_S)
    return rounds


def write(client: Client, path: str, chance: random.Random) -> None:
    with client.create(path, WriteOptions(overwrite=True)) as file:
        file.write(chance.randbytes(chance.randrange(1, 20_000)))


def memory_kib(cluster: HdfsdCluster) -> dict[str, int]:
    """Returns the memory of each daemon; a shared page is divided among its processes."""
    command = [sys.executable, "-m", "hdfsd.cli.main", "cluster", "status", "--json"]
    done = subprocess.run(
        [*command, "--dir", str(cluster.conf.parent)], capture_output=True, check=True
    )
    return {row["id"]: row["pss_kib"] for row in json.loads(done.stdout)}


def soak(cluster: HdfsdCluster, minutes: int) -> list[dict[str, int]]:
    """Takes a sample every minute."""
    began = monotonic()
    end, samples = began + 60 * minutes, []
    with ThreadPoolExecutor(WORKERS) as pool:
        workers = [pool.submit(work, cluster.conf, number, end) for number in range(WORKERS)]
        for minute in range(1, minutes + 1):
            sleep(max(0.0, began + 60 * minute - monotonic()))
            samples.append(memory_kib(cluster))
            row = "  ".join(f"{name} {kib / 1024:.1f}" for name, kib in samples[-1].items())
            sys.stdout.write(f"{minute:3} min, MiB: {row}\n")
            sys.stdout.flush()
        rounds = sum(worker.result() for worker in workers)
    sys.stdout.write(f"{rounds} files were read, renamed, deleted and written again\n")
    return samples


def has_grown(minutes: int) -> bool:
    """Returns whether a daemon is larger at the end than after SETTLED_MINUTES."""
    cluster = HdfsdCluster(*(f"-D{key}" for key in KEYS))
    try:
        cluster.start()
        samples = soak(cluster, minutes)
    finally:
        cluster.close()
    # While a NameNode writes an image, a child process shares its memory: its part looks smaller.
    settled = {name: max(s[name] for s in samples[:SETTLED_MINUTES]) for name in samples[0]}
    last = {name: median(s[name] for s in samples[-3:]) for name in samples[0]}
    grown = {name: kib for name, kib in last.items() if kib > TOLERANCE * settled[name]}
    for name, kib in grown.items():
        sys.stdout.write(f"{name} grew from {settled[name]} to {kib} KiB\n")
    return bool(grown)
