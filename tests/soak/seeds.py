"""Adapter. Seeds for soak tests that differ from run to run, so that short runs add up."""

from __future__ import annotations

import os
from collections.abc import Iterable

import pytest

SEED = "HDFSD_SOAK_SEED"
FRESH_SEED = int(os.environ.get(SEED, "1000"))
"""make draws this seed. The default is fixed, because all workers must collect the same tests."""


def fresh_seeds(count: int) -> range:
    return range(FRESH_SEED, FRESH_SEED + count)


def soak_after(values: Iterable[object], count: int) -> list[object]:
    """Returns a test's parameters. The gate runs the first `count`, and the rest are soak tests."""
    listed = list(values)
    return listed[:count] + [pytest.param(one, marks=pytest.mark.soak) for one in listed[count:]]
