"""Adapter. Measures the write outage of each cause of a failover with each of the four locks.

`make bench-lock-outages` runs one cluster for each lock, side by side, because they mostly wait for
time-outs. It needs root, for network namespaces, and the programs of `make test-packages`.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.system.lock_site import CAUSES, LOCKS, LockSite, causes_of

ZOOKEEPER = [
    *("java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"),
    *("-cp", "/usr/share/java/zookeeper.jar", "org.apache.zookeeper.server.ZooKeeperServerMain"),
]


def measure(lock: str) -> None:
    with tempfile.TemporaryDirectory(prefix="hdfsd-locks-") as root:
        with LockSite(Path(root), lock, ZOOKEEPER) as site:
            for name in causes_of(lock):
                print(f"{lock:<11} {name:<19} {site.suffer(CAUSES[name]):6.2f} s", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=LOCKS)
    if only := parser.parse_args().only:
        measure(only)
        return 0
    # A process can have only one set of network namespaces.
    command = [sys.executable, "-m", "bench.experiments.lock_outages", "--only"]
    runs = [subprocess.Popen([*command, lock]) for lock in LOCKS]
    return max(abs(run.wait()) for run in runs)


if __name__ == "__main__":
    sys.exit(main())
