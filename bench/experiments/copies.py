"""Adapter. Compares `hdfsd mount` and `hdfsd distcp` with other programs: `make bench-copies`.

All programs take turns on one cluster of hdfsd. A time runs from a command's start to its end.
"""

from __future__ import annotations

import argparse
import getpass
import os
import subprocess
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from functools import partial
from itertools import repeat
from pathlib import Path
from statistics import median
from tempfile import TemporaryFile
from time import sleep

from bench.clients.shell import duration_s, write_tree
from bench.report import pages
from bench.report.figures import markdown
from bench.servers.clusters import HdfsdCluster
from bench.servers.single_namenode import java
from tests.interop import hadoop
from tests.support.real.commands import HDFSD
from tests.support.real.mounts import is_mounted, mounted
from tests.support.waiting import wait_for

RCLONE = Path(
    os.environ.get("HDFSD_RCLONE") or Path(__file__).parents[2] / ".hadoop/rclone/bin/rclone"
)
LARGE_BYTES, LARGE_FILES = 512 << 20, 2
WARM_BYTES = 4 * LARGE_BYTES
SETTLE_S = 1.5
"""The time that the DataNodes get to delete a copy."""
Commands = Mapping[str, list[str]]


class Copies:
    def __init__(self, cluster: HdfsdCluster, rounds: int) -> None:
        self._cluster, self._rounds, self._local = cluster, rounds, cluster.directory
        self._large = self._local / "large"
        self._large.write_bytes(os.urandom(1 << 20) * (LARGE_BYTES >> 20))
        self._dfs("-mkdir", "/large")
        for number in range(LARGE_FILES):
            self._dfs("-put", str(self._large), f"/large/{number}")

    def _dfs(self, *words: str) -> None:
        duration_s(self._cluster.shell(*words))

    def _warm_memory(self) -> None:
        """Uses and frees page cache. A virtual machine may return idle memory to its host, and the
        first write to such memory would take several times as long as the copy that is measured."""
        with TemporaryFile(dir=self._local) as file:
            file.writelines(repeat(bytes(1 << 20), WARM_BYTES >> 20))

    def _rows(
        self,
        work: str,
        amount: float,
        unit: str,
        commands: Callable[[str], Commands],
        rounds: int = 0,
    ) -> Iterator[list[str]]:
        """Measures the commands for a new name in turns, and compares the first with the others."""
        rates = defaultdict(list)
        for number in range(rounds or self._rounds):
            name = f"copy-{os.urandom(4).hex()}"
            for program, command in commands(name).items():
                os.sync()
                self._warm_memory()
                rates[program].append(amount / duration_s(command))
                print(
                    f"round {number + 1}: {work}, {program}: {rates[program][-1]:.0f}", flush=True
                )
                (self._local / name).unlink(missing_ok=True)
                self._dfs("-rm", "-r", "-f", "-skipTrash", f"/{name}")
                sleep(SETTLE_S)
        first, *_ = rates.values()
        for program, own in rates.items():
            rate = f"{median(own):,.0f} {unit}"
            rate += f" ({min(own):,.0f}–{max(own):,.0f})" if own[1:] else ""
            ratio = "" if own is first else f"{median(first) / median(own):.2f}×"
            yield [work if own is first else "", program, rate, ratio]

    def mounts(self) -> Iterator[list[str]]:
        local, large, shell = self._local, str(self._large), self._cluster.shell
        ours, theirs = local / "hdfsd", local / "rclone"
        conf = f"conf={self._cluster.conf}"
        with mounted({}, "/", ours, conf), self._rclone(theirs):
            yield from self._rows(
                "writing 512 MiB",
                LARGE_BYTES / 1e6,
                "MB/s",
                lambda name: {
                    "`cp` into `hdfsd mount`": ["cp", large, f"{ours}/{name}"],
                    "`hdfsd dfs -put`": shell("-put", large, f"/{name}"),
                    "`cp` into `rclone mount`": ["cp", large, f"{theirs}/{name}"],
                },
            )
            yield from self._rows(
                "reading 512 MiB",
                LARGE_BYTES / 1e6,
                "MB/s",
                lambda name: {
                    "`cp` from `hdfsd mount`": ["cp", f"{ours}/large/0", f"{local}/{name}"],
                    "`hdfsd dfs -get`": shell("-get", "/large/0", f"{local}/{name}"),
                    "`cp` from `rclone mount`": ["cp", f"{theirs}/large/0", f"{local}/{name}"],
                },
            )

    @contextmanager
    def _rclone(self, directory: Path) -> Iterator[None]:
        directory.mkdir()
        login = f"--hdfs-namenode={self._cluster.active()}", f"--hdfs-username={getpass.getuser()}"
        with subprocess.Popen([RCLONE, "mount", "-q", *login, ":hdfs:/", directory]) as process:
            try:
                wait_for("the mount of rclone", lambda: is_mounted(directory))
                yield
            finally:
                process.terminate()

    def distcp(self, files: int) -> Iterator[list[str]]:
        conf, lib = self._cluster.conf, hadoop.jars()
        assert lib is not None
        (conf / "log4j.properties").write_text(hadoop.LOG4J)
        ours = [*HDFSD, "--config", str(conf), "distcp"]
        theirs = java(
            conf,
            *("-cp", f"{conf}:{lib.parent}/distcp/*", f"-Djava.library.path={lib}/native"),
            *("org.apache.hadoop.tools.DistCp", f"-Dhadoop.tmp.dir={self._local}/tmp"),
            f"-Dmapreduce.jobtracker.staging.root.dir={self._local}/staging",
            *("-bandwidth", "100000"),  # Its default would allow only 100 MB/s.
        )
        duration_s([*ours, f"file://{write_tree(self._local, files)}", "/small"])

        def commands(source: str, name: str) -> Commands:
            paths = source, f"/{name}"
            return {"`hdfsd distcp`": [*ours, *paths], "Hadoop's local DistCp": [*theirs, *paths]}

        large = f"copying {LARGE_FILES} files of 512 MiB"
        yield from self._rows(
            large, LARGE_FILES * LARGE_BYTES / 1e6, "MB/s", partial(commands, "/large")
        )
        yield from self._rows(
            f"copying {files:,} files of 4 KiB", files, "/s", partial(commands, "/small"), rounds=1
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--files", type=int, default=10_000, help="the number of small files")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", choices=("mount", "distcp"))
    options = parser.parse_args()
    with closing(HdfsdCluster()) as cluster:
        cluster.start()
        copies = Copies(cluster, options.rounds)
        rows = [] if options.only == "distcp" else list(copies.mounts())
        rows += [] if options.only == "mount" else copies.distcp(options.files)
    table = markdown(["work", "program", "rate", "ratio of the first program"], rows)
    pages.show(table)


if __name__ == "__main__":
    main()
