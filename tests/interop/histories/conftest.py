"""Adapter. The JVM that plays histories."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.interop.histories.recording import Oracle, running_oracle


@pytest.fixture(scope="module")
def oracle(hadoop_lib: Path) -> Iterator[Oracle]:
    with running_oracle(hadoop_lib) as running:
        yield running
