"""The table of spare parts has no gap, and docs/users/guarantees.md agrees with it."""

from __future__ import annotations

import re
from itertools import product
from pathlib import Path

import pytest

from tests.system.spare_parts.table import Cell, Moment, Part, parts

PAGE = Path(__file__).resolve().parents[2] / "docs/users/guarantees.md"


@pytest.mark.parametrize("part", parts(), ids=lambda part: part.NAME)
def test_a_part_has_every_cell(part: type[Part]) -> None:
    assert set(part.CELLS) == set(product(part.STATES, Moment))
    assert all(bool(cell.rule) == bool(cell.cure) for cell in part.CELLS.values())


def outcome(at_start: Cell, running: Cell) -> str:
    """Returns the page's words for one state of a part."""
    first, second = ("manual" if cell.rule else "automatic" for cell in (at_start, running))
    words = first if first == second else f"{first} at a start, otherwise {second}"
    assert not running.forbidden, "the page has no words for a limit of running daemons"
    return f"{words}; avoid restarts" if at_start.forbidden else words


def row(part: type[Part]) -> list[str]:
    by_state = ([part.CELLS[state, moment] for moment in Moment] for state in part.STATES)
    return [part.NAME, *(outcome(*both) for both in by_state)]


def test_every_part_links_to_its_cure() -> None:
    assert [part.NAME for part in parts() if f"| [{part.NAME}](" not in PAGE.read_text()] == []


@pytest.mark.parametrize("heading", ["part", "service"])
def test_the_page_agrees_with_the_cells(heading: str) -> None:
    listed = [part for part in parts() if heading == part.HEADING]
    columns = [heading, *listed[0].STATES]
    header, *rows = (f"| {' | '.join(one)} |" for one in (columns, *map(row, listed)))
    table = "\n".join([header, "|---" * len(columns) + "|", *rows])
    page = re.sub(r"\[(.+?)\]\(.+?\)", r"\1", PAGE.read_text())
    assert f"\n\n{table}\n\n" in page, f"the page needs this table:\n{table}"
    words = " ".join(page.split())
    for part in listed:
        for reason in (why for cell in part.CELLS.values() for why in cell.forbidden.values()):
            assert reason in words, f"the page must name this limit of the {part.NAME}"
