"""Core. Parses the XML of an image in pieces: for each section, its elements one by one.

Text keeps its white space, because names may begin or end with it. A document type declaration is
refused: this format needs none, and entities can expand without limit. The document is decoded
before it is parsed, because the carriage returns in its names must be escaped first.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

import webencodings

from hdfsd.base.errors import CorruptData
from hdfsd.base.texts import XmlError, XmlStream, cause_of
from hdfsd.journal.editlog.xml_records import DEPTH_MAX, BadXml, XmlElement, unescape

ROOT = "fsimage"
HEAD_CHARACTERS = 1024
"""The first line ends within this many characters."""
_LONE_CR = re.compile(r"\r(?!\n)")
_CR_LINES = re.compile(r"[^\n]*?>[ \t]*\r[\r \t]*<[^/]")
"""The beginning of a document whose lines end with a carriage return."""


class Item(NamedTuple):
    """A complete element directly within a section, or the end of the section if `element` is
    None."""

    section: str
    tag: str
    element: XmlElement | None
    line: int


class ImageDocument:
    """Turns the pieces of a document into items."""

    def __init__(self, where: str) -> None:
        self.where = where
        self._items: list[Item] = []
        self._open: list[tuple[str, XmlElement]] = []
        self._text: list[str] = []
        self._has_cr_lines = False
        self._start_line = 1
        self._stream = XmlStream(self, "utf-8")

    def items(self, pieces: Iterable[bytes]) -> Iterator[Item]:
        """Yields the items of a document in UTF-8, or in UTF-16 with a byte order mark. Raises
        CorruptData with the line where the document is damaged."""
        held, is_head = "", True
        try:
            for piece in webencodings.iter_decode(pieces, "utf-8", "strict")[0]:
                held += piece
                if is_head:
                    self._has_cr_lines = _CR_LINES.match(held) is not None
                    is_head = len(held) < HEAD_CHARACTERS
                if not is_head:
                    yield from self._feed(held.removesuffix("\r"))
                    held = "\r" if held.endswith("\r") else ""
        except UnicodeDecodeError as error:
            line = self._stream.line + held.count("\n") + error.object.count(b"\n", 0, error.start)
            cause = f"byte 0x{error.object[error.start]:02x} is not {error.encoding}"
            raise self.damage(f"{cause}: save the file as UTF-8", line) from error
        yield from self._feed(held.removesuffix("\r"), last=True)

    def damage(self, cause: str, line: int) -> CorruptData:
        return CorruptData(self.where, None, f"line {line}: {cause}")

    def _feed(self, text: str, *, last: bool = False) -> Iterator[Item]:
        damage = None
        # Hadoop writes a carriage return in a name unescaped, and an XML parser would turn it into
        # a line feed. A carriage return before a line feed is a line end that an editor wrote.
        text = _LONE_CR.sub("\n" if self._has_cr_lines else "&#13;", text)
        try:
            self._stream.feed(text.encode(), last=last)
        except XmlError as error:
            damage = self.damage(cause_of(error), self._stream.line)
        except BadXml as error:
            damage = self.damage(str(error), self._stream.line)
        items, self._items = self._items, []
        yield from items
        if damage is not None:
            raise damage

    # The parser calls the following methods (XmlTarget).

    def data(self, text: str) -> None:
        self._text.append(text)

    def close(self) -> None:
        """Does nothing, but the parser requires this method."""

    def doctype(self, *_: object) -> None:
        raise BadXml("a document type declaration is not allowed in an image")

    def start(self, tag: str, _: object) -> None:
        self._no_text()
        if not self._open and tag != ROOT:
            raise BadXml(f"the document begins with <{tag}>, not with <{ROOT}>")
        if len(self._open) > DEPTH_MAX:
            raise BadXml(f"<{tag}> is more than {DEPTH_MAX} elements deep")
        self._open.append((tag, XmlElement()))
        if self._has_cr_lines:
            self._start_line = self._stream.line

    def end(self, tag: str) -> None:
        _, element = self._open.pop()
        depth = len(self._open)
        if element.children or depth < 2:
            self._no_text()
        else:
            element.value = unescape("".join(self._text))
            self._text.clear()
            if self._has_cr_lines and element.value.strip():
                self._refuse_line_break(tag)
        if depth > 2:
            self._open[-1][1].add(tag, element)
        elif depth == 2:
            section = self._open[1][0]
            self._items.append(Item(section, tag, element, self._stream.line))
        elif depth == 1:
            self._items.append(Item(tag, "", None, self._stream.line))

    def _refuse_line_break(self, tag: str) -> None:
        if self._stream.line != self._start_line:
            raise BadXml(
                f"the line break in <{tag}> is ambiguous, because the lines of this file end with"
                " carriage returns: write &#13; for a carriage return or &#10; for a line feed"
            )

    def _no_text(self) -> None:
        """Raises BadXml for text between elements, other than white space."""
        text = "".join(self._text).strip()
        self._text.clear()
        if text:
            raise BadXml(f"unexpected text {text[:40]!r}")
