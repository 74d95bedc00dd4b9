"""Adapter. `make demo`: kills a cluster's active NameNode during a write and reads the file back.

It tells each step as it happens. With `--log`, a timeline with the daemons' log lines follows.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from datetime import datetime
from pathlib import Path
from typing import Any

from hdfsd.fsspec import HdfsdFileSystem
from hdfsd.testing import Cluster

FILE_BYTES = 64 << 20
CHUNK_BYTES = 1 << 20
KILL_AFTER_BYTES = FILE_BYTES // 4
LOG_LINE = re.compile(r"(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}) \w+ (hdfsd\.\S+): (.*)")
WORTH_TELLING = re.compile(
    r"ended: killed|health is now|election:|be fenced|epoch \d|→|Successfully transitioned"
    r"|is active at txid"
)


class Timeline:
    """Events with their wall-clock times."""

    def __init__(self) -> None:
        self.rows: list[tuple[float, str, str]] = []

    def note(self, who: str, what: str) -> None:
        """Records a step of this program, now."""
        self.rows.append((time.time(), who, what))

    def tell(self, what: str) -> None:
        """Records a step and prints it."""
        self.note("demo", what)
        print(what, flush=True)

    def read_logs(self, directory: Path, since: float) -> None:
        """Adds the daemons' log lines about the failover."""
        for path in sorted(directory.glob("*.log")):
            for line in path.read_text("utf-8", "replace").splitlines():
                match = LOG_LINE.match(line)
                if match is None or not WORTH_TELLING.search(match[3]):
                    continue
                when = datetime.strptime(match[1], "%Y-%m-%d %H:%M:%S,%f").timestamp()
                if when >= since - 0.001:
                    self.rows.append((when, path.stem, match[3]))

    def show(self, zero: float) -> None:
        """Prints all events in order, in milliseconds from `zero`."""
        for when, who, what in sorted(self.rows, key=lambda row: row[0]):
            print(f"{(when - zero) * 1000:>9.0f} ms  {who:<9} {what[:110]}")


def hdfsd(*arguments: str) -> str:
    """Runs our command line; ends the demo when it fails."""
    command = [sys.executable, "-m", "hdfsd.cli.main", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"hdfsd {' '.join(arguments)}: {done.stderr.strip()}")
    return done.stdout


def active(directory: Path) -> dict[str, Any]:
    """The status row of the active NameNode."""
    rows = json.loads(hdfsd("cluster", "status", "--json", "--dir", str(directory)))
    found: dict[str, Any] = next(row for row in rows if row["state"] == "active")
    return found


def write_and_kill(client: HdfsdFileSystem, victim: dict[str, Any], timeline: Timeline) -> str:
    """Writes a file and kills the active NameNode meanwhile; returns the file's checksum."""
    digest = hashlib.sha256()
    timeline.tell(f"A client begins to write a file of {FILE_BYTES >> 20} MiB.")
    with client.open("/demo/file", "wb") as target:
        for written in range(0, FILE_BYTES, CHUNK_BYTES):
            if written == KILL_AFTER_BYTES:
                os.kill(victim["pid"], signal.SIGKILL)
                timeline.tell(f"Killed {victim['id']} with kill -9 after {written >> 20} MiB.")
            chunk = os.urandom(CHUNK_BYTES)
            digest.update(chunk)
            target.write(chunk)
    timeline.tell("The client has written the rest and closed the file, without an error.")
    return digest.hexdigest()


def read_back(client: HdfsdFileSystem, timeline: Timeline) -> str:
    """The checksum of the file as it is read back."""
    digest = hashlib.sha256(client.cat_file("/demo/file"))
    timeline.tell("The client has read the file back.")
    return digest.hexdigest()


def main() -> int:
    """Returns 0 when the file is intact and another NameNode is active."""
    parser = argparse.ArgumentParser(description="Shows a failover during a write.")
    parser.add_argument("--log", action="store_true", help="also print the daemons' log lines")
    options = parser.parse_args()
    directory = Path(tempfile.mkdtemp(prefix="hdfsd-demo-"))
    timeline = Timeline()
    began = time.time()
    timeline.tell("Starting 2 NameNodes, 3 JournalNodes and 3 DataNodes on this machine.")
    try:
        hdfsd("cluster", "up", "--dir", str(directory))
        timeline.tell(f"The cluster takes writes after {time.time() - began:.1f} s.")
        client = Cluster.attach(directory).fs
        client.mkdir("/demo")
        timeline.note("client", "the first write is acknowledged")
        victim = active(directory)
        timeline.tell(f"{victim['id']} is the active NameNode, and the other one stands by.")
        written = write_and_kill(client, victim, timeline)
        killed = next(when for when, _, what in timeline.rows if what.startswith("Killed"))
        timeline.tell(f"The file was complete {time.time() - killed:.1f} s after the kill.")
        successor = active(directory)
        timeline.tell(f"{successor['id']} is the active NameNode now.")
        read = read_back(client, timeline)
        timeline.read_logs(directory / "logs", killed)
    finally:
        hdfsd("cluster", "down", "--dir", str(directory))
        shutil.rmtree(directory)
    if read == written:
        print("The file is intact: it has the SHA-256 of the bytes that were written.")
    else:
        print(f"THE FILE DIFFERS: its SHA-256 is {read} instead of {written}.")
    if successor["id"] == victim["id"]:
        print(f"But {victim['id']}, which was killed, is active again: nobody took over.")
    if options.log:
        timeline.show(began)
    else:
        print("The cluster is removed. `make demo LOG=1` also shows what the daemons log.")
    return 0 if read == written and successor["id"] != victim["id"] else 1


if __name__ == "__main__":
    sys.exit(main())
