"""Fixtures for the tests of the model."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from tests.model.spin import Spin


@pytest.fixture(scope="session")
def spin(need_program: Callable[[str, str], str], tmp_path_factory: pytest.TempPathFactory) -> Spin:
    return Spin(
        need_program("spin", "spin"), need_program("gcc", "gcc"), tmp_path_factory.mktemp("spin")
    )
