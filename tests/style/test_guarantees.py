"""The table of spare parts has no gap, and docs/users/guarantees.md agrees with it."""

from __future__ import annotations

import re
from itertools import product
from pathlib import Path

import pytest

from tests.system.spare_parts.table import Cell, Moment, Part, State, parts

PAGE = Path(__file__).resolve().parents[2] / "docs/users/guarantees.md"


@pytest.mark.parametrize("part", parts(), ids=lambda part: part.NAME)
def test_a_part_has_every_cell(part: type[Part]) -> None:
    assert set(part.CELLS) == set(product(State, Moment))
    assert all(bool(cell.rule) == bool(cell.cure) for cell in part.CELLS.values())


def outcome(cell: Cell) -> str:
    word = "cure" if cell.rule else "heals"
    return f"{word}, with a limit" if cell.forbidden else word


def row(part: type[Part]) -> list[str]:
    by_state = ([outcome(part.CELLS[state, moment]) for moment in Moment] for state in State)
    return [part.NAME, *(" / ".join(dict.fromkeys(both)) for both in by_state)]


def test_every_part_links_to_its_cure() -> None:
    assert [part.NAME for part in parts() if f"| [{part.NAME}](" not in PAGE.read_text()] == []


def test_the_page_agrees_with_the_cells() -> None:
    header, *rows = (f"| {' | '.join(one)} |" for one in (["part", *State], *map(row, parts())))
    table = "\n".join([header, "|---" * (len(State) + 1) + "|", *rows])
    page = re.sub(r"\[(.+?)\]\(.+?\)", r"\1", PAGE.read_text())
    assert f"\n\n{table}\n\n" in page, f"the page needs this table:\n{table}"
    words = " ".join(page.split())
    for part in parts():
        for reason in (why for cell in part.CELLS.values() for why in cell.forbidden.values()):
            assert reason in words, f"the page must name this limit of the {part.NAME}"
