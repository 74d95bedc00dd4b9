"""Core. Decodes the path and the query of a WebHDFS request, and refuses broken encoding.

Hadoop answers such requests with 400 too, or replaces what is not UTF-8, and then acts on a file
other than the named one.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from urllib.parse import unquote

from hdfsd.base.errors import IllegalArgument, InvalidPath
from hdfsd.base.paths import is_valid_name

ROOT = "/webhdfs/v1"
Given = Mapping[str, Sequence[str]]
"""The values of each parameter, by its name in lower case."""
_BROKEN = re.compile(r"%(?![0-9A-Fa-f]{2})")
_SLASHES = re.compile("//+")
_ANY_CHARACTER = frozenset({"xattr.name", "xattr.value"})
SHOWN_MAX = 200


def path_of(encoded: str) -> str:
    """Returns the HDFS path of a request. Raises IllegalArgument."""
    path = decoded(encoded.removeprefix(ROOT), "the path")
    if "//" in path:
        path = _SLASHES.sub("/", path)
    return path.rstrip("/") or "/"


def check_new_file(encoded: str) -> None:
    """Raises InvalidPath before a client is redirected to upload a file that can't have this name
    (NamenodeWebHdfsMethods.redirectURI)."""
    path = decoded(encoded.removeprefix(ROOT), "the path")
    if not is_valid_name(path.rstrip("/") or "/"):
        raise InvalidPath(f"Invalid path name {path}")


def given_in(query: str) -> Given:
    """Parses a query into the values of each parameter. Raises IllegalArgument."""
    given: dict[str, list[str]] = {}
    for part in query.split("&"):
        name, _, value = part.partition("=")
        if name:
            name = decoded(name.replace("+", " "), "the name of a parameter").lower()
            what = f'the parameter "{name[:SHOWN_MAX]}"'
            value = decoded(value.replace("+", " "), what, allows_nul=name in _ANY_CHARACTER)
            given.setdefault(name, []).append(value)
    return given


def decoded(text: str, what: str, *, allows_nul: bool = False) -> str:
    """Removes percent-encoding. Raises IllegalArgument, whose message calls the text `what`."""
    if "%" not in text:
        return text
    broken = _BROKEN.search(text)
    if broken is not None:
        raise IllegalArgument(
            f"Bad encoding of {what}: two hexadecimal digits must follow each %, unlike in"
            f' "{text[broken.start() : broken.start() + 3]}"'
        )
    try:
        found = unquote(text, errors="strict")
    except UnicodeDecodeError as error:
        raise IllegalArgument(
            f"Bad encoding of {what}: byte {error.start} of {error.object[:SHOWN_MAX]!r}"
            " is not UTF-8"
        ) from None
    if "\0" in found and not allows_nul:
        raise IllegalArgument(f"Bad encoding of {what}: %00 is not allowed")
    return found
