"""The history, the table and a small run of `make bench-warehouse`."""

from __future__ import annotations

import subprocess
import sys
from itertools import chain

import pytest

from bench.report.machine_facts import ROOT
from bench.warehouse import table
from bench.warehouse.history import SHAPES, History
from hdfsd.base.config.settings.namespace import Limits
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace


@pytest.mark.parametrize("shape", SHAPES)
def test_the_namespace_keeps_every_block_that_the_datanodes_get(shape: str) -> None:
    history, namespace = History(2000, SHAPES[shape]), Namespace(Limits(), Permission("", "", 0), 0)
    for op in chain(history.past(), history.today()):
        apply(namespace, op)
    ids = {one if one > 0 else one & ~15 for node in history.replicas for one in node[::3]}
    assert namespace.blocks.total == history.blocks == len(ids) >= 2000


@pytest.mark.parametrize(
    ("title", "theirs", "limit"),
    [(table.START, 10, 7), (table.FULL, 100, 80), ("fsck", 10, 15), ("fsck", 0.1, 0.6)],
)
def test_each_row_has_its_target(title: str, theirs: float, limit: float) -> None:
    assert table.verdict(title, theirs, limit - 0.01).endswith(": met")
    assert "missed" in table.verdict(title, theirs, limit + 0.01)


@pytest.mark.interop
@pytest.mark.soak
@pytest.mark.timeout(1500)
@pytest.mark.usefixtures("hadoop_lib")
def test_both_namenodes_get_through_the_day() -> None:
    command = [sys.executable, "-m", "bench.experiments.warehouse", "--files", "10000"]
    assert "| deleting the other snapshots |" in subprocess.check_output(
        command, cwd=ROOT, text=True
    )
