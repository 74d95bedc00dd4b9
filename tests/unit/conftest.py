"""Adapter. Fixtures for all unit tests."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.sizes import default_sizes, draw_default_sizes


@pytest.fixture(autouse=True)
def _sizes_of_the_seed(request: pytest.FixtureRequest) -> Iterator[None]:
    """Draws the default sizes (config.sizes) of each test that has the parameter `seed`."""
    with default_sizes():
        if "seed" in request.fixturenames:
            draw_default_sizes(request.node.name)
        yield
