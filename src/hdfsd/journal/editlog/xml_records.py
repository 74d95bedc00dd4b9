"""Core. Parses the XML of the offline edits viewer, in pieces, into records (Hadoop XMLUtils).

A document type declaration is refused, because this format needs none and entities can expand
without limit.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import Enum, auto

from hdfsd.base.errors import CorruptData
from hdfsd.base.texts import XmlError, XmlStream, cause_of

DEPTH_MAX = 16
"""Maximum depth of elements inside DATA; Hadoop's deepest record has three levels."""
_ESCAPE = re.compile(r"\\([^;]{0,4})(;?)")
_HEX = re.compile("[0-9a-fA-F]{4}")
_JAVA_BLANKS = "".join(map(chr, range(33)))
"""The characters that String.trim removes."""


class BadXml(ValueError):
    """The document is not an edit log; the text says what is missing or wrong."""


@dataclass(slots=True)
class XmlElement:
    """An element with its text and its children by name, in their order."""

    value: str = ""
    children: dict[str, list[XmlElement]] = field(default_factory=dict)
    exact: str = ""
    """The text with the blanks around it, which belong to a name. Hadoop's reader drops them."""

    def add(self, name: str, child: XmlElement) -> None:
        self.children.setdefault(name, []).append(child)

    def all(self, name: str) -> Sequence[XmlElement]:
        """Returns the children with this name; there may be none."""
        return self.children.get(name, ())

    def one(self, name: str) -> XmlElement:
        """Returns the first child with this name. Raises BadXml when there is none."""
        found = self.children.get(name)
        if not found:
            raise BadXml(f"no entry found for {name}")
        return found[0]

    def text(self, name: str) -> str:
        """Returns the text of the only child with this name. Raises BadXml when there is none or
        more than one."""
        value = self.text_or_none(name)
        if value is None:
            raise BadXml(f"no entry found for {name}")
        return value

    def text_or_none(self, name: str) -> str | None:
        found = self.children.get(name)
        if found is None:
            return None
        if len(found) > 1:
            raise BadXml(f"More than one value found for {name}")
        return found[0].value


@dataclass(frozen=True, slots=True)
class OpRecord:
    """One RECORD: the name of its opcode and the content of DATA."""

    opcode: str
    data: XmlElement
    line: int
    """Line of the document in which DATA ends."""


def unescape(text: str) -> str:
    """Undoes `\\xxxx;`. Raises BadXml for a backslash that does not begin such an escape."""
    if "\\" not in text:
        return text

    def character(match: re.Match[str]) -> str:
        code, end = match[1], match[2]
        if len(code) < 4 and not end:
            raise BadXml("unterminated code point escape: string broke off in the middle")
        if not end:
            raise BadXml("unterminated code point escape: expected semicolon at end.")
        if not _HEX.fullmatch(code):
            raise BadXml("error parsing unmangling escape code")
        return chr(int(code, 16))

    units = _ESCAPE.sub(character, text).encode("utf-16-le", "surrogatepass")
    return units.decode("utf-16-le", "surrogatepass")


class _Expect(Enum):
    EDITS = auto()
    VERSION = auto()
    RECORD = auto()
    OPCODE = auto()
    DATA = auto()
    INSIDE_DATA = auto()
    NOTHING = auto()


_OPENING = {
    _Expect.EDITS: ("EDITS", _Expect.VERSION),
    _Expect.VERSION: ("EDITS_VERSION", _Expect.VERSION),
    _Expect.RECORD: ("RECORD", _Expect.OPCODE),
    _Expect.OPCODE: ("OPCODE", _Expect.OPCODE),
    _Expect.DATA: ("DATA", _Expect.INSIDE_DATA),
}
"""Which element must open next, and what is expected within it."""
_AT_THE_TOP = (_Expect.EDITS, _Expect.VERSION)


class DocumentReader:
    """A parser that takes a document in pieces of any size. `feed` returns the records that a piece
    completes."""

    def __init__(self, where: str) -> None:
        self._where = where
        self.layout_version: int | None = None
        """The layout version; None until EDITS_VERSION has been read."""
        self._expect = _Expect.EDITS
        self._opcode = ""
        self._text: list[str] = []
        self._stack: list[XmlElement] = []
        self._records: list[OpRecord] = []
        self._stream = XmlStream(self)

    def feed(self, data: bytes, *, last: bool = False) -> tuple[list[OpRecord], CorruptData | None]:
        """Parses the next piece. Returns the records that are now complete, and the error that
        follows them, if any."""
        damage = None
        try:
            self._stream.feed(data, last=last)
            if last and self._expect is not _Expect.NOTHING:
                raise BadXml("expecting </EDITS>")
        except XmlError as error:
            damage = self.damage(cause_of(error), self._stream.line)
        except BadXml as error:
            damage = self.damage(str(error), self._stream.line)
        records, self._records = self._records, []
        return records, damage

    def damage(self, cause: str, line: int) -> CorruptData:
        """Returns an error with the name of the document and the line."""
        return CorruptData(self._where, None, f"line {line}: {cause}")

    # The parser calls the following methods (XmlTarget).

    def data(self, text: str) -> None:
        self._text.append(text)

    def close(self) -> None:
        """Does nothing, but the parser requires this method."""

    def doctype(self, *_: object) -> None:
        raise BadXml("a document type declaration is not allowed in an edit log")

    def start(self, name: str, _: object) -> None:
        self._text.clear()
        if self._expect is _Expect.INSIDE_DATA:
            if len(self._stack) > DEPTH_MAX:
                raise BadXml(f"<{name}> is more than {DEPTH_MAX} elements deep")
            child = XmlElement()
            self._stack[-1].add(name, child)
            self._stack.append(child)
            return
        if self._expect is _Expect.NOTHING:
            raise BadXml("not expecting anything after </EDITS>")
        wanted, within = _OPENING[self._expect]
        if name != wanted:
            if self._expect in _AT_THE_TOP:
                raise BadXml(
                    f"you must put <{wanted}> at the top of the XML file! Got tag {name} instead"
                )
            raise BadXml(f"expected a <{wanted}> tag, not <{name}>")
        self._expect = within
        if within is _Expect.INSIDE_DATA:
            self._stack = [XmlElement()]

    def end(self, name: str) -> None:
        exact = unescape("".join(self._text))
        text = exact.strip(_JAVA_BLANKS)
        self._text.clear()
        match self._expect, name:
            case _Expect.VERSION, "EDITS_VERSION":
                self.layout_version = _layout_version(text)
                self._expect = _Expect.RECORD
            case _Expect.OPCODE, "OPCODE":
                self._opcode = text
                self._expect = _Expect.DATA
            case _Expect.INSIDE_DATA, _:
                self._close_within_data(text, exact)
            case _Expect.RECORD, "EDITS":
                self._expect = _Expect.NOTHING
            case _Expect.RECORD, "RECORD":
                pass
            case _:
                raise BadXml(f"</{name}> where {self._expect.name} is expected")

    def _close_within_data(self, text: str, exact: str) -> None:
        element = self._stack.pop()
        element.value, element.exact = text, exact
        if not self._stack:
            line = self._stream.line
            self._records.append(OpRecord(self._opcode, element, line))
            self._expect = _Expect.RECORD


def _layout_version(text: str) -> int:
    try:
        return int(text)
    except ValueError:
        raise BadXml(f"EDITS_VERSION is {text!r}, not a number") from None
