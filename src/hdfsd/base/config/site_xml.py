"""Core. The properties of a site file, as org.apache.hadoop.conf.Configuration.Parser finds them.

Elements are matched by their local names, in any namespace and at any depth. Where Hadoop would
drop a value silently, this raises ConfigError: for one without a name, or outside a property.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from lxml import etree

from hdfsd.base.errors import ConfigError
from hdfsd.base.texts import Element, XmlError, cause_of, parse_xml

SITE_FILE_BYTES_MAX = 16 << 20
Included = tuple[str, str | bytes]
"""The name and the content of a file."""
FindIncluded = Callable[[str, str], Included | None]
"""A function that takes an href and the name of the file that contains it. It returns None if there
is no such file."""

_PARTS = ("name", "value", "final")
_ESCAPES = "& is written &amp; and < is written &lt;"
_ENTITIES = "external entities are not read: use xi:include"
_ENCODING = "save the file as UTF-8, or name its encoding in the XML declaration"
_HINTS = {
    4: "the file is empty, or is not XML; without settings, write <configuration/>",
    5: "all properties belong into one <configuration>",
    23: _ESCAPES,
    26: _ENTITIES,
    27: _ENTITIES,
    32: _ENCODING,
    64: "nothing may stand before <?xml",
    65: "or the file is not in the encoding that it declares",
    68: _ESCAPES,
    81: _ENCODING,
    201: 'xi: needs <configuration xmlns:xi="http://www.w3.org/2001/XInclude">',
}
"""The hint for each of libxml2's error codes (xmlParserErrors)."""


@dataclass(frozen=True, slots=True)
class Property:
    """One setting, with the file and line of its value."""

    key: str
    value: str | None
    """The value, or None if the file only sets `final`. The key then keeps its value, and later
    values are ignored."""
    final: bool
    source: str
    line: int
    is_misspelt: bool = False
    """Whether the property has no value because it has elements that Hadoop does not know."""


def no_files(_href: str, _name: str) -> None:
    """Finds no included file. This suits texts that do not come from files."""


def properties_of(
    name: str,
    content: str | bytes,
    find: FindIncluded = no_files,
    above: tuple[str, ...] = (),
    *,
    with_empty: bool = False,
) -> list[Property]:
    """Returns the properties in the order of the file, with those of included files in their place.
    `above`: the files that include this one. `with_empty` adds the properties that set nothing.
    Raises ConfigError with file, line and cause."""
    if len(content) > SITE_FILE_BYTES_MAX:
        raise ConfigError(f"{name}: larger than {SITE_FILE_BYTES_MAX} bytes: no configuration file")
    top, reader = _parsed(name, content), _Reader(name, find, above)
    reader.read(top)
    if (tag := _local(top.tag)) != "configuration" and not reader.found:
        raise ConfigError(
            f"{name}:{top.sourceline}: the top element is <{tag}>, not <configuration>"
        )
    return [one for one in reader.found if with_empty or one.final or one.value is not None]


def _parsed(name: str, content: str | bytes) -> Element:
    try:
        if isinstance(content, str):
            return parse_xml(content.encode("utf-8", "surrogatepass"), "utf-8")
        return parse_xml(content)
    except XmlError as error:
        code: int = error.code  # type: ignore[attr-defined]
        hint = f" ({_HINTS[code]})" if code in _HINTS else ""
        raise ConfigError(
            f"{name}:{error.lineno}: not well-formed XML: {cause_of(error)}{hint}"
        ) from error


@dataclass(slots=True)
class _Include:
    href: str
    line: int
    is_found: bool
    has_fallback: bool = False


class _Reader:
    """Collects the properties among the elements of one file."""

    def __init__(self, name: str, find: FindIncluded, above: tuple[str, ...]) -> None:
        self._name = name
        self._find = find
        self._above = above
        self._line = 0
        self.found: list[Property] = []
        self._parts: dict[str, str] | None = None
        """The parts of the property that is being read."""
        self._value_line = 0
        self._has_unknown_part = False
        self._text: list[str] = []
        self._includes: list[_Include] = []
        """The open include elements."""

    def read(self, top: Element) -> None:
        for event, element in etree.iterwalk(top, events=("start", "end")):
            self._line = element.sourceline
            if event == "start":
                self._start(_local(element.tag), dict(element.attrib))
                self._text.append(element.text or "")
            else:
                self._end(_local(element.tag))
                self._text.append(element.tail or "")

    def _start(self, tag: str, attributes: dict[str, str]) -> None:
        if tag == "property":
            own = {_local(name): value for name, value in attributes.items()}
            self._parts = {part: own[part] for part in _PARTS if part in own}
            self._value_line, self._has_unknown_part = self._line, False
        elif tag in _PARTS:
            self._text.clear()
            if tag == "value":
                self._value_line = self._line
        elif tag == "include":
            self._includes.append(self._include(attributes.get("href")))
        elif tag == "fallback" and self._includes:
            self._includes[-1].has_fallback = True
        elif tag not in ("description", "source", "tag"):
            self._has_unknown_part = True
            if tag.lower() == "name":
                self._text.clear()

    def _end(self, tag: str) -> None:
        if tag == "property":
            self._end_property()
        elif tag in _PARTS:
            self._end_part(tag, "".join(self._text))
        elif tag == "include":
            self._end_include()
        elif tag.lower() == "name" and not self._is_ignored():
            key = "".join(self._text).strip()
            self.found.append(Property(key, None, False, self._name, self._line, is_misspelt=True))

    def _is_ignored(self) -> bool:
        """Returns whether this is the fallback of an include that was found."""
        return any(include.is_found and include.has_fallback for include in self._includes)

    def _end_part(self, part: str, text: str) -> None:
        if self._parts is not None:
            if text:  # An empty element sets nothing.
                self._parts[part] = text
        elif part == "value":
            raise self._error("a <value> outside of a <property>; upper and lower case count")

    def _end_property(self) -> None:
        parts, self._parts = self._parts or {}, None
        final = parts.get("final", "").strip() == "true"
        value = parts.get("value")
        key = parts.get("name", "").strip()
        if (value is None and not key) or self._is_ignored():
            return
        if not key:
            raise self._error("this <property> has a <value> and no <name>", self._value_line)
        is_misspelt = value is None and self._has_unknown_part
        self.found.append(Property(key, value, final, self._name, self._value_line, is_misspelt))

    def _include(self, href: str | None) -> _Include:
        if href is None or self._is_ignored():
            return _Include("", self._line, is_found=True)
        try:
            included = self._find(href, self._name)
        except ConfigError as error:
            raise self._error(f"xi:include of {href!r}: {error}") from error
        if included is not None:
            name, content = included
            above = (*self._above, self._name)
            if name in above:
                raise self._error(f"xi:include of {href!r}: the file includes itself")
            self.found += properties_of(name, content, self._find, above, with_empty=True)
        return _Include(href, self._line, included is not None)

    def _end_include(self) -> None:
        include = self._includes.pop()
        if not include.is_found and not include.has_fallback:
            raise self._error(
                f"xi:include of {include.href!r}: no such file, and no <xi:fallback>", include.line
            )

    def _error(self, cause: str, line: int | None = None) -> ConfigError:
        return ConfigError(f"{self._name}:{line or self._line}: {cause}")


def _local(tag: str) -> str:
    return tag.rpartition("}")[2]
