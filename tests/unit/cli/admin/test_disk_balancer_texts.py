"""The reports of `hdfsd diskbalancer`."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import UsageError
from hdfsd.cli.admin.disk_balancer import node_report, plan_table, top_report
from hdfsd.datanode.disk_balancer.planner import Disk, Node, plan_moves

DISKS = [Disk("a", "DISK", 8192, 1024, "/a/"), Disk("b", "DISK", 8192, 5120, "/b/")]
UNEVEN, EVEN = Node("u", "h", "10.0.0.1", 9867, DISKS), Node("v", "i", "10.0.0.2", 1, DISKS[:1])
LINE = "h[10.0.0.1:9867] - <u>: 2 volumes with node data density 0.50."


def test_the_most_uneven_nodes_come_first() -> None:
    assert top_report([EVEN, UNEVEN], "1", 100)[1:] == [f"1/1 {LINE}"]
    assert top_report([], "x", 9)[0] == "Top limit input is not numeric, using default top value 9."
    with pytest.raises(UsageError, match="positive"):
        top_report([], "0", 9)


def test_volumes_and_steps() -> None:
    assert node_report(UNEVEN)[:2] == [
        LINE,
        "[DISK: volume-/a/] - 0.13 used: 1024/8192, 0.88 free: 7168/8192, isFailed: False,"
        " isReadOnly: False, isSkip: False, isTransient: False.",
    ]
    row = plan_table(plan_moves(UNEVEN, 10)).splitlines()[-2]
    assert row.split() == ["/b/", "/a/", "2", "K", "DISK"]
