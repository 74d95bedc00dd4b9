"""Core. The fields of a line of the audit log, in Hadoop's format (FSNamesystemAuditLogger).

Tabs separate the fields, and no text of a user can contain a tab or a line break. The extension has
a twin of the escapes in `audit.rs`.
"""

from __future__ import annotations

import hashlib
import re
from functools import lru_cache

from hdfsd.base.config.settings.audit import AuditSettings
from hdfsd.namenode.namespace.checks.permission import mode_text
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.messages import rpc_header

NULL = "null"
FIELD_CHARS_MAX = 65_536
NAME_CHARS_MAX = 1024
"""The lengths at which a path and a name are cut. A request may have 128 MB."""

is_plain = re.compile(rf"[ !#-\[\]-\x7f]{{0,{FIELD_CHARS_MAX}}}+").fullmatch
"""A function that returns a match if `escaped` leaves a text as it is."""
_SPECIAL = re.compile(r"[^ !#-\[\]-\x7f]")
_SPECIAL_IN_NAME = re.compile(
    r"[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]|\((?=auth:)"
)
_SHORT_ESCAPES = {
    '"': '\\"',
    "\\": "\\\\",
    "\b": "\\b",
    "\t": "\\t",
    "\n": "\\n",
    "\f": "\\f",
    "\r": "\\r",
}


def escaped(text: str) -> str:
    """Escapes a path or a context as a Java string (StringEscapeUtils.escapeJava)."""
    return text if is_plain(text) else _SPECIAL.sub(_java_escape, _cut(text, FIELD_CHARS_MAX))


def escaped_name(name: str) -> str:
    """Escapes the name of a user or group. Hadoop writes names as they are, so only what could pass
    for another line, field or proxy user is escaped."""
    return _SPECIAL_IN_NAME.sub(_code, _cut(name, NAME_CHARS_MAX))


def _cut(text: str, chars_max: int) -> str:
    return text if len(text) <= chars_max else f"{text[:chars_max]}..."


def _java_escape(found: re.Match[str]) -> str:
    return _SHORT_ESCAPES.get(found[0]) or _code(found)


def _code(found: re.Match[str]) -> str:
    units = found[0].encode("utf-16-be", "surrogatepass").hex(" ", 2).upper()
    return "\\u" + units.replace(" ", "\\u")


@lru_cache(256)
def permission_text(user: str, group: str, mode: int) -> str:
    return f"{escaped_name(user)}:{escaped_name(group)}:{mode_text(mode)}"


def caller_fields(caller: Caller) -> str:
    """Returns the fields `ugi` and `ip`."""
    return f"ugi={caller.described(escaped_name)}\tip=/{caller.address}"


def line_end(
    settings: AuditSettings, protocol: str, port: int, context: bytes, token: bytes = b""
) -> str:
    """Returns everything after the field `perm`. `context` is a serialised RPCCallerContextProto,
    or empty. `token` is the identifier of the token with which the caller has logged in, if any."""
    tracking = f"\ttrackingId={_tracking_id(token)}" if settings.with_tracking_id else ""
    shown = _context_text(settings, port, context) if settings.with_context else None
    more = "" if shown is None else f"\tcallerContext={shown}"
    return f"{tracking}\tproto={protocol}{more}\n"


def _tracking_id(token: bytes) -> str:
    return hashlib.md5(token, usedforsecurity=False).hexdigest() if token else NULL


def _context_text(settings: AuditSettings, port: int, context: bytes) -> str | None:
    given = rpc_header.RPCCallerContextProto.FromString(context)
    text, signature = given.context, given.signature
    if settings.with_port:
        text = _with_port(text, settings.separator, port)
    if not text:
        return None
    shown = escaped(text[: settings.context_chars_max])[: settings.context_chars_max]
    if 0 < len(signature) <= settings.signature_bytes_max:
        return f"{shown}:{escaped(signature.decode(errors='replace'))}"
    return shown


def _with_port(text: str, separator: str, port: int) -> str:
    """Appends the caller's port. A context from a router names the port of the router's client
    already (FSNamesystem.appendClientPortToCallerContextIfAbsent)."""
    parts = [text] if text else []
    if "clientPort" not in text:
        parts.append(f"clientPort:{port}")
    if "realUser" in text:
        parts.append(f"proxyUserPort:{port}")
    return separator.join(parts)
