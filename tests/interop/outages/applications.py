"""Adapter. Runs the applications of the table of outages with one client, and reads their calls.

A program gets a URI, a directory, the IP address of the machine that will fail (the victim), and a
factor for the pauses between its calls. Each worker is a thread with a client of its own. The rows:

    mkdirs        mkdirs in a loop
    new-client    a new client's first call
    read          opening and reading files
    write         writing new files; write-first if the victim was first in a file's pipeline
    hflush        hflush on open files with the victim second and third; hflush-first if first

The program prints `workers COUNT`, then `ROW WORKER BEGIN END OUTCOME` for each call, with
nanoseconds of the monotonic clock. After a byte on standard input, it closes its streams (and
prints `close ERROR` if that fails), reads back all that was acknowledged, and prints
`verified COUNT`.
"""

from __future__ import annotations

import itertools
import sys
from collections import defaultdict

from hdfsd.io.site import read_configuration
from tests.interop.hadoop import ROOT, with_output_in, write_conf
from tests.interop.outages.init_site import CLIENT, NAMESERVICE, PATIENCE_S, InitSite
from tests.interop.outages.pauses import Call

JAVA, OURS, OURS_OLD, NATIVE, WEBHDFS = CLIENTS = (
    "java",
    "hdfsd",
    "hdfsd-old-files",
    "hdfs-native",
    "webhdfs",
)
"""`webhdfs` is Java's client for that scheme. `hdfsd-old-files` has only OLD_KEYS."""
OLD_KEYS = (
    "fs.defaultFS",
    "dfs.nameservices",
    f"dfs.ha.namenodes.{NAMESERVICE}",
    f"dfs.client.failover.proxy.provider.{NAMESERVICE}",
    *(f"dfs.namenode.rpc-address.{NAMESERVICE}.{name}" for name in ("nn1", "nn2")),
)
_NUMBERS = itertools.count()


class Application:
    def __init__(self, site: InitSite, client: str, victim: str, pace: float = 1.0) -> None:
        self.client = client
        scheme = "webhdfs" if client == WEBHDFS else "hdfs"
        directory = f"/outages/{next(_NUMBERS)}"
        words = (f"{scheme}://{NAMESERVICE}", directory, site.machines.hosts[victim], str(pace))
        environment = site.environment
        if client in (JAVA, WEBHDFS):
            command = site.java("OutageRows", *words)
        else:
            kind = NATIVE if client == NATIVE else OURS
            command = [sys.executable, "-m", "tests.interop.outages.python_rows", kind, *words]
        if client == OURS_OLD:
            conf = read_configuration(str(site.conf))
            old = {key: str(conf.get(key)) for key in OLD_KEYS}
            environment["HADOOP_CONF_DIR"] = str(write_conf(site.root / "old-conf", {}, old))
        self._output, self._offset = site.root / f"{client}.calls", 0
        command = with_output_in(self._output, command)
        self.process = site.machines.spawn(
            client, CLIENT, command, env=environment, cwd=ROOT, stdin=True
        )
        self._workers: dict[str, list[Call]] = defaultdict(list)
        self._notes: dict[str, str] = {}

    def workers(self) -> list[list[Call]]:
        """Returns the calls of each worker so far."""
        with open(self._output, "rb") as file:
            file.seek(self._offset)
            text = file.read().rpartition(b"\n")[0]
        self._offset += len(text) + bool(text)
        for first, second, *rest in map(str.split, text.decode().splitlines()):
            if rest:
                began, ended, outcome = rest
                self._workers[second].append(
                    Call(first, int(began) / 1e9, int(ended) / 1e9, outcome)
                )
            else:
                self._notes[first] = second
        return list(self._workers.values())

    def until_working(self) -> None:
        """Waits until each worker has made some calls."""

        def is_working() -> bool:
            warm = sum(len(calls) >= 3 for calls in self.workers())
            return str(warm) == self._notes.get("workers")

        self.process.wait_for("calls of all workers", is_working, PATIENCE_S)

    def finish(self) -> str | None:
        """Ends the program. Returns what has failed, or None if the acknowledged data is whole."""
        if self.process.poll() is None:
            self.process.stdin.write(b"\n")
        self.process.wait(PATIENCE_S)
        self.workers()
        if "verified" not in self._notes:
            return f"{self.client} could not verify its data{self.process.end_of_log()}"
        if "close" in self._notes:
            return f"{self.client} could not close a stream: {self._notes['close']}"
        return None
