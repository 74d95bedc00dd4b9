"""Core. Kinds of elements in an image's XML; each one both writes a field and reads it back.

The XML has no attributes and hardly any white space, so an element is a tag, the field that it
shows, and the line breaks that Hadoop writes around it (PBImageXmlWriter).
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple, Protocol

from google.protobuf.internal.enum_type_wrapper import EnumTypeWrapper

from hdfsd.base.java import calendar
from hdfsd.journal.editlog.ops import ACL_ACCESS, ACL_DEFAULT, AclEntry, XAttr
from hdfsd.journal.editlog.xml_fields import ACL_TYPES, ACTIONS, XATTR_NAMESPACES
from hdfsd.journal.editlog.xml_records import BadXml, XmlElement
from hdfsd.namenode.image.packing import KIND_GROUP, KIND_USER, StringNumbers, StringTable
from hdfsd.namenode.namespace.state.acl import entry_text
from hdfsd.protocol.wire.integers import int32, int64

_SPECIAL = re.compile("[\0-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff\\\\&<>\"']")
_ENTITIES = {"&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&apos;"}
_NUMBER = re.compile(r"[+-]?[0-9]{1,19}")
NOBODY = "null:null:0000"
"""How Hadoop shows the permission of an inode that the image does not have."""


def escape(text: str) -> str:
    """Escapes character data with entities, and with `\\xxxx;` for what XML can't hold
    (XMLUtils)."""
    return _SPECIAL.sub(lambda m: _ENTITIES.get(m[0]) or f"\\{ord(m[0]):04x};", text)


def _decoded(text: str | bytes) -> str:
    """Returns a field as text. Protobuf returns strings that are not UTF-8 as bytes."""
    return text.decode(errors="replace") if isinstance(text, bytes) else text


class Kind(NamedTuple):
    """The conversions of a field's value to text and back. Parsing may raise ValueError."""

    text: Callable[[Any], str]
    value: Callable[[str], Any]


def _whole(bits: int, *, unsigned: bool) -> Callable[[str], int]:
    """Returns a parser for integers of this width. Java prints unsigned fields as signed
    numbers."""
    end = 1 << bits - 1

    def value(text: str) -> int:
        if not _NUMBER.fullmatch(text) or not -end <= int(text) < end:
            raise ValueError(f"{text!r} is not a number of {bits} bits")
        return int(text) % (1 << bits) if unsigned else int(text)

    return value


UINT32 = Kind(lambda value: str(int32(value)), _whole(32, unsigned=True))
UINT64 = Kind(lambda value: str(int64(value)), _whole(64, unsigned=True))
INT32 = Kind(str, _whole(32, unsigned=False))
INT64 = Kind(str, _whole(64, unsigned=False))
TEXT = Kind(lambda text: escape(_decoded(text)), str)
NAME = Kind(TEXT.text, str.encode)
HEX = Kind(bytes.hex, bytes.fromhex)
DATE = Kind(
    lambda time: calendar.iso(int64(time)), lambda text: calendar.from_iso(text) % (1 << 64)
)


def enum(names: EnumTypeWrapper) -> Kind:
    return Kind(names.Name, names.Value)


class Element(Protocol):
    tag: str

    def text(self, message: Any, strings: StringTable) -> str:
        """Returns the element as text, or "" if Hadoop leaves it out. Raises KeyError or
        ValueError."""
        ...

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        """Sets the field if `node` has the element. Raises BadXml."""
        ...


class Fields:
    """The elements of one message, in Hadoop's order."""

    def __init__(self, *elements: Element, variants: Sequence[Variant] = ()) -> None:
        """Takes the elements, and as `variants` the fields that depend on the element `type`."""
        self._elements = elements
        self._variants = {variant.type_text: variant for variant in variants}
        self._tags = frozenset(element.tag for element in elements)

    def text(self, message: Any, strings: StringTable) -> str:
        parts = [element.text(message, strings) for element in self._elements]
        for variant in self._variants.values():
            if message.HasField(variant.field):
                parts.append(variant.fields.text(getattr(message, variant.field), strings))
        return "".join(parts)

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        """Fills the message. Raises BadXml for an element that it does not have."""
        for element in self._elements:
            element.read(node, message, strings)
        unknown = node.children.keys() - self._tags
        if self._variants:
            variant = self._variants[node.text("type")]
            inner = XmlElement(children={tag: node.children[tag] for tag in unknown})
            part = getattr(message, variant.field)
            part.SetInParent()
            variant.fields.read(inner, part, strings)
        elif unknown:
            raise BadXml(f"unknown element <{min(unknown)}>")


class Variant(NamedTuple):
    type_text: str
    field: str
    fields: Fields


class Leaf:
    """One field as text."""

    def __init__(
        self,
        tag: str,
        field: str,
        kind: Kind,
        *,
        needed: bool = False,
        only_with: str | None = None,
    ) -> None:
        """Describes the element. If it is `needed`, a document without it is refused. `only_with`
        names a field (perhaps this one) without which the element is left out."""
        self.tag = tag
        self._field = field
        self._kind = kind
        self._needed = needed
        self._only_with = only_with

    def text(self, message: Any, strings: StringTable) -> str:
        if self._only_with is not None and not message.HasField(self._only_with):
            return ""
        return f"<{self.tag}>{self._kind.text(getattr(message, self._field))}</{self.tag}>"

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        text = node.text(self.tag) if self._needed else node.text_or_none(self.tag)
        if text is not None:
            setattr(message, self._field, value_of(self.tag, text, self._kind))


def value_of(tag: str, text: str, kind: Kind) -> Any:
    try:
        return kind.value(text)
    except ValueError as error:
        raise BadXml(f"<{tag}>: {error}") from error


class Flag:
    """An empty element that is there if the field is true."""

    def __init__(self, tag: str, field: str) -> None:
        self.tag = tag
        self._field = field

    def text(self, message: Any, strings: StringTable) -> str:
        return f"<{self.tag}/>" if getattr(message, self._field) else ""

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        setattr(message, self._field, bool(node.all(self.tag)))


class Leaves:
    """A repeated field: one element for each value."""

    def __init__(self, tag: str, field: str, kind: Kind) -> None:
        self.tag = tag
        self._field = field
        self._kind = kind

    def text(self, message: Any, strings: StringTable) -> str:
        show = self._kind.text
        values = getattr(message, self._field)
        return "".join([f"<{self.tag}>{show(value)}</{self.tag}>" for value in values])

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        values = [value_of(self.tag, one.value, self._kind) for one in node.all(self.tag)]
        getattr(message, self._field).extend(values)


class Group:
    """A message within the message. `begin` and `end` follow the opening and the closing tag."""

    def __init__(
        self,
        tag: str,
        field: str,
        fields: Fields,
        *,
        begin: str = "",
        end: str = "\n",
        always: bool = False,
    ) -> None:
        """Describes the element. With `always`, it is shown with zeros if the message does not have
        it, as in Hadoop."""
        self.tag = tag
        self._field = field
        self._fields = fields
        self._open, self._close = f"<{tag}>{begin}", f"</{tag}>{end}"
        self._always = always

    def text(self, message: Any, strings: StringTable) -> str:
        if not self._always and not message.HasField(self._field):
            return ""
        inner = self._fields.text(getattr(message, self._field), strings)
        return f"{self._open}{inner}{self._close}"

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        if not node.all(self.tag):
            return
        inner = node.one(self.tag)
        if self._always and _is_only_zeros(inner):
            return
        part = getattr(message, self._field)
        part.SetInParent()
        self._fields.read(inner, part, strings)


def _is_only_zeros(node: XmlElement) -> bool:
    return all(
        one.value in ("0", NOBODY) and not one.children
        for found in node.children.values()
        for one in found
    )


class Groups:
    """A repeated message."""

    def __init__(
        self, tag: str, field: str, fields: Fields, *, begin: str = "", end: str = "\n"
    ) -> None:
        self.tag = tag
        self._field = field
        self._fields = fields
        self._open, self._close = f"<{tag}>{begin}", f"</{tag}>{end}"

    def text(self, message: Any, strings: StringTable) -> str:
        parts = [self._fields.text(part, strings) for part in getattr(message, self._field)]
        return "".join([f"{self._open}{part}{self._close}" for part in parts])

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        for one in node.all(self.tag):
            self._fields.read(one, getattr(message, self._field).add(), strings)


class Wrapped:
    """An element that wraps the elements of a repeated field. It is left out when there are
    none."""

    def __init__(self, tag: str, inner: Element, *, begin: str = "", end: str = "\n") -> None:
        self.tag = tag
        self._inner = inner
        self._open, self._close = f"<{tag}>{begin}", f"</{tag}>{end}"

    def text(self, message: Any, strings: StringTable) -> str:
        inner = self._inner.text(message, strings)
        return f"{self._open}{inner}{self._close}" if inner else ""

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        for one in node.all(self.tag):
            if one.children.keys() - {self._inner.tag}:
                raise BadXml(f"<{self.tag}> has elements other than <{self._inner.tag}>")
            self._inner.read(one, message, strings)


# -- owners, ACLs, extended attributes -------------------------------------------------------


def permission_text(packed: int, strings: StringTable) -> str:
    """Formats a permission like `owner:group:0755`. Java writes a missing name as `null`."""
    user = strings.get_optional(KIND_USER, packed >> 40)
    group = strings.get_optional(KIND_GROUP, packed >> 16 & 0xFFFFFF)
    names = ":".join("null" if name is None else name for name in (user, group))
    return f"{escape(names)}:{packed & 0o1777:04o}"


class Permission:
    tag = "permission"

    def text(self, message: Any, strings: StringTable) -> str:
        return f"<permission>{permission_text(message.permission, strings)}</permission>"

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        text = node.text_or_none(self.tag)
        if text is None:
            return
        parts = text.rsplit(":", 2)
        if len(parts) != 3 or not re.fullmatch("[0-7]{1,5}", parts[2]):
            raise BadXml(f"<permission>: {text!r} is not owner:group:mode")
        message.permission = strings.permission(parts[0], parts[1], int(parts[2], 8) & 0o1777)


class AclEntries:
    """The content of `acls`."""

    tag = "acl"

    def text(self, message: Any, strings: StringTable) -> str:
        entries = strings.acl(message.acl)
        return "".join([f"<acl>{escape(entry_text(entry))}</acl>" for entry in entries])

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        entries = tuple(_acl_entry(one.value) for one in node.all(self.tag))
        message.acl.CopyFrom(strings.acl(entries))


def _acl_entry(text: str) -> AclEntry:
    """Parses the result of `entry_text`."""
    scope, words = ACL_ACCESS, text.split(":")
    if words[0] == "default":
        scope = ACL_DEFAULT
        words.pop(0)
    if len(words) != 3 or words[0].upper() not in ACL_TYPES or words[2] not in ACTIONS:
        raise BadXml(f"<acl>: {text!r} is not an entry like user:ann:r-x")
    kind = ACL_TYPES.index(words[0].upper())
    return AclEntry(kind, scope, ACTIONS.index(words[2]), words[1] or None)


class XAttrs:
    tag = "xattrs"

    def text(self, message: Any, strings: StringTable) -> str:
        if not message.HasField("xAttrs"):
            return ""
        return f"<xattrs>{''.join(map(_xattr_text, strings.xattrs(message.xAttrs)))}</xattrs>"

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        for one in node.all(self.tag):
            message.xAttrs.CopyFrom(strings.xattrs(tuple(_xattrs(one.all("xattr")))))


def _xattr_text(xattr: XAttr) -> str:
    value = xattr.value or b""
    try:
        shown = f"<val>{escape(value.decode())}</val>"
    except UnicodeDecodeError:
        shown = f"<valHex>{value.hex()}</valHex>"
    namespace = XATTR_NAMESPACES[xattr.namespace]
    return f"<xattr><ns>{namespace}</ns><name>{escape(xattr.name)}</name>{shown}</xattr>"


def _xattrs(nodes: Iterable[XmlElement]) -> Iterable[XAttr]:
    for node in nodes:
        namespace = node.text("ns")
        if namespace not in XATTR_NAMESPACES:
            raise BadXml(f"<ns>: unknown namespace {namespace!r}")
        text = node.text_or_none("val")
        value = value_of("valHex", node.text("valHex"), HEX) if text is None else text.encode()
        yield XAttr(XATTR_NAMESPACES.index(namespace), node.text("name"), value)
