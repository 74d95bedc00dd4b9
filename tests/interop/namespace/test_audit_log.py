"""The audit log has Hadoop's lines for the same calls of Hadoop's client.

The expected lines are those of Hadoop 3.4.1. `HDFSD_RECORD=1` makes the soak test record them
again.
"""

from __future__ import annotations

import os
import re

import pytest

from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import DATA, HADOOP, HDFSD, LOG4J, Hadoop
from tests.support.real.commands import output_of
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

RECORDED = DATA / "audit-log.txt"
SETTINGS = {
    "hadoop.caller.context.enabled": "true",
    "hadoop.user.group.static.mapping.overrides": "admin=supergroup;bob=users;müller=users",
    "hadoop.proxyuser.admin.hosts": "*",
    "hadoop.proxyuser.admin.users": "*",
}
AUDIT_LOG4J = """\
log4j.logger.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=INFO,RFAAUDIT
log4j.additivity.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=false
log4j.appender.RFAAUDIT=org.apache.log4j.RollingFileAppender
log4j.appender.RFAAUDIT.File=FILE
log4j.appender.RFAAUDIT.encoding=UTF-8
log4j.appender.RFAAUDIT.layout=org.apache.log4j.PatternLayout
log4j.appender.RFAAUDIT.layout.ConversionPattern=%d{ISO8601} %p %c{2}: %m%n
"""
START = re.compile(
    r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3} INFO FSNamesystem\.audit: ", re.MULTILINE
)


def audit_lines(hadoop: Hadoop, kind: str) -> list[str]:
    """Returns the lines of the program's calls, without times and ports."""
    file = hadoop.root / "audit/hdfs-audit.log"
    with SingleCluster(hadoop, {"nn": kind, "dn": kind}) as cluster:
        cluster.core_site |= SETTINGS
        cluster.hdfs_site["dfs.namenode.audit.log.with.remote.port"] = "true"
        if kind == HADOOP:
            log4j = hadoop.root / "log4j.properties"
            log4j.write_text(LOG4J + AUDIT_LOG4J.replace("FILE", str(file)))
            cluster.conf_files = [log4j]
        else:
            cluster.environments["nn"] = {
                "HDFS_AUDIT_LOGGER": "INFO,RFAAUDIT",
                "HADOOP_LOG_DIR": str(file.parent),
            }
        cluster.create()
        output_of(hadoop.run(cluster.conf, "AuditedCalls", cluster.at("nn", "http")))
        wait_for("the last line", lambda: b"src=/audit/end" in file.read_bytes())
    text, count = START.subn("", file.read_text(encoding="utf-8"))
    assert count == text.count("\n")
    text = re.sub(r"Port:\d{4,5}", "Port:N", text)
    text = re.sub(r"expiration: \d{5,}-[^}]*", "expiration: NEVER", text)
    lines = text.split("\n")[:-1]
    return lines[next(n for n, line in enumerate(lines) if "src=/audit" in line) :]


def recorded() -> list[str]:
    return RECORDED.read_text(encoding="utf-8").split("\n")[:-1]


def test_lines_are_those_of_hadoop(hadoop: Hadoop) -> None:
    assert audit_lines(hadoop, HDFSD) == recorded()


@pytest.mark.soak
def test_hadoop_writes_the_recorded_lines(hadoop: Hadoop) -> None:
    lines = audit_lines(hadoop, HADOOP)
    if os.environ.get("HDFSD_RECORD") == "1":
        RECORDED.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
    assert lines == recorded()
