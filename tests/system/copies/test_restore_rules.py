"""Random restores on hdfsd keep the four rules of tests.support.restores.rules."""

from __future__ import annotations

import pytest

from hdfsd.testing import Cluster
from tests.soak.seeds import fresh_seeds, soak_after
from tests.support.restores.seeds import SETTINGS, run_seed

pytestmark = pytest.mark.system

HDFS_CLUSTER = {"datanodes": 1, "journalnodes": 1, "faults": False, "settings": SETTINGS}
FIXED_SEEDS = range(8)


@pytest.mark.parametrize("seed", soak_after([*FIXED_SEEDS, *fresh_seeds(300)], len(FIXED_SEEDS)))
def test_a_restore_keeps_its_rules(hdfs_cluster: Cluster, seed: int) -> None:
    run_seed(hdfs_cluster.conf_dir, seed)
