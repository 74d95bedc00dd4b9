"""Every redundant part in every bad state, at a start and while running.

To run one cell: pytest tests/system/spare_parts -m soak -k 'name_directory-full-running'
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import pytest

from tests.system.spare_parts.table import Condition, Moment, Part, check_cell, parts

pytestmark = pytest.mark.system


class Stage:
    """Keeps the cluster of one part, until a cell fails or needs another part."""

    def __init__(self, request: pytest.FixtureRequest, stack: ExitStack) -> None:
        self._request, self._stack = request, stack
        self._part: Part | None = None

    @contextmanager
    def healthy(self, kind: type[Part]) -> Iterator[Part]:
        part, self._part = self._part, None
        if part is None or type(part) is not kind:
            self._stack.close()
            root = self._request.getfixturevalue("tmp_path_factory").mktemp("part")
            part = kind(self._request, root, self._stack)
        yield part
        self._part = part


@pytest.fixture(scope="module")
def stage(request: pytest.FixtureRequest) -> Iterator[Stage]:
    with ExitStack() as stack:
        yield Stage(request, stack)


def cells() -> Iterator[Any]:
    """Yields each cell for the release check, and the short ones once more for the gate."""
    for kind in parts():
        for (state, moment), cell in kind.CELLS.items():
            name = f"{kind.__module__.rpartition('.')[2]}-{state}-{moment}"
            yield pytest.param(kind, state, moment, id=name, marks=pytest.mark.soak)
            if cell.in_gate:
                yield pytest.param(kind, state, moment, id=f"{name}-gate")


@pytest.mark.parametrize(("kind", "state", "moment"), list(cells()))
def test_a_spare_part_never_stops_the_cluster(
    stage: Stage, kind: type[Part], state: Condition, moment: Moment
) -> None:
    with stage.healthy(kind) as part:
        check_cell(part, state, moment)
