"""Data. The rows and columns of the table of `make bench-journal`."""

from __future__ import annotations

from bench.report.figures import Row

WRITERS = {"hdfsd": "hdfsd's writer", "hadoop": "Hadoop's writer"}
BATCHES = {64: "batches of 64", 1: "single transactions"}
DISTURBANCES = {"": "", "stopped": ", one journal stopped", "slowed": ", one delayed by 500 ms"}


def rate_key(writer: str, count: int, disturbance: str) -> str:
    return "_".join(filter(None, (writer, str(count), disturbance)))


ROWS = (
    *(
        Row(rate_key(writer, count, disturbance), f"{who}, {batch}{how}", "/s", more_is_better=True)
        for writer, who in WRITERS.items()
        for count, batch in BATCHES.items()
        for disturbance, how in DISTURBANCES.items()
    ),
    Row("disk", "the disk's limit: syncs of three bare writers, each", "/s", more_is_better=True),
    Row("recovery", "recovery of a 512 MiB segment after its writer died", "s"),
    Row("restart", "the same, including a restart of the JournalNodes", "s"),
    Row("memory", "memory of a JournalNode with one journal (PSS)", "MiB"),
    Row("memory_many", "the same with four journals, after all rates", "MiB"),
    Row("memory_big", "the same with five journals, after the recovery", "MiB"),
)
DETAILS = {"p99_ms": "p99 of a write, ms", "cpu_us": "JournalNodes' CPU, µs a transaction"}
