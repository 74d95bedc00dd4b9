"""Core. Decides which running nameservices continue after the site files were read again."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from hdfsd.base.ids import Address

NameNodes = Mapping[str, Collection[Address]]
"""The addresses of the NameNodes of each nameservice."""


def former_names(running: NameNodes, wanted: NameNodes) -> dict[str, str]:
    """Returns the running nameservice that each wanted one continues; a new one has no entry.

    A nameservice whose name is gone continues under a new name that lists one of its NameNodes. A
    cluster that becomes a federation names its first nameservice, and its transfers must go on.
    """
    found = {name: name for name in wanted if name in running}
    for name, addresses in wanted.items():
        for old, known in running.items():
            if old not in wanted and old not in found.values() and set(addresses) & set(known):
                found.setdefault(name, old)
    return found
