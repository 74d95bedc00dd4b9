"""Core. The known racks of hosts, and the distance between two racks.

Behaviour: Hadoop's CachedDNSToSwitchMapping, NodeBase and NetworkTopology.
"""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.errors import InvalidTopology

DEFAULT_RACK = "/default-rack"
CLIENTS_MAX = 50_000
"""The number of clients whose racks are cached. Beyond it, the oldest entry is removed."""
RACK_LENGTH_MAX = 255


def rack_of(text: str) -> str:
    """Returns a rack's path without repeated or trailing slashes. Raises ValueError."""
    levels = [level for level in text.split("/") if level]
    if len(text) > RACK_LENGTH_MAX:
        raise ValueError(f"the rack {text[:40]!r}... has more than {RACK_LENGTH_MAX} characters")
    if not text.startswith("/") or not levels or not text.isprintable() or " " in text:
        raise ValueError(f"{text!r} is not a rack: write a path such as /rack1 or /dc1/rack1")
    return "/" + "/".join(levels)


def require_one_depth(racks: Mapping[str, str]) -> None:
    """Raises ValueError unless the racks of all these hosts have the same number of levels."""
    examples = {rack.count("/"): f"{host} is in {rack}" for host, rack in racks.items()}
    if len(examples) > 1:
        one, other, *_ = examples.values()
        raise ValueError(f"{one}, but {other}: all racks need the same number of levels")


def levels_apart(one: str, other: str) -> int:
    """Returns the number of levels between `one` and the switch that it shares with `other`."""
    levels = 0
    while one != other and one:
        one, other, levels = one.rpartition("/")[0], other.rpartition("/")[0], levels + 1
    return levels


class Racks:
    """The racks that a table or a script has given to hosts."""

    def __init__(self, listed: Mapping[str, str] | None = None) -> None:
        self._listed = dict(listed or {})
        """The table, or the script's answers for DataNodes. All racks here have the same depth."""
        self._clients: dict[str, str] = {}
        self.unresolved: set[str] = set()
        """The IP addresses of DataNodes that are in the default rack because the script failed."""

    def replace(self, listed: Mapping[str, str]) -> None:
        """Forgets all racks and takes these."""
        self._listed, self._clients = dict(listed), {}
        self.unresolved -= listed.keys()

    def of_datanode(self, ip: str, host: str, port: int) -> str | None:
        """Returns the rack of a DataNode, if it is known. An entry with the data port comes
        first."""
        host = host.lower()
        names = (f"{ip}:{port}", f"{host}:{port}", ip, host)
        return next(filter(None, map(self._listed.get, names)), None)

    def of_host(self, ip: str) -> str:
        return self._listed.get(ip) or self._clients.get(ip, DEFAULT_RACK)

    def knows(self, ip: str) -> bool:
        return ip in self._listed or ip in self._clients

    def add_client(self, ip: str, rack: str) -> None:
        if len(self._clients) >= CLIENTS_MAX:
            del self._clients[next(iter(self._clients))]
        self._clients[ip] = rack

    def add_datanode(self, ip: str, rack: str) -> None:
        """Records the script's answer for a DataNode. Raises InvalidTopology."""
        self.require_fit(ip, rack)
        self._listed[ip] = rack
        self.unresolved.discard(ip)

    def require_fit(self, host: str, rack: str) -> None:
        """Raises InvalidTopology if the rack has another depth than the known ones."""
        other = next(iter(self._listed.values()), rack)
        if other.count("/") != rack.count("/"):
            raise InvalidTopology(
                f"Failed to add {rack}/{host}: You cannot have a rack and a non-rack node at the"
                f" same level of the network topology. Other DataNodes are in racks such as {other}"
            )
