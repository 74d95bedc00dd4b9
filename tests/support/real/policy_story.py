"""Adapter. The life of a snapshot policy, which must be the same on our cluster and on Hadoop's."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from pathlib import Path

from hdfsd.tools.mirror.target import snapshots_of
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import run_as
from tests.support.real.trees import root_of

OLD = [f"scheduled-2020-01-01T0{number}Z-{number}" for number in (1, 2, 3)]
FOREIGN = ["mirror-0a1b2c3d-20190101T000000.000Z", "monday", "scheduled-2019-01-01"]


def follow_a_policy(conf: Path, when_overdue: Callable[[], None] = lambda: None) -> None:
    def must(line: str) -> str:
        return output_of(run_hdfsd("--config", str(conf), *line.split()))

    def listed() -> dict[str, object]:
        (row,) = json.loads(must("snapshots list --json /kept"))
        return dict(row)

    with root_of(conf) as root:
        directory, snapshots = root / "kept", root.hdfs.snapshots
        (directory / "sub").handle.make_directory()
        root.hdfs.set_owner("/kept", "alice", None)
        assert "took " in must("snapshots keep /kept --hourly 2")
        (first,) = snapshots_of(directory)
        expected = {"directory": str(directory), "hourly": 2, "daily": 0, "weekly": 0}
        assert listed() == expected | {"snapshots": 1, "newest": first, "overdue": False}

        for line in ("end /kept", "keep /kept --daily 1", "run"):
            code, _, error = run_as("alice", conf, "snapshots", *line.split())
            assert (code, "need a superuser" in error) == (1, True), error
        removal = ("dfs", "-setfattr", "-x", "trusted.hdfsd.snapshots", "/kept")
        assert "doesn't have permission" in run_as("alice", conf, *removal)[2]
        nested = run_hdfsd("--config", str(conf), "snapshots", "keep", "/kept/sub", "--daily=1")
        assert (nested.returncode, b"set the policy on /kept instead" in nested.stderr) == (1, True)

        snapshots.delete("/kept", first)
        for name in (*OLD, *FOREIGN):
            snapshots.create("/kept", name)
        assert listed() == expected | {"snapshots": 3, "newest": OLD[-1], "overdue": True}
        report = run_hdfsd("--config", str(conf), "doctor", "--json", "--timeout", "30").stdout
        problems = {one["rule"]: one["problem"] for one in json.loads(report)["findings"]}
        assert "of /kept are overdue" in problems["snapshots-overdue"]
        when_overdue()

        plan = must("snapshots run --dry-run /kept")
        assert re.fullmatch(rf"would take \S+Z-4\nwould delete \S+/{OLD[0]}\n", plan)
        assert snapshots_of(directory) == sorted(OLD + FOREIGN)
        assert re.fullmatch(rf"took \S+Z-4\ndeleted \S+/{OLD[0]}\n", must("snapshots run /kept"))
        row = listed()
        assert not row["overdue"]

        must("snapshots end /kept")
        assert (must("snapshots run /kept"), must("snapshots list --json /kept")) == ("", "[]\n")
        assert snapshots_of(directory) == sorted([*OLD[1:], *FOREIGN, str(row["newest"])])
        for name in snapshots_of(directory):
            snapshots.delete("/kept", name)
        directory.handle.delete()
