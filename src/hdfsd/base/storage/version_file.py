"""Data. VERSION files, which are Java properties.

A file has a comment with the date, and then one `key=value` per line. URLs carry the values as
`layoutVersion:namespaceID:cTime:clusterID`.

Every file has `layoutVersion`: -67 for a NameNode, the writer's for a JournalNode, and -57 for a
DataNode and a block pool. All but a block pool's have `storageType` (NAME_NODE, JOURNAL_NODE or
DATA_NODE) and `clusterID`. All but a DataNode's have `namespaceID`. `cTime` is the time of the
creation or the last upgrade in ms, and 0 for a DataNode. NameNodes and block pools have
`blockpoolID`, and DataNodes have `datanodeUuid` and `storageID`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import UTC, datetime

from hdfsd.base.errors import CorruptData

VERSION_BYTES_MAX = 1 << 16


_NAMED = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}
_NAMES = {character: name for name, character in _NAMED.items()}
_LINE = re.compile(r"\r\n|\r|\n")
"""The line ends that Java recognises; str.splitlines recognises more."""
_SEPARATOR = re.compile(r"(?<!\\)(?:\\\\)*([=:])")
_ESCAPED = re.compile(r"\\(u[0-9a-fA-F]{4}|.)", re.DOTALL)
_BLANKS = " \t\f"


def parse(text: str, where: str) -> dict[str, str]:
    """Parses the properties of a VERSION file. Raises CorruptData for a line without `=`."""
    properties: dict[str, str] = {}
    for number, line in enumerate(_LINE.split(text), 1):
        line = line.lstrip(_BLANKS)
        if not line or line[0] in "#!":
            continue
        separator = _SEPARATOR.search(line)
        if separator is None:
            raise CorruptData(where, None, f"line {number} is not key=value: {line[:80]!r}")
        key = line[: separator.start(1)].rstrip(_BLANKS)
        value = line[separator.end(1) :].lstrip(_BLANKS)
        properties[_unescape(key)] = _unescape(value)
    return properties


def render(properties: Mapping[str, str], comment: str) -> str:
    """Returns the file's text, all ASCII; `comment` is the date, which java.util.Properties writes
    in the first line."""
    lines = [f"#{comment}", *(f"{_escape(k)}={_escape(v)}" for k, v in properties.items())]
    return "\n".join(lines) + "\n"


def date_comment(wall_ms: int) -> str:
    """Returns the date as java.util.Properties writes it: `Sun Nov 22 02:00:00 UTC 2026`."""
    return datetime.fromtimestamp(wall_ms / 1000, UTC).strftime("%a %b %d %H:%M:%S UTC %Y")


def _escape(text: str) -> str:
    """Escapes text like java.util.Properties.saveConvert. A space has to be escaped only at the
    start of a value, and our keys contain no spaces."""
    out = "".join(map(_escaped, text))
    return "\\" + out if out.startswith(" ") else out


def _escaped(character: str) -> str:
    if character in ":=#!\\":
        return "\\" + character
    if character in _NAMES:
        return "\\" + _NAMES[character]
    if " " <= character <= "~":
        return character
    units = character.encode("utf-16-be", "surrogatepass")
    return "".join(f"\\u{units[at : at + 2].hex().upper()}" for at in range(0, len(units), 2))


def _unescape(text: str) -> str:
    found = _ESCAPED.sub(_unescaped, text)
    # Joins the surrogate pairs of characters beyond 16 bits.
    return found.encode("utf-16-be", "surrogatepass").decode("utf-16-be", "surrogatepass")


def _unescaped(found: re.Match[str]) -> str:
    word = found[1]
    return chr(int(word[1:], 16)) if len(word) == 5 else _NAMED.get(word, word)


def require(properties: Mapping[str, str], key: str, where: str) -> str:
    """Returns the value of a required key. Raises CorruptData, naming the key, if it is missing."""
    try:
        return properties[key]
    except KeyError:
        raise CorruptData(where, None, f"the property {key} is missing") from None


def require_int(properties: Mapping[str, str], key: str, where: str) -> int:
    """Returns the value of a required key, as a number."""
    text = require(properties, key, where)
    try:
        return int(text)
    except ValueError:
        raise CorruptData(where, None, f"{key}={text!r} is not a number") from None
