"""Adapter. Seeds for soak tests that differ from run to run, so that short runs add up."""

from __future__ import annotations

import os

from tests.soak.budget import SEED

FRESH_SEED = int(os.environ.get(SEED, "1000"))
"""make draws this seed. The default is fixed, because all workers must collect the same tests."""


def fresh_seeds(count: int) -> range:
    return range(FRESH_SEED, FRESH_SEED + count)
