"""Adapter. Replaces the generated parts of the pages, and leaves all other text as it is.

A part lies between the lines `<!-- begin NAME -->` and `<!-- end NAME -->`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path

from bench.report.machine_facts import ROOT, brief_facts, is_plain_installation

BENCHMARKS = ROOT / "docs/reference/benchmarks.md"
CHART = ROOT / "docs/ratios.svg"
README = ROOT / "README.md"
SCALE = ROOT / "docs/reference/scale.md"


def require_plain_installation(page: Path) -> None:
    """Ends the program unless its figures may go into the page. Call it before measuring."""
    if not is_plain_installation():
        raise SystemExit(
            f"{page.name} takes only figures of a plain `pip install .`: run this through make"
        )


def update(page: Path, parts: Mapping[str, str]) -> None:
    """Raises ValueError, and changes nothing, if the page lacks one of the parts."""
    text = page.read_text()
    for name, content in parts.items():
        before, begin, rest = text.partition(f"<!-- begin {name} -->\n")
        _, end, after = rest.partition(f"<!-- end {name} -->\n")
        if not end:
            raise ValueError(f"{page} lacks <!-- begin {name} --> or <!-- end {name} -->")
        text = f"{before}{begin}\n{content}\n\n{end}{after}"
    page.write_text(text)
    print(f"\nUpdated {page}: {', '.join(parts)}")


def show(table: str) -> str:
    """Prints a table above the line that says where it was measured, and returns both."""
    content = paragraphs([table, brief_facts()])
    print(f"\n{content}", flush=True)
    return content


def publish(page: Path, part: str, table: str, *, is_full: bool) -> None:
    """Prints a table. After a full run of a plain installation, also writes it into the page."""
    content = show(table)
    if is_full and is_plain_installation():
        update(page, {part: content})


def paragraphs(parts: Iterable[str]) -> str:
    """Joins the parts that are not empty."""
    return "\n\n".join(filter(None, parts))


def is_page(output: Path | None) -> bool:
    return output is not None and output.resolve() == BENCHMARKS
