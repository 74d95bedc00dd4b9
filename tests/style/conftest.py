"""Adapter. Keeps the garbage collector away from the syntax trees that these tests cache."""

from __future__ import annotations

import gc
from collections.abc import Iterator

import pytest


@pytest.fixture(autouse=True)
def _without_collections() -> Iterator[None]:
    """Examining millions of nodes after each test would take most of the tests' time."""
    gc.disable()
    yield
    gc.freeze()
    gc.enable()
