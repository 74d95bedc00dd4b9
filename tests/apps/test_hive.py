"""Hive inserts each row once through an outage, and converts, renames and drops its tables."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.apps.harness import Application
from tests.interop.hadoop import site_xml
from tests.system.witnesses import client_of

pytestmark = [pytest.mark.apps, pytest.mark.timeout(3600)]

WAREHOUSE = "/hive"
ROWS = 4000
INSERT = (
    "insert into lines partition (batch = 1) select n, repeat('x', 1000),"
    " reflect('java.lang.Thread', 'sleep', cast(5 + n - n as bigint))"
    f" from seed lateral view posexplode(split(space({ROWS - 1}), ' ')) numbers as n, blank"
)
"""A statement that pauses at each row, so that the outage finds its file open."""


def configure(directory: Path) -> None:
    """Writes hive-site.xml for an embedded metastore, and for jobs within the same JVM."""
    values = {
        "javax.jdo.option.ConnectionURL": f"jdbc:derby:{directory}/metastore;create=true",
        "datanucleus.schema.autoCreateAll": "true",
        "hive.metastore.schema.verification": "false",
        "hive.metastore.warehouse.dir": WAREHOUSE,
        "hive.execution.engine": "mr",
        "hive.exec.submit.local.task.via.child": "false",
        "hive.exec.local.scratchdir": str(directory / "scratch"),
        "hive.stats.column.autogather": "false",
        "hive.strict.checks.no.partition.filter": "false",
        "mapreduce.framework.name": "local",
        "mapreduce.cluster.local.dir": str(directory / "local"),
        "mapreduce.jobtracker.staging.root.dir": str(directory / "staging"),
        "mapreduce.task.io.sort.mb": "10",
    }
    (directory / "hive-site.xml").write_text(site_xml(values))


def test_an_insert_survives_an_outage(
    application: Application, downloads: Path, hadoop_lib: Path
) -> None:
    jars = [hadoop_lib, downloads / "hive"]
    configure(application.directory)
    application.compile(Path(__file__).parent / "hive/Queries.java", jars)
    hive = application.java("hive", jars, "Queries")

    def query(statement: str) -> list[str]:
        rows, done = len(hive.reports("row")), len(hive.reports("done"))
        hive.send(statement)
        hive.wait_for("done", done + 1)
        return hive.reports("row")[rows:]

    query("create table seed as select 1 as one")
    query("create table lines (n int, filler string, pause string) partitioned by (batch int)")
    hive.send(INSERT)
    with application.outage(f"{WAREHOUSE}/lines"):
        hive.wait_for("done", 3)
        query("create table packed stored as orc as select n, length(filler) as size from lines")
    query("alter table packed rename to renamed")
    query("drop table lines")
    totals = query("select count(*), count(distinct n), sum(size) from renamed")
    hive.finish()

    assert totals == [f"{ROWS}\t{ROWS}\t{1000 * ROWS}"]
    tables = {row.path for row in client_of(application.cluster).list_status(WAREHOUSE)}
    assert tables == {f"{WAREHOUSE}/renamed", f"{WAREHOUSE}/seed"}
