"""Core. Which DataNodes may join the cluster, and which must leave it or are in maintenance.

Behaviour: Hadoop's HostFileManager and HostSet, or CombinedHostFileManager. Names are resolved when
the files are read (daemons.namenode.host_files), so that a registration needs no look-up.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

ANY_PORT = 0
NORMAL, DECOMMISSIONED, IN_MAINTENANCE = "NORMAL", "DECOMMISSIONED", "IN_MAINTENANCE"
FOR_EVER_MS = (1 << 63) - 1
PORT_MAX = 65535
_WORD = re.compile(r"[^\s,;\ufeff]+")
"""An entry of a list. Joining two files may leave the byte order mark of the second in the
middle."""
_WHOLE_NUMBER = re.compile(r"-?[0-9]{1,19}(?=(\.0*)?$)")


@dataclass(frozen=True, slots=True)
class HostEntry:
    """A line of a list, resolved."""

    ip: str
    port: int = ANY_PORT
    """The data port of one DataNode, or ANY_PORT for all DataNodes of the machine."""
    name: str = ""
    """The host as written."""
    other_ips: tuple[str, ...] = ()
    """The further addresses of the name. Name servers return addresses in a changing order."""

    @property
    def addresses(self) -> list[tuple[str, int]]:
        return [(ip, self.port) for ip in (self.ip, *self.other_ips)]


class HostLists:
    """The lists of included, excluded and maintained DataNodes. Without entries, every DataNode may
    join, and none must leave."""

    def __init__(
        self,
        included: Sequence[HostEntry] = (),
        excluded: Sequence[HostEntry] = (),
        maintained: Sequence[tuple[HostEntry, int]] = (),
        upgrade_domains: Sequence[tuple[HostEntry, str]] = (),
        *,
        unresolved_included: Sequence[str] = (),
        unresolved_excluded: Collection[str] = (),
    ) -> None:
        """`maintained` has the DataNodes in maintenance, each with its end in wall time. The
        `unresolved` hosts are listed, but have no address."""
        self.included = tuple(included)
        self._included = {address for entry in included for address in entry.addresses}
        self._excluded = {at: entry.name for entry in excluded for at in entry.addresses}
        self._maintained = {at: end_ms for entry, end_ms in maintained for at in entry.addresses}
        self._domains = {at: domain for entry, domain in upgrade_domains for at in entry.addresses}
        self._unresolved_included = unresolved_included
        self._unresolved_excluded = frozenset(unresolved_excluded)

    def objection_to(self, new: HostLists, live: Iterable[tuple[str, int]]) -> str | None:
        """Returns why `new` must not replace these lists: a name in it has no address, and so one
        of the `live` DataNodes might be shut down, or return to service, although it is listed."""
        for ip, port in live:
            if new._unresolved_included and self.includes(ip, port) and not new.includes(ip, port):
                names = ", ".join(map(repr, new._unresolved_included[:10]))
                return (
                    f"the DataNode {ip}:{port} would be shut down, but it may be one of the hosts"
                    f" in dfs.hosts that can't be resolved: correct or remove {names}"
                )
            name = self._excluded.get((ip, port), self._excluded.get((ip, ANY_PORT)))
            if name in new._unresolved_excluded and not new.excludes(ip, port):
                return (
                    f"the DataNode {ip}:{port} would return to service, because the excluded host"
                    f" {name!r} can't be resolved any more: write its address, or remove it"
                )
        return None

    def includes(self, ip: str, port: int) -> bool:
        return not self._included or _matches(self._included, ip, port)

    def excludes(self, ip: str, port: int) -> bool:
        return _matches(self._excluded, ip, port)

    def is_in_maintenance(self, ip: str, port: int, wall_ms: int) -> bool:
        ends = (self._maintained.get((ip, number), 0) for number in (port, ANY_PORT))
        return max(ends) > wall_ms

    def upgrade_domain(self, ip: str, port: int) -> str:
        """Returns the upgrade domain of a DataNode, or an empty string if the list gives none."""
        return self._domains.get((ip, port)) or self._domains.get((ip, ANY_PORT), "")

    def missing(self, found: Collection[tuple[str, int]]) -> list[HostEntry]:
        """Returns the included entries that match none of the DataNodes at these addresses."""
        known = {*found, *((ip, ANY_PORT) for ip, _ in found)}
        return [entry for entry in self.included if known.isdisjoint(entry.addresses)]


def _matches(entries: Collection[tuple[str, int]], ip: str, port: int) -> bool:
    return (ip, port) in entries or (ip, ANY_PORT) in entries


def words_of(text: str) -> list[str]:
    """Returns the entries of a file. White space separates them and `#` begins a comment, as in
    HostsFileReader. Commas and semicolons, which no host name contains, separate them too."""
    lines = (line.partition("#")[0] for line in text.splitlines())
    return list(dict.fromkeys(word for line in lines for word in _WORD.findall(line)))


@dataclass(frozen=True, slots=True)
class HostProperties:
    """A DataNode in a JSON file; the fields have the names there (DatanodeAdminProperties)."""

    hostName: str
    port: int = ANY_PORT
    upgradeDomain: str | None = None
    """The upgrade domain, which is only shown: blocks are not placed by it."""
    adminState: str = NORMAL
    maintenanceExpireTimeInMS: int = FOR_EVER_MS


def properties_of(text: str) -> list[HostProperties]:
    """Returns the entries of a JSON file: an array, or, as Hadoop 2 wrote it, one object after the
    other. Raises ValueError."""
    return [_checked(entry) for entry in _objects(text)]


def _objects(text: str) -> Iterator[Any]:
    decoder, text = json.JSONDecoder(), text.strip()
    while text:
        found, end = decoder.raw_decode(text)
        yield from found if isinstance(found, list) else [found]
        text = text[end:].strip()


def _checked(entry: Any) -> HostProperties:
    try:
        found = HostProperties(**entry)
    except TypeError as error:
        names = ", ".join(HostProperties.__slots__)
        raise ValueError(
            f"{json.dumps(entry)}: write an object with hostName, of {names}"
        ) from error
    if found.adminState not in (NORMAL, DECOMMISSIONED, IN_MAINTENANCE):
        states = f"{NORMAL}, {DECOMMISSIONED} or {IN_MAINTENANCE}"
        raise ValueError(f"{found.hostName}: adminState is {found.adminState!r}, not {states}")
    if not isinstance(found.hostName, str):
        raise ValueError(f"{json.dumps(entry)}: write hostName in quotes")
    port = _number(found, "port")
    if not 0 <= port <= PORT_MAX:
        raise ValueError(f"{found.hostName}: port is {port}, not 0 to {PORT_MAX}")
    return replace(
        found,
        port=port,
        upgradeDomain=None if found.upgradeDomain is None else str(found.upgradeDomain),
        maintenanceExpireTimeInMS=_number(found, "maintenanceExpireTimeInMS"),
    )


def _number(entry: HostProperties, field: str) -> int:
    """Reads a number as Hadoop's JSON parser does: it may be quoted, and null or "" is 0."""
    value = getattr(entry, field)
    match = _WHOLE_NUMBER.match("0" if value is None else str(value).strip() or "0")
    if match is None:
        raise ValueError(f"{entry.hostName}: {field} is {json.dumps(value)}, not a whole number")
    return int(match[0])
