"""Random restores on Hadoop keep the four rules of tests.support.restores.rules."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.interop.clusters import running_server
from tests.interop.hadoop import HADOOP, Hadoop
from tests.soak.seeds import fresh_seeds, soak_after
from tests.support.restores.seeds import SETTINGS, run_seed

pytestmark = pytest.mark.interop

FIXED_SEEDS = range(8, 11)


@pytest.fixture(scope="module")
def conf(module_hadoop: Hadoop) -> Iterator[Path]:
    settings = SETTINGS | {"dfs.namenode.snapshot.deletion.ordered": "true"}
    with running_server(module_hadoop, HADOOP, settings) as cluster:
        yield cluster.conf


@pytest.mark.parametrize("seed", soak_after([*FIXED_SEEDS, *fresh_seeds(50)], len(FIXED_SEEDS)))
def test_a_restore_keeps_its_rules(conf: Path, seed: int) -> None:
    run_seed(conf, seed)
