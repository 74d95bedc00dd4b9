"""Everything that code and docs cite exists in this repository."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
PAGES = [*sorted(ROOT.glob("*.md")), *sorted((ROOT / "docs").rglob("*.md"))]
CONTENTS = ROOT / "docs/README.md"
CODE = [
    path
    for folder in ("src", "simulator", "tests", "scripts", "bench", "proto")
    for path in sorted((ROOT / folder).rglob("*"))
    if path.suffix in (".py", ".proto", ".java")
    and not {"pb", "data"} & set(path.relative_to(ROOT).parts)
    and path.name not in ("test_citations.py", "test_docs.py", "test_site.py")
]

PAGE = re.compile(r"(?<![\w/.-])([\w./-]+\.md\b)((?:,|\s|and\b|#[\w-]+)*)")
"""A page and the anchors after it: `docs/reference/protocol.md#znodes and #leases`."""
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)#?([\w-]*)\)")
NUMBER = re.compile(r"\b[DPQJFST][1-9]\d?\b")
"""Decisions and invariants. test_docs.py checks the numbers that occur only in `ensure`."""
VAGUE = re.compile(r"\.md,? (?:sections? )?\d|\b[Ww]ire facts?\b|\b[Hh]abit \d")
"""Sections have names, which stay when sections move."""
PATH = re.compile(r"`((?:src|tests|docs|scripts|bench|proto)/[a-z0-9_./-]*)`")


def anchors(page: Path) -> set[str]:
    """The anchors of a page's headings, as GitHub makes them."""
    text = re.sub(r"^```.*?^```", "", page.read_text(), flags=re.MULTILINE | re.DOTALL)
    titles = re.findall(r"^#+ +(.+)$", text, re.MULTILINE)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


@cache
def numbers() -> frozenset[str]:
    """The decisions and invariants that are explained."""
    pages = (ROOT / "docs/contributors/decisions.md", ROOT / "docs/contributors/invariants.md")
    text = "\n".join(page.read_text() for page in pages)
    return frozenset(re.findall(r"^\| ([A-Z]\d+) \|", text, re.MULTILINE))


def dangling(target: Path, found: list[str]) -> Iterator[str]:
    """What is missing of a page and its anchors."""
    if not target.exists():
        yield f"{target.relative_to(ROOT)} does not exist"
    elif found:
        for anchor in sorted(set(found) - anchors(target)):
            yield f"{target.relative_to(ROOT)} has no section #{anchor}"


def wrong_in_code(text: str) -> Iterator[str]:
    """Citations of a source file that lead nowhere. Pages are given by their path from the root."""
    for page, behind in PAGE.findall(text):
        yield from dangling(ROOT / page, re.findall(r"#([\w-]+)", behind))
    yield from (f"{found!r}: name the page and section" for found in VAGUE.findall(text))
    yield from (f"{number} is not explained" for number in set(NUMBER.findall(text)) - numbers())


def wrong_in_page(page: Path) -> Iterator[str]:
    """Links, numbers and paths of a page that lead nowhere."""
    text = page.read_text()
    for name, anchor in LINK.findall(text):
        target = (page.parent / name).resolve() if name else page
        yield from dangling(target, [anchor] if anchor else [])
    yield from (f"{number} is not explained" for number in set(NUMBER.findall(text)) - numbers())
    yield from (
        f"{path} does not exist" for path in PATH.findall(text) if not (ROOT / path).exists()
    )


def test_code_cites_what_exists() -> None:
    assert len(CODE) > 500
    wrong = [
        f"{path.relative_to(ROOT)}: {complaint}"
        for path in CODE
        for complaint in wrong_in_code(path.read_text())
    ]
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_pages_cite_what_exists(page: Path) -> None:
    assert list(wrong_in_page(page)) == []


def test_every_page_is_in_the_table_of_contents() -> None:
    names = [name for name, _ in LINK.findall(CONTENTS.read_text())]
    linked = {(CONTENTS.parent / name).resolve() for name in names}
    assert set(PAGES) - linked == {ROOT / "README.md", CONTENTS}
    assert "](docs/README.md)" in (ROOT / "README.md").read_text()


def test_pages_have_lower_case_names_in_the_folder_of_their_readers() -> None:
    place = re.compile(r"docs/(users|operators|reference|contributors)/[a-z0-9-]+\.md")
    names = [str(page.relative_to(ROOT)) for page in PAGES if page.parent != ROOT]
    names.remove("docs/README.md")
    assert [name for name in names if not place.fullmatch(name)] == []


@pytest.mark.parametrize(
    ("text", "complaints"),
    [
        ("docs/reference/protocol.md#znodes and #leases", 0),
        ("docs/reference/protocol.md#znodes,\n#nowhere", 1),
        ("(ha-zk.md section 1)", 2),
        ("(P1, D3)", 0),
        ("(P99)", 1),
    ],
)
def test_a_citation_that_leads_nowhere_is_found(text: str, complaints: int) -> None:
    assert len(list(wrong_in_code(text))) == complaints
