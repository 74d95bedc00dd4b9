"""The Parquet file of an image, and the manual's queries on it.

pyarrow and DuckDB start threads that would outlive a test, so each runs in a process of its own.
"""

from __future__ import annotations

import csv
import gzip
import json
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from hdfsd.journal.editlog import ops
from tests.support.real.commands import run_hdfsd
from tests.support.usage_images import BLOCK_BYTES, Planted
from tests.system.page_commands import blocks_of

GOLDEN = Path(__file__).resolve().parents[4] / "golden/data"
QUERY = """import duckdb, json, sys
print(json.dumps([duckdb.sql(text).fetchall() for text in sys.argv[1:]], default=float))"""


def answers(image: Path, directory: Path, *queries: str) -> list[list[list[Any]]]:
    done = run_hdfsd("oiv", "-p", "parquet", "-i", str(image), "-o", f"{directory}/inodes.parquet")
    assert done.returncode == 0, done.stderr
    command = [sys.executable, "-c", QUERY, *queries]
    return json.loads(subprocess.check_output(command, cwd=directory))


def test_the_rows_are_those_of_hadoops_viewer(tmp_path: Path) -> None:
    image = GOLDEN / "fsimage_0000000000000000382"
    columns = (
        "path, coalesce(replication, 0), strftime(modified AT TIME ZONE 'UTC', '%Y-%m-%d %H:%M'),"
        " coalesce(block_size, 0), coalesce(blocks, 0), coalesce(bytes, 0), owner, owner_group"
    )
    (rows,) = answers(image, tmp_path, f"SELECT {columns} FROM 'inodes.parquet' WHERE path NOTNULL")
    lines = gzip.decompress(image.with_suffix(".tsv.gz").read_bytes()).decode().splitlines()[1:]
    theirs = [
        [row[at] for at in (0, 1, 2, 4, 5, 6, 10, 11)] for row in csv.reader(lines, "excel-tab")
    ]
    assert [list(map(str, row)) for row in rows] == theirs


def test_policies_quotas_and_links(tmp_path: Path) -> None:
    def values(name: str, column: str) -> set[Any]:
        query = f"SELECT DISTINCT {column} FROM 'inodes.parquet'"
        return {row[0] for row in answers(GOLDEN / f"fsimage_{name}", tmp_path, query)[0]}

    assert {"file XOR-2-1-4k", "directory XOR-2-1-4k"} <= values(
        "striped", "type || ' ' || ec_policy"
    )
    assert len(values("plain", "storage_policy") - {None}) > 0
    assert values("compressed", "type = 'symlink' AND link_target NOTNULL") == {True, False}


def test_the_queries_of_the_manual(tmp_path: Path) -> None:
    planted = Planted(int(time.time() * 1000))
    for number in range(3):
        planted.write(f"/logs/{number}.JSON", 10)
    planted.write("/lake/old.orc", 8 << 20, owner="bob", days=100)
    planted.write("/lake/deleted.orc", 9 << 20, days=100)
    planted.write("/lake/stuck", 2 << 20, days=2, is_open=True)
    planted.mkdirs("/drop", 0o777)
    planted.mkdirs("/tmp", 0o1777)
    planted.apply(ops.TimesOp("/logs/0.JSON", -1, (1 << 63) - 1))
    planted.snapshot("/lake", "s")
    planted.delete("/lake/deleted.orc")
    (image := tmp_path / "image").write_bytes(planted.image())
    queries = [one.text for one in blocks_of("docs/operators/usage.md") if one.language == "sql"]
    deleted = "SELECT name, directory, bytes FROM 'inodes.parquet' WHERE path IS NULL"
    assert answers(image, tmp_path, *queries, deleted) == [
        [["", 1, 3 * BLOCK_BYTES], ["orc", 1, 24 << 20], ["json", 3, 90]],
        [["/logs", 3, 10]],
        [["bob", 12 << 20]],
        [["/drop", "root", "777"]],
        [["/lake/stuck", "ann", 2 << 20]],
        [["deleted.orc", None, 9 << 20]],
    ]


def test_a_damaged_image_leaves_no_file(tmp_path: Path) -> None:
    whole = (GOLDEN / "fsimage_plain").read_bytes()
    (image := tmp_path / "image").write_bytes(whole[:300] + bytes(50) + whole[350:])
    done = run_hdfsd("oiv", "-p", "Parquet", "-i", str(image), "-o", f"{tmp_path}/inodes.parquet")
    assert (done.returncode, list(tmp_path.iterdir())) == (255, [image])
    assert f"{image} (INODE)".encode() in done.stderr
