"""Adapter. Takes a cluster of an old Hadoop through the steps of `hdfsd migrate check` under a
writer of that version: to hdfsd, back by a rollback, and to hdfsd for good."""

from __future__ import annotations

import json
import random
import re
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path

from tests.interop.clusters import Cluster
from tests.interop.hadoop import FS_SHELL, HADOOP, HDFSD, all_of, controllers_of
from tests.interop.java_writer import JavaWriter
from tests.interop.old_versions.copies import copy_and_mirror_twice
from tests.interop.old_versions.releases import OldHaCluster, old_hadoop
from tests.interop.printed_steps import PATIENCE_S, Json, Operator
from tests.support.real.commands import output_of
from tests.support.real.files import files_in

SOURCE = random.Random(1).randbytes(1 << 20)
FILE_BYTES, RECORD_BYTES = 3000, 100
"""The sizes in MovingClient.java."""
LOGS = ("log0", "log1")
STORED = {
    f"stored/{name}": SOURCE[at : at + 200_000]
    for at, name in enumerate(("kept", "deleted", "appended", "truncated"))
}
SETTINGS = {
    "dfs.replication": "2",
    "dfs.namenode.replication.considerLoad": "false",
    "dfs.namenode.replication.pending.timeout-sec": "15",
    "dfs.namenode.replication.max-streams": "20",
    "dfs.namenode.replication.max-streams-hard-limit": "20",
    "dfs.namenode.replication.work.multiplier.per.iteration": "20",
    "dfs.namenode.checkpoint.txns": "200",
    "dfs.namenode.checkpoint.check.period": "10",
    # Only the printed steps may start a segment.
    "dfs.ha.log-roll.period": "3600",
    # These limits are too long for a loaded machine to reach.
    "hdfsd.ha.heartbeat.timeout": "0",
    "ha.zookeeper.session-timeout.ms": "120000",
    "ha.health-monitor.rpc-timeout.ms": "120000",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "120000",
    "dfs.qjournal.write-txns.timeout.ms": "120000",
    "dfs.qjournal.start-segment.timeout.ms": "120000",
    "dfs.client.block.write.locateFollowingBlock.retries": "9",
    "dfs.client.datanode-restart.timeout": str(PATIENCE_S),
    "dfs.datanode.restart.replica.expiration": str(PATIENCE_S),
    # In a small cluster, a file that stays open needs its restarted DataNodes again.
    "dfs.client.write.exclude.nodes.cache.expiry.interval.millis": "1000",
}


class Move:
    """The move of a running cluster. The nameservices at `urls` all get the same files."""

    def __init__(self, site: Cluster, *urls: str) -> None:
        self._site, self._tops = site, [f"{url}/moved" for url in urls]
        self._writer: JavaWriter | None = None
        self._operator = Operator(site, self._let_writer_work)
        self._files = dict(STORED)
        """The expected content of each file."""
        (site.root / "source").write_bytes(SOURCE)
        for name, data in STORED.items():
            self._dfs("-mkdir -p @/stored")
            self._dfs(f"-D dfs.blocksize=131072 -put - @/{name}", data)
        code, said = self._operator.hdfsd("migrate", "check", "--json")
        assert code == 1, said
        self._plan = json.JSONDecoder().raw_decode(said)[0]  # Standard error follows.
        assert self._plan["canTakeOver"], said
        assert self._plan["rehearsal"]["transactions"] > 0, said

    def go_in_and_roll_back(self) -> None:
        steps = self._plan["stepsIn"]
        prepare, replace = _index(steps, "Prepare"), _index(steps, "Replace")
        writer = self._start_writer("first")
        self._follow(steps[:prepare])
        kept_rounds = writer.written
        self._follow(steps[prepare:replace])
        lost_round = writer.written + 1
        self._follow(steps[replace : _index(steps, "Finalize")])
        self._change_stored_files()
        written = self._end_writer("first")
        self._follow(self._plan["stepsRollback"])
        self._assert_all_are(HADOOP)
        self._files = STORED | _written("first", kept_rounds)
        for found in self._read_all(HADOOP):
            assert f"first/{lost_round}" not in found
            assert {name: found[name] for name in STORED} == STORED
            for name in (found.keys() | self._files.keys()) - STORED.keys():
                # The logs and at most one other file were open when the image was saved.
                assert written[name].startswith(found[name]), name
                assert found[name].startswith(self._files.get(name, b"")), name
        self._dfs("-rm -r @/first")
        self._files = dict(STORED)

    def go_in_and_finalize(self) -> None:
        self._start_writer("second")
        self._follow(self._plan["stepsIn"])
        self._assert_all_are(HDFSD)
        self._change_stored_files()
        self._files |= self._end_writer("second")
        for found in (*self._read_all(HADOOP), *self._read_all(HDFSD)):
            assert found == self._files
        data, patterns = self._site.root / "data", ("previous", "trash", "fsimage_rollback*")
        self._site.processes.wait_for(
            "the deletion of what a rollback needs",
            lambda: not any(files_in(data, f"**/{pattern}") for pattern in patterns),
        )

    def _follow(self, steps: list[Json]) -> None:
        for step in steps:
            # Some titles ask for settings. The DataNodes' own addresses take precedence over them.
            self._site.hdfs_site.update(re.findall(r"([\w.-]+)=([\w.:]+)", step["title"]))
            is_outage = "clients fail or wait" in step["title"]
            with self._writer_paused() if is_outage else nullcontext():
                self._operator.follow([step])

    @contextmanager
    def _writer_paused(self) -> Iterator[None]:
        assert self._writer
        writer, self._writer, paused = self._writer, None, self._site.root / "paused"
        paused.with_name("pause").touch()
        writer.process.wait_for("a pause", paused.exists, PATIENCE_S)
        yield
        paused.unlink()
        self._writer = writer

    def _dfs(self, line: str, stdin: bytes = b"") -> None:
        for top in self._tops:
            self._site.shell_of(HDFSD).must("dfs", *line.replace("@", top).split(), stdin=stdin)

    def _change_stored_files(self) -> None:
        self._dfs("-rm @/stored/deleted")
        self._dfs("-appendToFile - @/stored/appended", b"more")
        self._dfs("-truncate -w 1000 @/stored/truncated")
        del self._files["stored/deleted"]
        self._files["stored/appended"] += b"more"
        self._files["stored/truncated"] = STORED["stored/truncated"][:1000]

    def _start_writer(self, directory: str) -> JavaWriter:
        urls = [f"{top}/{directory}" for top in self._tops]
        self._writer = JavaWriter(self._site.hadoop, self._site.conf, "MovingClient", *urls)
        self._writer.wait_for_files(3, PATIENCE_S)
        return self._writer

    def _let_writer_work(self) -> None:
        if self._writer:
            self._writer.wait_for_files(1, PATIENCE_S)

    def _end_writer(self, directory: str) -> dict[str, bytes]:
        assert self._writer
        writer, self._writer = self._writer, None
        writer.check()
        return _written(directory, writer.written)

    def _assert_all_are(self, kind: str) -> None:
        site = self._site
        assert all(site.is_running(name) and found == kind for name, found in site.kind_of.items())

    def _read_all(self, kind: str) -> list[dict[str, bytes]]:
        """Returns the files of each nameservice, as the client of one kind reads them."""
        site, trees = self._site, []
        for top in self._tops:
            copy = Path(tempfile.mkdtemp(dir=site.local), "copy")
            if kind == HADOOP:
                output_of(site.hadoop.run(site.conf, FS_SHELL, "-get", top, str(copy)))
            else:
                site.shell_of(HDFSD).must("dfs", "-get", top, str(copy))
            paths = filter(Path.is_file, copy.rglob("*"))
            trees.append({str(path.relative_to(copy)): path.read_bytes() for path in paths})
        return trees


def _index(steps: list[Json], title: str) -> int:
    return next(at for at, step in enumerate(steps) if step["title"].startswith(title))


def _written(directory: str, rounds: int) -> dict[str, bytes]:
    files = {f"{directory}/{at}": SOURCE[at : at + FILE_BYTES] for at in range(rounds)}
    return files | {f"{directory}/{log}": SOURCE[: rounds * RECORD_BYTES] for log in LOGS}


def move_ha_cluster(version: str, root: Path) -> None:
    """Copies and moves a cluster with automatic failover."""
    kinds = all_of(HADOOP, journalnodes=3, datanodes=2) | controllers_of(HADOOP)
    with OldHaCluster(old_hadoop(version, root), kinds, SETTINGS) as site:
        site.create()
        url = site.core_site["fs.defaultFS"]
        copy_and_mirror_twice(site.conf, url, root / "copies")
        move = Move(site, url)
        move.go_in_and_roll_back()
        move.go_in_and_finalize()
