"""Core. Finds the row of `keys.tsv` for a key with a port, or with the suffixes of a NameNode."""

from __future__ import annotations

import re

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import KEYS, PORT_NUMBER

IDS_PREFIX = "dfs.ha.namenodes."


def names_of_nodes(conf: Configuration) -> frozenset[str]:
    """Returns the ids of nameservices and NameNodes, which may be suffixes of keys."""
    lists = [name for name, _ in conf.set_keys() if name.startswith(IDS_PREFIX)]
    services = [*conf.get_list("dfs.nameservices"), *(n.removeprefix(IDS_PREFIX) for n in lists)]
    return frozenset(services).union(*map(conf.get_list, lists))


def table_name(name: str, nodes: frozenset[str]) -> str | None:
    """Returns the name without the suffixes of a nameservice and NameNode, or None if that key is
    unknown. An id may contain dots, and may equal the last word of a key."""

    def shorter(key: str) -> list[str]:
        return sorted(key.removesuffix(f".{node}") for node in nodes if key.endswith(f".{node}"))

    stems = shorter(name)
    candidates = (name, *stems, *(key for one in stems for key in shorter(one)))
    return next((key for key in map(without_port, candidates) if key in KEYS), None)


def without_port(name: str) -> str:
    """Returns the name under which the table of keys lists an `ipc.PORT.*` key."""
    return re.sub(r"^ipc\.[0-9]+\.", f"ipc.{PORT_NUMBER}.", name)
