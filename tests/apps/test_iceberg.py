"""Concurrent commits to an Iceberg table, which depend on the rename, through an outage."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.apps.harness import Application

pytestmark = [pytest.mark.apps, pytest.mark.timeout(3600)]

ROWS = 20
"""The rows of one commit, as in Commits.java."""


def test_each_commit_of_two_writers_is_there_once(
    application: Application, downloads: Path, hadoop_lib: Path
) -> None:
    jars = [downloads / "iceberg", hadoop_lib]
    application.compile(Path(__file__).parent / "iceberg/Commits.java", jars)
    application.java("create", jars, "Commits", "create").finish()
    writers = [
        application.java(kind, jars, "Commits", "append", kind, kind.upper())
        for kind in ("avro", "parquet")
    ]
    for writer in writers:
        writer.wait_for("committed", 5)
    with application.outage("/iceberg/rows/data"):
        for writer in writers:
            writer.wait_for_more("committed", 5)
    for writer in writers:
        writer.finish()

    commits = [key for writer in writers for key in writer.reports("committed")]
    scan = application.java("scan", jars, "Commits", "scan")
    scan.finish()
    assert scan.reports("snapshots") == [str(len(commits))]
    expected = [f"{key} {row}" for key in commits for row in range(ROWS)]
    assert sorted(scan.reports("row")) == sorted(expected)
