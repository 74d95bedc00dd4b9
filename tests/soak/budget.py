"""Adapter. A plugin of pytest that ends a run at a given time, for `make soak`.

The files run in an order that the seed decides, so that runs with other seeds cover other tests. A
test that has begun may finish, and the remaining ones are skipped.
"""

from __future__ import annotations

import os
import random
import time

import pytest

END, SEED = "HDFSD_SOAK_END", "HDFSD_SOAK_SEED"


def variables(seconds: float, seed: int) -> list[str]:
    """Returns the environment variables that give the next runs of pytest this much time."""
    return [
        "PYTEST_PLUGINS=tests.soak.budget",
        f"{END}={time.time() + seconds:.0f}",
        f"{SEED}={seed}",
    ]


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    seed = os.environ[SEED]
    items.sort(key=lambda item: random.Random(seed + item.nodeid.partition("::")[0]).random())


def pytest_runtest_setup() -> None:
    """Skips a late test. This runs after the check for leaks has frozen the existing objects;
    otherwise each skipped test would cost a full garbage collection."""
    if time.time() > float(os.environ[END]):
        pytest.skip("the time of this campaign is up")


def pytest_configure() -> None:
    """Keeps this plugin out of the runs of pytest that tests start themselves."""
    if os.environ.get("PYTEST_XDIST_WORKER"):
        os.environ.pop("PYTEST_PLUGINS", None)
