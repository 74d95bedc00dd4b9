"""A seed repeats its run exactly. `make sim` runs many seeds.

Failing seeds are not kept, because every change to the mix of faults changes their meaning.
Instead, the faulty component gets a test, or the bug is planted.
"""

from __future__ import annotations

import subprocess
import sys

import pytest

from simulator.worlds.cluster_seeds import run_seed
from tests.conftest import ROOT
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim


@pytest.mark.parametrize("seed", soak_after([2, 5, 11, 23], 1))
def test_same_seed_same_digest(seed: int) -> None:
    """Twice in this process, and once in another with different hashes."""
    digest = run_seed(seed).digest
    assert run_seed(seed).digest == digest
    done = subprocess.run(
        [sys.executable, "-m", "simulator", "--seed", str(seed)],
        env={"PYTHONHASHSEED": "4711"},
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert digest in done.stdout, done.stdout + done.stderr


def test_seeds_differ() -> None:
    assert run_seed(3).digest != run_seed(4).digest
