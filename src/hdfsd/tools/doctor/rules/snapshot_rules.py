"""Core. The policies of `hdfsd snapshots`."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.base.control_characters import one_line
from hdfsd.base.snapshot_policy import is_overdue
from hdfsd.tools.doctor.description import Cluster
from hdfsd.tools.doctor.findings import Finding, some_of, warning


def snapshots_overdue(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        if overdue := [
            one_line(one.directory)
            for one in service.snapshot_policies.value or ()
            if is_overdue(one.stored, one.snapshots, cluster.wall_ms)
        ]:
            root = f" hdfs://{service.name}" if service.name else ""
            yield warning(
                service.title,
                f"the scheduled snapshots of {some_of(overdue)} are overdue, so a wrong deletion"
                " would lose more than planned",
                f"run `hdfsd snapshots run{root}` as a superuser, and read its errors. If it has"
                " none, check hdfsd-snapshots.timer or the CronJob, and the clock and"
                " dfs.internal.nameservices of its machine",
            )


RULES = (snapshots_overdue,)
