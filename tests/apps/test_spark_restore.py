"""Spark overwrites a table, and a user deletes a tree past the trash. After a failover, `hdfsd
snapshots restore` brings each back from a scheduled snapshot, with one command."""

from __future__ import annotations

import json
import os
import random
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest

from tests.apps.harness import Program
from tests.apps.test_spark import JOBS, starter_in
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, Hadoop, all_of
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mini_cluster import StartCluster
from tests.support.restores.rules import places_in

pytestmark = [pytest.mark.apps, pytest.mark.timeout(3600)]

TABLE, DOCUMENTS, MISTAKE = "/data/sales", "/data/documents", "/data/mistake"
Variables = dict[str, str]


def undo_two_mistakes(
    directory: Path,
    downloads: Path,
    superuser: Variables,
    alice: Variables,
    fail_over: Callable[[], object],
) -> None:
    def must(variables: Variables, line: str) -> str:
        return output_of(run_hdfsd(*line.split(), env=variables, cwd=directory))

    def state(name: str) -> tuple[dict[Path, bytes], list[str]]:
        """Returns the bytes of all files, and the mode, owner, size and time of every entry."""
        must(alice, f"dfs -get /data {name}")
        top = directory / name
        files = {one.relative_to(top): one.read_bytes() for one in top.rglob("*") if one.is_file()}
        return files, must(alice, "dfs -ls -R /data").splitlines()

    def sql(statement: str) -> object:
        count = len(spark.reports("rows")) + 1
        spark.send(statement)
        return json.loads(spark.wait_for("rows", count))

    def write_table(rows: int) -> None:
        query = f"SELECT id, sha2(string(id), 512) AS text FROM range(0, {rows}, 1, 3)"
        sql(f"INSERT OVERWRITE DIRECTORY '{TABLE}' USING parquet {query}")

    must(superuser, "dfs -mkdir /data")
    must(superuser, "dfs -chown alice /data")
    for number, size in enumerate((0, 700, 3_000_000)):
        file = directory / f"documents/year={number}/report"
        file.parent.mkdir(parents=True)
        file.write_bytes(random.Random(number).randbytes(size))
    must(alice, f"dfs -Ddfs.blocksize=1m -put documents {DOCUMENTS}")
    must(alice, f"dfs -chmod 700 {DOCUMENTS}/year=1")
    count = f"SELECT count(DISTINCT text) FROM parquet.`{TABLE}`"

    spark = spark_program(downloads, directory, alice)
    with closing(spark.process):
        write_table(20_000)
        must(superuser, "snapshots keep /data --hourly 24 --daily 7 --weekly 4")
        before = state("before")

        write_table(10)
        assert sql(count) == [[10]]
        must(alice, f"dfs -rm -r -skipTrash {DOCUMENTS}")
        fail_over()

        # Without --exact, Spark would read the new files beside the restored ones.
        refused = run_hdfsd("snapshots", "restore", TABLE, env=alice)
        assert refused.returncode == 1
        assert b"--exact" in refused.stdout + refused.stderr
        assert sql(count) == [[10]]

        (aside,) = places_in(must(alice, f"snapshots restore {TABLE} --exact"))
        assert sql(count) == [[20_000]]
        must(alice, f"dfs -mv {aside}{TABLE} {MISTAKE}")
        assert sql(count.replace(TABLE, MISTAKE)) == [[10]]
        must(alice, f"dfs -rm -r -skipTrash {aside} {MISTAKE}")

        assert "from the snapshot scheduled-" in must(alice, f"snapshots restore {DOCUMENTS}")
        assert state("after") == before
        spark.finish()
    must(superuser, "snapshots run")


def spark_program(downloads: Path, directory: Path, variables: Variables) -> Program:
    def start(name: str, command: list[str], **own: str) -> Program:
        return Program(name, command, directory, variables | own)

    return starter_in(directory, start, downloads, JOBS.with_stem("statements"), ())("spark")


@pytest.mark.usefixtures("kerberos")
def test_on_hdfsd_with_kerberos(
    start_own_cluster: StartCluster, downloads: Path, tmp_path: Path
) -> None:
    cluster = start_own_cluster("--secure")
    undo_two_mistakes(tmp_path, downloads, cluster.env(), cluster.env("alice"), cluster.kill_active)


def test_on_hadoop(hadoop_lib: Path, downloads: Path, tmp_path: Path) -> None:
    def fail_over() -> None:
        cluster.kill("nn1")
        cluster.activate("nn2")

    (root := tmp_path / "hadoop").mkdir()
    with MixedCluster(Hadoop(hadoop_lib, root), all_of(HADOOP)) as cluster:
        cluster.create()
        superuser = {**os.environ, "HADOOP_CONF_DIR": str(cluster.conf)}
        alice = superuser | {"HADOOP_USER_NAME": "alice"}
        undo_two_mistakes(tmp_path, downloads, superuser, alice, fail_over)
