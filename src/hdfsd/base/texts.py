"""Core. Decodes text files and parses XML, in the same way for every file that users supply."""

from __future__ import annotations

from io import BytesIO
from typing import Any, Protocol

import webencodings
from lxml import etree

Element = etree._Element
XmlError = etree.XMLSyntaxError

_SAFE: dict[str, Any] = {"resolve_entities": "internal", "no_network": True, "huge_tree": False}
"""The options with which lxml reads nothing but the document, and bounds entities' expansion."""


def plain_text(content: bytes, errors: str = "strict") -> str:
    """Decodes UTF-8, or UTF-16 with a byte order mark. `errors` is the argument of `bytes.decode`.
    Raises UnicodeDecodeError, always for a zero byte, which shows another encoding."""
    text: str
    text, encoding = webencodings.decode(content, "utf-8", errors)
    if "\0" in text:
        at = content.index(0)
        reason = "only UTF-8, and UTF-16 with a byte order mark, can be read"
        raise UnicodeDecodeError(encoding.name, content, at, at + 1, reason)
    return text


def parse_xml(content: bytes, encoding: str | None = None) -> Element:
    """Returns a document's top element, without comments and processing instructions. `encoding`
    overrides the document's own. Raises XmlError."""
    parser = etree.XMLParser(encoding=encoding, remove_comments=True, remove_pis=True, **_SAFE)
    return etree.fromstring(content, parser)


def cause_of(error: XmlError) -> str:
    """Returns the parser's message without the position."""
    return str(error.msg).partition(", line ")[0].strip()


class XmlTarget(Protocol):
    """The receiver of a stream's events, as lxml defines it."""

    def start(self, tag: str, attributes: object) -> None: ...
    def data(self, text: str) -> None: ...
    def end(self, tag: str) -> None: ...
    def doctype(self, *names: object) -> None: ...
    def close(self) -> None: ...


class XmlStream:
    """A parser for a document of any size, which builds no tree."""

    def __init__(self, target: XmlTarget, encoding: str | None = None) -> None:
        self._parser = etree.XMLParser(target=target, encoding=encoding, **_SAFE)  # type: ignore[arg-type]
        self.line = 1
        """The line of the current event. lxml gives a target no positions."""

    def feed(self, piece: bytes, *, last: bool = False) -> None:
        """Parses the next piece. Raises XmlError, and the target's exceptions."""
        for line in BytesIO(piece):
            self._parser.feed(line)
            self.line += line.endswith(b"\n")
        if last:
            self._parser.close()
