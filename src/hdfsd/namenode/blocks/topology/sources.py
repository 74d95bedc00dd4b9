"""Core. The formats of a topology table and of a topology script's arguments and output.

Behaviour: Hadoop's TableMapping and ScriptBasedMapping.
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field

from hdfsd.base.texts import plain_text
from hdfsd.namenode.blocks.topology.racks import rack_of, require_one_depth

_HOST = re.compile(r"[\w:][\w.:%-]*", re.ASCII)
"""A host name or address. It never begins with a dash, so no program takes it for an option."""
_STRAY = re.compile(r"""#(?![0-9])|[,;"']$|[,;]/""")
"""The trace of a comment, a list or a quotation in a rack. `/rack#1` is an ordinary name."""


class ScriptFailed(Exception):
    """The topology script has given no usable answer."""


class WrongCount(ScriptFailed):
    """The topology script has printed more or fewer racks than it got hosts."""


@dataclass(frozen=True, slots=True)
class RackSource:
    """The origin of racks. Without a table or a script, every host is in the default rack."""

    table: Mapping[str, str] = field(default_factory=dict)
    script: Callable[[Sequence[str]], Awaitable[list[str]]] | None = None
    """A function that returns the rack of each host. It raises ScriptFailed."""
    hosts_max: int = 100
    """net.topology.script.number.args"""
    rejects_unresolved: bool = False
    """dfs.namenode.reject-unresolved-dn-topology-mapping"""
    doubts: Sequence[str] = ()
    """The probable mistakes in the table. Hadoop accepts them, so they don't prevent a start."""


def is_host(name: str) -> bool:
    return _HOST.fullmatch(name) is not None


def doubt_about(rack: str) -> str | None:
    """Returns a complaint if the name of a rack has probably taken in other text."""
    if (stray := _STRAY.search(rack)) is None:
        return None
    cure = "put a space before a comment" if stray[0] == "#" else f"remove the {stray[0][0]!r}"
    return f"{rack!r} would be a rack of its own: {cure}"


def parse_table(text: str, doubt: Callable[[str], None] = lambda _: None) -> dict[str, str]:
    """Returns the rack of each host in lines of two columns, and passes each probable mistake to
    `doubt`. Raises ValueError."""
    table: dict[str, str] = {}
    for number, line in enumerate(text.splitlines(), 1):
        if words := re.sub(r"(^|\s)#.*", "", line).split():
            try:
                host, rack = _entry(words)
            except ValueError as error:
                raise ValueError(f"line {number}: {error}") from None
            if complaint := doubt_about(rack):
                doubt(f"line {number}: {complaint}")
            if table.get(host, rack) != rack:
                doubt(f"line {number}: {host} is in {rack}, but an earlier line says {table[host]}")
            table[host] = rack
    if not table:
        doubt("the table lists no host, so all DataNodes would be in one rack")
    require_one_depth(table)
    return table


def _entry(words: Sequence[str]) -> tuple[str, str]:
    line = " ".join(words)
    if "\N{REPLACEMENT CHARACTER}" in line:
        raise ValueError("the text is not UTF-8: save the file in that encoding")
    if len(words) != 2 or not is_host(words[0]):
        raise ValueError(f"write a host and its rack with spaces between them, not {line[:80]!r}")
    return words[0].lower(), rack_of(words[1])


def parse_output(output: bytes, count: int) -> list[str]:
    """Returns the racks that a script has printed for `count` hosts. Raises ScriptFailed."""
    try:
        words = plain_text(output).split()
        if len(words) != count:
            raise WrongCount(f"printed {len(words)} rack(s) for {count} host(s)")
        return [rack_of(word) for word in words]
    except UnicodeDecodeError:
        raise ScriptFailed("printed text that is not UTF-8") from None
    except ValueError as error:
        raise ScriptFailed(f"printed a wrong rack: {error}") from None
