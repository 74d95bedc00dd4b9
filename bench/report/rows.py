"""Data. The rows and columns of the tables of `make bench`.

A new row for the Java client also needs a case in bench/java/ClientLoad.java.
"""

from __future__ import annotations

from dataclasses import replace

from bench.report import sweep_cases
from bench.report.figures import Figures, Row, number, ratio_of
from bench.report.ratio import Ratio

SITE, BARE, PYTHON = "site", "bare", "python"
"""The columns of the main table: the site, the bare tree, and the site without the extension."""
PEERS = {SITE: SITE, BARE: BARE, PYTHON: SITE}
"""The column of Hadoop with which each column of hdfsd is compared."""


def key_in(workload: str, case: str) -> str:
    """Returns the key under which a column of the main table stores one of JAVA_ROWS."""
    return case if workload == SITE else case.replace("java", workload)


def ratio_in(workload: str, row: Row, theirs: Figures, ours: Figures) -> Ratio:
    """Returns the ratio of a row in one column of the main table."""
    own = replace(row, key=key_in(workload, row.key))
    return ratio_of(own, theirs, ours, key_in(PEERS[workload], row.key))


def cpu_share_in(workload: str, row: Row, theirs: Figures, ours: Figures) -> Ratio:
    """Returns the CPU time of hdfsd's daemons for a row, divided by that of Hadoop's."""
    costs = theirs.of_detail("daemons_us"), ours.of_detail("daemons_us")
    return ratio_in(workload, replace(row, more_is_better=True), *costs)


def _rate(key: str, title: str) -> Row:
    return Row(key, title, "/s", more_is_better=True)


JAVA_ROWS = (
    _rate("java_stat", "`getFileStatus`"),
    _rate("java_missing", "`exists` of a missing file"),
    _rate("java_ls", "`listStatus` of 100 files"),
    _rate("java_list", "`listLocatedStatus` of 100 files"),
    _rate("java_summary", "`getContentSummary` of 400 files"),
    _rate("java_open", "opening and reading 4 KiB files"),
    _rate("java_pread", "positioned reads of 64 KiB"),
    Row("java_read", "reading 64 MiB files, two threads", "MB/s", more_is_better=True),
    _rate("java_hflush", "`hflush` of 1 KiB"),
    _rate("java_commit", "a task's commit"),
    _rate("java_small", "writing 4 KiB files"),
    _rate("java_spark", "the calls of a Spark job"),
    _rate("java_mix", "Spotify's mix of operations"),
    Row("java_write", "writing 64 MiB files, two threads", "MB/s", more_is_better=True),
)
"""The rows of Hadoop's Java client. Each key is a case in bench/java/ClientLoad.java."""
FURTHER_JAVA_ROWS = tuple(
    replace(row, key=key_in(workload, row.key)) for workload in (BARE, PYTHON) for row in JAVA_ROWS
)
CONNECTIONS = {"stat_64": 64, "stat_256": 256, "stat_2000": 2000}
CONNECTION_ROWS = tuple(
    _rate(key, f"getFileInfo from the light client, {count:,} connections with one call each")
    for key, count in CONNECTIONS.items()
)
GAP_ROW = Row("java_gap", "longest gap between files across `kill -9` of the active NameNode", "s")
MEMORY_ROW = Row("java_memory", "memory of all daemons after their start (PSS)", "MiB")
WEAK_ROWS = tuple(
    _rate(f"weak_{case}", sweep_cases.title(case))
    for case in (
        *("getLocatedFileInfo", "getBatchedListing"),
        *("getSnapshottableDirListing", "getSnapshotDiffReport"),
    )
)
"""Calls that are among hdfsd's worst in the sweep. The main table repeats them in longer turns."""
JOB_ROWS = (
    _rate("job_metastore", "a metastore adds and drops a partition"),
    _rate("job_checkpoint", "a stream writes a checkpoint"),
    _rate("job_copy", "a copy with attributes"),
)
"""Everyday jobs, whose keys are cases in bench/java/Jobs.java."""
UNTUNED_ROWS = (
    _rate("job_wal", "a database rolls its log"),
    _rate("job_logs", "a node aggregates logs"),
    _rate("job_planning", "a query is planned"),
    _rate("job_table", "a commit to a table"),
)
"""Further jobs of that file. They show whether gains carry over, so never profile or tune them."""
SITE_ONLY_ROWS = (*JOB_ROWS, *UNTUNED_ROWS, *WEAK_ROWS)
JAVA_ROUND_ROWS = (*JAVA_ROWS, *SITE_ONLY_ROWS, *CONNECTION_ROWS, GAP_ROW, MEMORY_ROW)
"""All rows that are measured on the cluster of the main table."""
SWEEP_ROWS = tuple(_rate(f"sweep_{case}", sweep_cases.title(case)) for case in sweep_cases.CASES)
HSYNC_ROW = _rate("java_hsync", "`hsync` of 1 KiB, four threads")
SWEEP_ROUND_ROWS = (*SWEEP_ROWS, HSYNC_ROW)
SECURE_ROWS = (
    _rate("secure_stat", "`getFileStatus`"),
    _rate("secure_list", "`listLocatedStatus` of 100 files"),
    _rate("secure_commit", "a task's commit"),
    Row("secure_write", "writing 64 MiB files, two threads", "MB/s", more_is_better=True),
    Row("secure_read", "reading them", "MB/s", more_is_better=True),
)
"""The rows of that client with Kerberos, privacy and AES. Their cases begin with `java_`."""
SHORT_CIRCUIT_ROWS = (
    Row("local_read", "reading 64 MiB files, two threads", "MB/s", more_is_better=True),
    _rate("local_pread", "positioned reads of 64 KiB"),
    _rate("local_open", "opening and reading 4 KiB files"),
)
"""The rows of that client with short-circuit reads. Their cases have the same names."""
STRIPED_ROWS = (
    Row("striped_write", "writing 64 MiB files, two threads", "MB/s", more_is_better=True),
    Row("striped_read", "reading them", "MB/s", more_is_better=True),
)
"""The rows of that client with erasure coding. Their cases have the same names."""
RECONSTRUCTION_ROWS = (
    Row(
        "rebuild_isal",
        "rebuilding a unit of 128 MiB, Hadoop with ISA-L",
        "MB/s",
        more_is_better=True,
    ),
    Row("rebuild_java", "the same, Hadoop with its Java coder", "MB/s", more_is_better=True),
    Row("rebuild_small", "the DataNode's peak memory for a group of 96 MiB", "MiB"),
    Row("rebuild_large", "the same for a group of 768 MiB", "MiB"),
)
ERASURE_ROWS = (*STRIPED_ROWS, *RECONSTRUCTION_ROWS)
OPERATION_COSTS = {
    "p50_ms": "median, ms",
    "p99_ms": "99th percentile, ms",
    "daemons_us": "daemons' CPU, µs each",
}
JAVA_DETAILS = OPERATION_COSTS | {
    "client_us": "client's CPU, µs each",
    "jit_percent": "JIT, % of all CPU time",
}
BRIEF_DETAILS = {name: JAVA_DETAILS[name] for name in ("daemons_us", "jit_percent")}
"""The columns of the sweep's summary."""

BALANCER_ROWS = (
    Row("balancer", "`balancer`: 1 GiB to an empty DataNode at 100 MiB/s, from start to end", "s"),
)
BALANCER_DETAILS = {"moved_mib": "moved, MiB"}

REPAIR_ROWS = (
    Row("repair_leave", "1,500 tiny blocks: from `-refreshNodes` until decommissioned", "s"),
    _rate("repair_tiny", "copies of these blocks"),
    Row("repair_large", "blocks of 128 MiB from one DataNode", "MB/s", more_is_better=True),
    Row("repair_striped", "units of 4 MiB, rebuilt for an empty disk", "MB/s", more_is_better=True),
)
REPAIR_DETAILS = {
    "share": "% of the bandwidth limit",
    "before_ms": "client's 99th percentile before, ms",
    "during_ms": "during the repair, ms",
}

CLUSTER_ROWS = (
    _rate("stat", "getFileInfo, pipelined"),
    _rate("locations", "getBlockLocations, pipelined"),
    _rate("mkdirs", "mkdirs, pipelined"),
    _rate("create", "create, pipelined"),
    _rate("delete", "delete, pipelined"),
    Row("stat_one", "getFileInfo, median time of a single call", "ms"),
    Row("create_one", "create, median time of a single call", "ms"),
    Row("cores", "getBlockLocations, gain from all cores over one", "×", more_is_better=True),
    Row("cores_list", "getListing of 500 entries, the same gain", "×", more_is_better=True),
    _rate("web_list", "WebHDFS LISTSTATUS of 20 entries, 16 connections"),
    Row("write", "512 MiB file written by hdfs-native", "MB/s", more_is_better=True),
    Row("read", "the same file read", "MB/s", more_is_better=True),
    Row("web_write", "512 MiB file written by curl through WebHDFS", "MB/s", more_is_better=True),
    Row("web_read", "the same file read", "MB/s", more_is_better=True),
    _rate("small", "4 KiB files, written and synced by one hdfs-native writer"),
    _rate("put", "4 KiB files, copied by `dfs -put`"),
    Row("command", "`dfs -ls /`, with the start of the program", "s"),
    Row("kill", "write outage after `kill -9` of the active NameNode", "s"),
    Row("failover", "write outage during `haadmin -failover`", "s"),
    Row("start", "start of a new cluster, until its first file", "s"),
    Row("memory_idle", "memory of all daemons (PSS) after the start", "MiB"),
    Row("memory", "the same after the warm-up", "MiB"),
)
MILLION_ROWS = (
    Row("million_memory", "NameNode's PSS per million files of one block", "MiB"),
    Row("load", "image load, 1 M files and 1 M blocks", "s"),
    Row("save", "image save, the same", "s"),
    Row("stall", "longest wait of another call during the save", "ms"),
    Row("replay", "replay of 2 M edits (1 M files with a block)", "s"),
)
"""The rows of one NameNode with a million files, which a quick run omits. They serve the regression
check."""
COSTS = {
    "cpu_s": "daemons' CPU, s",
    "pss_mib": "daemons' PSS afterwards, MiB",
    "namenode_us": "NameNode, µs a call",
    "client_us": "client, µs a call",
}
ALL_ROWS = (
    *JAVA_ROUND_ROWS,
    *SWEEP_ROUND_ROWS,
    *SECURE_ROWS,
    *SHORT_CIRCUIT_ROWS,
    *ERASURE_ROWS,
    *BALANCER_ROWS,
    *REPAIR_ROWS,
    *CLUSTER_ROWS,
    *MILLION_ROWS,
)


def progress(side: str, key: str, figures: Figures) -> str:
    """Returns a line about the latest measurement of a row."""
    unit = next(row.unit for row in (*ALL_ROWS, *FURTHER_JAVA_ROWS) if row.key == key)
    return f"  {side:<7}{key:<15}{number(figures.values[key][-1]):>10} {unit}"
