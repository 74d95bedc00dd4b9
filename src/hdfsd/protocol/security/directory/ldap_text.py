"""Core. Values in LDAP's filters (RFC 4515) and distinguished names (RFC 4514)."""

from __future__ import annotations

import re
from collections.abc import Sequence

from hdfsd.base.java.ldap_syntax import standard_filter

_FIRST_PART = re.compile(r"\s*([^=,+\s]+)\s*=\s*((?:[^\\,+]|\\.)*?)\s*(?:[,+]|$)", re.DOTALL)
_ESCAPE = re.compile(rb"\\([0-9a-fA-F]{2}|.)", re.DOTALL)


def escaped(value: str) -> str:
    """Returns a value in a form that has no special meaning, neither in a filter nor in a name."""
    data = value.encode("utf-8", "surrogatepass")
    return re.sub(rb"[^A-Za-z0-9._-]", lambda byte: b"\\%02x" % ord(byte[0]), data).decode()


def filled(template: str, values: Sequence[str]) -> str:
    """Returns the filter in which the escaped values replace `{0}`, `{1}`, …. The template has
    Java's syntax. Raises ValueError."""

    def value_of(found: re.Match[str]) -> str:
        index = int(found[1])
        return escaped(values[index]) if index < len(values) else found[0]

    return re.sub(r"\{([0-9]+)\}", value_of, standard_filter(template))


def first_part(name: str) -> tuple[str, str]:
    """Returns the attribute and the value with which a distinguished name begins, or two empty
    texts if it is malformed."""
    found = _FIRST_PART.match(name)
    if found is None:
        return "", ""
    value = _ESCAPE.sub(
        lambda escape: bytes.fromhex(escape[1].decode()) if len(escape[1]) == 2 else escape[1],
        found[2].encode(),
    )
    return found[1], value.decode("utf-8", "replace")
