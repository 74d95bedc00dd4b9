"""Data. Converts each type of field of an edit log op to and from the XML of `hdfs oev`.

An `Element` has both directions. Simple ones are built with `_simple`, and the functions `parts`,
`optional`, `_inside` and `_repeated` combine them. Hadoop: FSEditLogOp and XMLUtils.
"""

from __future__ import annotations

import re
from base64 import b64decode
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from hdfsd.base.ids import Block
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.xml_records import BadXml, XmlElement

INDENT = "  "
ACTIONS = ("---", "--x", "-w-", "-wx", "r--", "r-x", "rw-", "rwx")
ACL_TYPES = ("USER", "GROUP", "MASK", "OTHER")
ACL_SCOPES = ("ACCESS", "DEFAULT")
XATTR_NAMESPACES = ("USER", "TRUSTED", "SECURITY", "SYSTEM", "RAW")
RENAME_OPTIONS = ("NONE", "OVERWRITE", "TO_TRASH")

_UNENCODABLE = re.compile("[\0-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff\\\\]")
_ESCAPED = re.compile("[&<>\r\x7f-\x9f\U00010000-\U0010ffff]")
_ENTITIES = {"&": "&amp;", "<": "&lt;", ">": "&gt;"}
_NUMBER = re.compile(r"[+-]?[0-9]{1,19}")
_NUMBER_END = 1 << 63
_CLIENT_ID = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")
_DELEGATION_KIND = "HDFS_DELEGATION_TOKEN"


class Element(NamedTuple):
    """The XML of one value, which may consist of any number of XML elements."""

    write: Callable[[Any], list[str]]
    """Returns the lines for a value, indented only relative to each other."""
    read: Callable[[XmlElement], Any]
    """Finds the value among the children of an XML element. Raises BadXml."""


def escape(text: str) -> str:
    """Escapes character data: characters that XML can't hold become `\\xxxx;`, and the rest is
    written as Java's serializer writes it."""
    text = _UNENCODABLE.sub(lambda m: f"\\{ord(m[0]):04x};", text)
    return _ESCAPED.sub(lambda m: _ENTITIES.get(m[0]) or f"&#{ord(m[0])};", text)


def leaf(tag: str, value: object) -> list[str]:
    text = str(value).lower() if isinstance(value, bool) else escape(str(value))
    return [f"<{tag}>{text}</{tag}>" if text else f"<{tag}/>"]


def nested(tag: str, lines: list[str]) -> list[str]:
    return [f"<{tag}>", *[INDENT + line for line in lines], f"</{tag}>"] if lines else [f"<{tag}/>"]


# -- simple values ---------------------------------------------------------------------------


def _simple(
    tag: str,
    parse: Callable[[str], Any] | None = None,
    show: Callable[[Any], object] = lambda value: value,
) -> Element:
    """Returns an element without children. `parse` and `show` convert from and to its text.
    Without `parse`, the value is the text with all its blanks."""

    def read(parent: XmlElement) -> Any:
        text = parent.text(tag)
        return parse(text) if parse else parent.one(tag).exact

    return Element(lambda value: leaf(tag, show(value)), read)


def number(tag: str) -> Element:
    def read(parent: XmlElement) -> int:
        text = parent.text(tag)
        if not _NUMBER.fullmatch(text) or not -_NUMBER_END <= (value := int(text)) < _NUMBER_END:
            raise BadXml(f"{tag} is {text!r}, not a number of 64 bits")
        return value

    return Element(lambda value: leaf(tag, value), read)


def _ordinal(tag: str, names: tuple[str, ...]) -> Element:
    """Returns an element that shows an index into `names` as that name."""

    def parse(name: str) -> int:
        if name not in names:
            raise BadXml(f"{tag} is {name!r}, not one of {', '.join(names)}")
        return names.index(name)

    return _simple(tag, parse, names.__getitem__)


def _parse_client_id(text: str) -> bytes:
    if text and not _CLIENT_ID.fullmatch(text):
        raise BadXml(f"RPC_CLIENTID is {text!r}, not a UUID")
    return bytes.fromhex(text.replace("-", ""))


def _show_client_id(client_id: bytes) -> str:
    h = client_id.hex()
    return f"{h[:8]}-{h[8:12]}-{h[12:16]}-{h[16:20]}-{h[20:]}" if h else ""


def _parse_rename_options(text: str) -> bytes:
    names = [name for name in text.split("|") if name]
    for name in names:
        if name not in RENAME_OPTIONS:
            raise BadXml(f"error parsing Rename value: {name!r}")
    return bytes(map(RENAME_OPTIONS.index, names))


def _show_rename_options(options: bytes) -> str:
    return "|".join(RENAME_OPTIONS[o] if o < len(RENAME_OPTIONS) else "NONE" for o in options)


def _parse_xattr_value(text: str) -> bytes:
    """Decodes a value like XAttrCodec.decodeValue: quoted text, 0x… in hex, 0s… in base 64, or
    plain text."""
    try:
        if len(text) >= 2 and text[0] == text[-1] == '"':
            return text[1:-1].encode()
        if text[:2] in ("0x", "0X"):
            return bytes.fromhex(text[2:])
        if text[:2] in ("0s", "0S"):
            return b64decode(text[2:], validate=True)
    except ValueError as error:
        raise BadXml(f"VALUE is {text[:80]!r}: {error}") from error
    return text.encode()


def _parse_key(text: str) -> bytes:
    try:
        return bytes.fromhex(text)
    except ValueError as error:
        raise BadXml(f"KEY is {text!r}: {error}") from error


# -- combinations ----------------------------------------------------------------------------


def optional(
    tag: str, element: Element, missing: Any = None, omitted: tuple[Any, ...] = (None, "")
) -> Element:
    """Makes a simple element optional. The values in `omitted` are not written, and an absent
    element is read as `missing`."""
    return Element(
        lambda value: [] if value in omitted else element.write(value),
        lambda parent: element.read(parent) if tag in parent.children else missing,
    )


def parts(kind: type, elements: Mapping[str, Element], order: Sequence[str] = ()) -> Element:
    """Returns the element of an object of class `kind`, given the element of each attribute.

    `order` is needed if the XML has another order than `elements`. It lists names of attributes,
    and may contain constant lines, which begin with `<` and are ignored when reading.
    """
    readers = [(name, element.read) for name, element in elements.items()]

    def write(value: Any) -> list[str]:
        lines = []
        for name in order or elements:
            lines += [name] if name[0] == "<" else elements[name].write(getattr(value, name))
        return lines

    def read(parent: XmlElement) -> Any:
        return kind(**{name: read_part(parent) for name, read_part in readers})

    return Element(write, read)


def _inside(tag: str, content: Element) -> Element:
    return Element(
        lambda value: nested(tag, content.write(value)),
        lambda parent: content.read(parent.one(tag)),
    )


def _repeated(tag: str, content: Element) -> Element:
    """Returns the element of a tuple, with one `tag` for each item."""
    return Element(
        lambda values: [line for value in values for line in nested(tag, content.write(value))],
        lambda parent: tuple(map(content.read, parent.all(tag))),
    )


def _maybe(tag: str, make: Callable[[str], Element] = _simple) -> Element:
    return optional(tag, make(tag))


# -- values with several elements ------------------------------------------------------------

_BLOCK = {
    "block_id": number("BLOCK_ID"),
    "num_bytes": number("NUM_BYTES"),
    "gen_stamp": number("GENSTAMP"),
}
_BLOCKS = _repeated("BLOCK", parts(Block, _BLOCK))


def _read_last_blocks(parent: XmlElement) -> Any:
    blocks = _BLOCKS.read(parent)
    if not 1 <= len(blocks) <= 2:
        raise BadXml(f"{len(blocks)} BLOCK elements, expected one or two")
    return blocks


def _read_optional_block(parent: XmlElement) -> Any:
    blocks = _BLOCKS.read(parent)
    if len(blocks) > 1:
        raise BadXml(f"{len(blocks)} BLOCK elements, expected at most one")
    return blocks[0] if blocks else None


def _write_sources(sources: tuple[str, ...]) -> list[str]:
    return [line for i, source in enumerate(sources, 1) for line in leaf(f"SOURCE{i}", source)]


def _read_sources(parent: XmlElement) -> tuple[str, ...]:
    sources: list[str] = []
    while (tag := f"SOURCE{len(sources) + 1}") in parent.children:
        sources.append(_simple(tag).read(parent))
    return tuple(sources)


def _write_ec_options(options: tuple[tuple[str, str], ...]) -> list[str]:
    lines = leaf("EXTRAOPTIONS", len(options))
    for key, value in options:
        lines += nested("EXTRAOPTION", leaf("KEY", key) + leaf("VALUE", value))
    return lines


def _read_ec_options(parent: XmlElement) -> tuple[tuple[str, str], ...]:
    options = tuple((o.text("KEY"), o.text("VALUE")) for o in parent.all("EXTRAOPTION"))
    announced = number("EXTRAOPTIONS").read(parent)
    if announced != len(options):
        raise BadXml(f"EXTRAOPTIONS is {announced}, but there are {len(options)}")
    return options


_TOKEN = parts(
    ops.DelegationTokenIdentifier,
    {
        "owner": _simple("OWNER"),
        "renewer": _simple("RENEWER"),
        "real_user": _simple("REALUSER"),
        "issue_date": number("ISSUE_DATE"),
        "max_date": number("MAX_DATE"),
        "sequence_number": number("SEQUENCE_NUMBER"),
        "master_key_id": number("MASTER_KEY_ID"),
    },
    (
        f"<KIND>{_DELEGATION_KIND}</KIND>",
        *("sequence_number", "owner", "renewer", "real_user"),
        *("issue_date", "max_date", "master_key_id"),
    ),
)


def _read_token(parent: XmlElement) -> Any:
    if parent.text("KIND") != _DELEGATION_KIND:
        raise BadXml(f"can't understand DelegationTokenIdentifier KIND {parent.text('KIND')}")
    return _TOKEN.read(parent)


_PERMISSIONS = {"user": _simple("USERNAME"), "group": _simple("GROUPNAME"), "mode": number("MODE")}
_ACL_ENTRY = {
    "type": _ordinal("TYPE", ACL_TYPES),
    "scope": _ordinal("SCOPE", ACL_SCOPES),
    "permission": _ordinal("PERM", ACTIONS),
    "name": optional("NAME", _simple("NAME", lambda text: text or None), omitted=(None,)),
}
_ACL = _repeated("ENTRY", parts(ops.AclEntry, _ACL_ENTRY, ("scope", "type", "name", "permission")))
_XATTR = {
    "namespace": _ordinal("NAMESPACE", XATTR_NAMESPACES),
    "name": _simple("NAME"),
    "value": optional("VALUE", _simple("VALUE", _parse_xattr_value, lambda raw: f"0x{raw.hex()}")),
}
_XATTRS = _repeated("XATTR", parts(ops.XAttr, _XATTR))
_KEY = {
    "key": optional("KEY", _simple("KEY", _parse_key, bytes.hex)),
    "key_id": number("KEY_ID"),
    "expiry_date": number("EXPIRY_DATE"),
}
_DIRECTIVE = {
    "directive_id": number("ID"),
    "path": _maybe("PATH"),
    "replication": _maybe("REPLICATION", number),
    "pool": _maybe("POOL"),
    "expiration": _maybe("EXPIRATION", number),
}
_POOL = {
    "name": _simple("POOLNAME"),
    "owner": _maybe("OWNERNAME"),
    "group": _maybe("GROUPNAME"),
    "mode": _maybe("MODE", number),
    "limit": _maybe("LIMIT", number),
    "max_relative_expiry": _maybe("MAXRELATIVEEXPIRY", number),
    "default_replication": _maybe("DEFAULTREPLICATION", number),
}
_EC_POLICY = {
    "options": Element(_write_ec_options, _read_ec_options),
    "codec": _simple("CODEC"),
    "data_units": number("DATAUNITS"),
    "parity_units": number("PARITYUNITS"),
    "cell_size": number("CELLSIZE"),
}

TYPES: Mapping[str, Element | Callable[[str], Element]] = {
    **dict.fromkeys(("i8", "i16", "u16", "i32", "i64", "call_id"), number),
    "bool": lambda tag: _simple(tag, lambda text: text.lower() == "true"),
    "utf8": _simple,
    "client_id": lambda tag: _simple(tag, _parse_client_id, _show_client_id),
    "rename_options": _simple("OPTIONS", _parse_rename_options, _show_rename_options),
    "concat_sources": _inside("SOURCES", Element(_write_sources, _read_sources)),
    "permstatus": _inside("PERMISSION_STATUS", parts(ops.PermissionStatus, _PERMISSIONS)),
    "blocks_full": _BLOCKS,
    "blocks_compact": _BLOCKS,
    "last_blocks": Element(_BLOCKS.write, _read_last_blocks),
    "optional_block": Element(
        lambda block: [] if block is None else _BLOCKS.write([block]), _read_optional_block
    ),
    "acl_list": _ACL,
    "acl_pb": _ACL,
    "xattr_list": _XATTRS,
    "xattr_pb": _XATTRS,
    "dt_identifier": _inside("DELEGATION_TOKEN_IDENTIFIER", Element(_TOKEN.write, _read_token)),
    "delegation_key": _inside(
        "DELEGATION_KEY", parts(ops.DelegationKey, _KEY, ("key_id", "expiry_date", "key"))
    ),
    "cache_directive": parts(ops.CacheDirective, _DIRECTIVE),
    "cache_pool": parts(ops.CachePool, _POOL),
    "ec_policy": parts(
        ops.ErasureCodingPolicy,
        _EC_POLICY,
        ("codec", "data_units", "parity_units", "cell_size", "options"),
    ),
}
"""The element of each type of field that `ops` may declare, or a function from a tag to it."""
