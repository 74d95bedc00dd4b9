"""Data. All configuration keys with their effects, types and defaults, read from `keys.tsv`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from enum import StrEnum
from types import MappingProxyType
from typing import NamedTuple

from hdfsd.base.config.numbers import Meaning

PORT_NUMBER = "[port_number]"
"""The part of a key's name that stands for the port of an RPC server."""
HIDDEN = "<redacted>"
"""What pages and messages show in place of a secret, as in Hadoop."""
_SECRET = " secret"
_LIKE_A_SECRET = (
    r"(?i)^[^/]*(passw(or)?d|[._-]pass|secret|digestpw|credentials?|token|key)$"
    r"|^fs\.azure\.(.*\.)?(key|sas|secret|password|token)\.(?!provider)"
)
"""The names of secrets that the table lacks. Azure's keys end with the name of an account."""
_CREDENTIALS = r"://(\w+@)?[^/\s@:]*:((?!://)[^\s@]){0,500}@|https?://[^/\s@]+@|[?&]sig="


class Effect(StrEnum):
    """The effect that a key in a site file has on hdfsd's daemons."""

    OBEYED = "obeyed"
    GUARD = "guard"
    """Protects data or access, but is not implemented: daemons refuse to start."""
    MISSING = "missing"
    """Changes what Hadoop does, but is not implemented: daemons ignore it with a warning."""
    CLIENT = "client"
    OTHER = "other"
    PART = "part"
    JAVA = "java"
    SHOWN = "shown"


HARMLESS: Mapping[Effect, str] = MappingProxyType(
    {
        Effect.CLIENT: "Read by Java clients, which obey it as before.",
        Effect.OTHER: (
            "Belongs to other file systems, or to daemons that keep reading it themselves."
        ),
        Effect.PART: (
            "A detail of a feature that has a key of its own;"
            " without the feature, it has no effect."
        ),
        Effect.JAVA: "Tunes threads, locks and buffers of Hadoop's Java code.",
        Effect.SHOWN: "Changes only what logs and metrics show.",
    }
)
"""The effects that make no difference to the user, each with its reason."""


TYPES: Mapping[str, str] = MappingProxyType(
    {
        "int": "whole number",
        "float": "number",
        "bool": "true or false",
        "size": "bytes",
        "ms": "milliseconds",
        "s": "seconds",
        "m": "minutes",
        "address": "HOST:PORT",
        "path": "path",
        "paths": "paths",
        "list": "list",
        "text": "text",
    }
)
"""The types of values, as the configuration page calls them."""


class Key(NamedTuple):
    """One line of the table."""

    effect: Effect
    type: str
    """The type of the value: one of TYPES if the key is obeyed, and otherwise empty."""
    default: str
    """The default value, which is empty if the key has none."""
    note: str
    is_secret: bool = False
    """Whether the value is a password or the like, which no page or message may show."""
    zero: Meaning | None = None
    """The meaning of 0, if the key is numeric."""
    negative: Meaning | None = None


def keys_of(table: str) -> Mapping[str, Key]:
    """Parses lines in the format of `keys.tsv`."""
    return MappingProxyType(dict(map(_row, _lines(table))))


def _lines(table: str) -> list[str]:
    return [line for line in table.split("\n") if line and not line.startswith("#")]


def _row(line: str) -> tuple[str, Key]:
    key, meaning, default, note, *_ = f"{line}\t\t".split("\t")
    effect, _, kind = meaning.removesuffix(_SECRET).partition(" ")
    kind, _, signs = kind.partition(" ")
    zero, negative = map(Meaning, signs.split("/")) if signs else (None, None)
    return key, Key(Effect(effect), kind, default, note, meaning.endswith(_SECRET), zero, negative)


def _read_sections() -> dict[str, str]:
    with open(__file__.rpartition(".")[0] + ".tsv", encoding="utf-8") as file:
        sections = (text.partition("]\n") for text in file.read().split("\n[")[1:])
        return {name: table for name, _, table in sections}


_sections = _read_sections()
HADOOP_KEYS = keys_of(_sections.pop("hadoop"))
HTTPFS_KEYS = keys_of(_sections.pop("httpfs"))
KMS_KEYS = keys_of(_sections.pop("kms"))
UNLISTED_KEYS = keys_of(_sections.pop("unlisted"))
OWN_KEYS = keys_of(_sections.pop("own"))
KEYS: Mapping[str, Key] = MappingProxyType(
    {**HADOOP_KEYS, **HTTPFS_KEYS, **KMS_KEYS, **UNLISTED_KEYS, **OWN_KEYS}
)
DEFAULTS: Mapping[str, str] = MappingProxyType(
    {name: key.default for name, key in KEYS.items() if key.default}
)
"""The default values. A key without an entry is unset until a site file sets it."""
DEPRECATED: Mapping[str, str] = MappingProxyType(
    {line.split()[0]: line.split()[1] for line in _lines(_sections.pop("deprecated"))}
)
"""The present name of each former name. Setting or reading either has the same effect."""


def is_secret(name: str) -> bool:
    """Returns whether a key holds a secret, also with a suffix such as that of a nameservice. A key
    that the table lacks does so if its name looks like that of a secret."""
    key = DEPRECATED.get(name, name)
    if key not in KEYS and re.search(_LIKE_A_SECRET, key):
        return True
    return (listed := listed_name(key)) is not None and KEYS[listed].is_secret


def has_credentials(value: str) -> bool:
    """Returns whether a value has a URI with a password, a token or Azure's signature."""
    return re.search(_CREDENTIALS, value) is not None


def listed_name(name: str) -> str | None:
    """Returns the name under which the table lists a key that may have suffixes or a port."""
    key = DEPRECATED.get(name, name)
    first, _, rest = key.partition(".")
    port, _, rest = rest.partition(".")
    if first == "ipc" and port.isdigit():
        key = f"ipc.{PORT_NUMBER}.{rest}"
    while key and key not in KEYS:
        key = key.rpartition(".")[0]
    return key or None
