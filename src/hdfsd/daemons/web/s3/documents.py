"""Core. Writes and reads the XML documents of S3."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from datetime import UTC, datetime
from functools import lru_cache

from hdfsd.base.ports.http import HttpResponse
from hdfsd.base.texts import Element, XmlError, cause_of, parse_xml
from hdfsd.daemons.web.s3.errors import S3Error, not_implemented

DECLARATION = b'<?xml version="1.0" encoding="UTF-8"?>\n'
XML = {"Content-Type": "application/xml"}
LAST_SECOND = 253_402_300_799
"""The end of the year 9999. HDFS accepts later times, but no client can parse them."""
_NAMESPACE = ' xmlns="http://s3.amazonaws.com/doc/2006-03-01/"'
_ESCAPES = {
    **{code: f"&#{code};" for code in (*range(32), 0xFFFE, 0xFFFF)},
    **str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;"}),
}


def document(name: str, content: object) -> HttpResponse:
    """Returns a response with one element. A dictionary stands for its child elements, a list for
    their repetition, and None for an element that is left out."""
    text = f"<{name}{_NAMESPACE}>{_content(content)}</{name}>"
    return HttpResponse(200, XML, DECLARATION + text.encode())


def error_document(error: S3Error) -> HttpResponse:
    # A message may quote a request, and clients can't parse control characters.
    message = "".join(one if one.isprintable() else " " for one in str(error))
    text = _content({"Error": {"Code": error.code, "Message": message}})
    return HttpResponse(error.status, XML, DECLARATION + text.encode())


def _content(value: object) -> str:
    if isinstance(value, str):
        return value.translate(_ESCAPES)
    if not isinstance(value, dict):
        return str(value).lower()
    return "".join(
        [
            f"<{name}>{_content(one)}</{name}>"
            for name, values in value.items()
            for one in (values if isinstance(values, list) else (values,))
            if one is not None
        ]
    )


def time_text(time_ms: int) -> str:
    """Formats a time in whole seconds, so that it equals that of the header Last-Modified."""
    return _second_text(time_ms // 1000)


@lru_cache(1024)
def _second_text(time_s: int) -> str:
    return datetime.fromtimestamp(min(time_s, LAST_SECOND), UTC).strftime("%Y-%m-%dT%H:%M:%S.000Z")


def children(body: bytes, name: str, known: Collection[str]) -> Iterator[tuple[str, Element]]:
    """Yields the names and elements below the root of a document. Raises S3Error."""
    try:
        root = parse_xml(body)
    except XmlError as error:
        raise malformed(cause_of(error)) from None
    if _name_of(root) != name:
        raise malformed(f"its root must be {name}")
    return _known_children(root, known)


def fields(element: Element, known: Collection[str]) -> Mapping[str, str]:
    """Returns the texts of an element's children by their names. Raises S3Error."""
    found: dict[str, str] = {}
    for name, child in _known_children(element, known):
        if name in found or len(child):
            raise malformed(f"{name} must occur once, with nothing but text")
        found[name] = child.text or ""
    return found


def _known_children(element: Element, known: Collection[str]) -> Iterator[tuple[str, Element]]:
    for child in element.iterchildren("*"):
        if (name := _name_of(child)) not in known:
            raise not_implemented(f"the element {name} in {_name_of(element)}")
        yield name, child


def _name_of(element: Element) -> str:
    return element.tag.rpartition("}")[2]


def malformed(cause: str) -> S3Error:
    return S3Error("MalformedXML", f"The XML is not valid: {cause}")
