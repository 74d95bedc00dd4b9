"""Adapter. Command blocks and files of a documentation page, as a reader would use them.

A `sh` block is run. A block in another language is a file, whose first line is a comment with the
name; a `python` block without a name is a program that is run at its place.
`<!-- not run: REASON -->` or `<!-- needs: hadoop -->` before a block limits where it runs.
The only change to the text is that `hdfsd doctor` gets the options of `IGNORE_SPACE`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from textwrap import dedent

from tests.support.real.commands import DOCTOR

ROOT = Path(__file__).resolve().parents[2]
BLOCK = re.compile(
    r"^(?: *<!-- (?P<mark>not run|needs): [^\n]+ -->\n)?"
    r" *```(?P<language>\w*)\n(?P<text>.*?)^ *```$",
    re.MULTILINE | re.DOTALL,
)
HEADING = re.compile(r"^#+ (.+)$", re.MULTILINE)
COMMENT = re.compile(r"(?://|#|<!--) (?P<text>.+?)(?: -->)?\n")


@dataclass(frozen=True, slots=True)
class Block:
    language: str
    text: str
    mark: str
    """`not run`, `needs` or nothing."""
    section: str
    """The last heading before the block."""

    @property
    def title(self) -> str:
        """The comment in the first line: the name of a file, or the machines for commands."""
        found = COMMENT.match(self.text)
        return found["text"] if found else ""

    @property
    def is_program(self) -> bool:
        return self.language == "python" and not self.title


def blocks_of(page: str) -> list[Block]:
    text = (ROOT / page).read_text()
    blocks, section, end = [], "", 0
    for found in BLOCK.finditer(text):
        *_, section = section, *HEADING.findall(text, end, found.start())
        content = dedent(found["text"]).replace("hdfsd doctor", f"hdfsd {DOCTOR}")
        blocks.append(Block(found["language"], content, found["mark"] or "", section))
        end = found.end()
    return blocks


def files_of(page: str) -> Iterator[tuple[str, str]]:
    """Name and content of each."""
    for block in blocks_of(page):
        if block.language != "sh" and not block.is_program and block.mark != "not run":
            assert block.title, f"{page}: a file without a name: {block.text[:60]}"
            yield block.title, block.text


def commands_of(page: str, *, with_hadoop: bool = False) -> list[Block]:
    """The blocks to run, in their order."""
    left_out = {"not run"} if with_hadoop else {"not run", "needs"}
    return [b for b in blocks_of(page) if b.language == "sh" and b.mark not in left_out]
