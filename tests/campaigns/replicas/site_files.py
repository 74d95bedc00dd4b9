"""The files in which an operator lists DataNodes and their racks, and how a NameNode reads them."""

from __future__ import annotations

import json
from collections.abc import Sequence

import pytest

from hdfsd.base.errors import InvalidTopology
from hdfsd.namenode.blocks import host_lists
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.blocks.topology.sources import ScriptFailed, parse_output, parse_table
from simulator.ports.randomness import SimDice
from tests.campaigns.replicas.datanode import DataNode
from tests.campaigns.replicas.namenode import NameNode
from tests.campaigns.replicas.site import Site

_WRONG_LINES = (
    *("dn0", "dn9 r1", "dn9 /dc/r1", "dn0 /elsewhere", "dn9 /r1#comment", f"dn9 /{'r' * 300}"),
    "dn9 /r\N{REPLACEMENT CHARACTER}",
)
_WRONG_ENTRIES = (
    *('{"host": "a"}', '{"hostName": 1}', '{"hostName": "a", "adminState": "OFF"}'),
    *('{"hostName": "a", "port": 70000}', '{"hostName": "a", "port": "x"}'),
)


class Operator:
    def __init__(self, site: Site, nodes: Sequence[DataNode]) -> None:
        self._site, self._nodes = site, nodes
        self.restore()

    def restore(self) -> None:
        """Puts all DataNodes into service, and spreads them evenly."""
        site = self._site
        self.excluded: list[DataNode] = []
        self.maintained: dict[DataNode, int] = {}
        """The end of each maintenance, in wall time."""
        self.included: list[DataNode] = []
        self.racks = {node: f"/r{node.number % site.racks}" for node in self._nodes}
        self.domains = {
            node: f"u{node.number // 2 % 3 if site.datanodes > 5 else node.number}"
            for node in self._nodes
        }
        self.uses_script = False

    def table(self) -> str:
        lines = [
            f"{node.ip if node.number % 2 else node.name} {rack}"
            for node, rack in self.racks.items()
        ]
        return "\n".join(["# host and rack", *lines])

    def hosts(self) -> str:
        """Returns the JSON file with the states and upgrade domains."""
        entries = []
        for node in self._nodes:
            entry: dict[str, object] = {"hostName": node.name, "upgradeDomain": self.domains[node]}
            if node in self.excluded:
                entry["adminState"] = host_lists.DECOMMISSIONED
            elif node in self.maintained:
                entry["adminState"] = host_lists.IN_MAINTENANCE
                entry["maintenanceExpireTimeInMS"] = self.maintained[node]
            entries.append(entry)
        return json.dumps(entries)

    def lists(self) -> HostLists:
        ip_of = {node.name: node.ip for node in self._nodes}
        entries = host_lists.properties_of(self.hosts())
        listed = [(HostEntry(ip_of[one.hostName], name=one.hostName), one) for one in entries]
        included = host_lists.words_of(" ".join(node.ip for node in self.included))
        included += ["10.0.0.99"] * bool(included)  # This machine is not installed yet.
        return HostLists(
            list(map(HostEntry, included)),
            [entry for entry, one in listed if one.adminState == host_lists.DECOMMISSIONED],
            [
                (entry, one.maintenanceExpireTimeInMS)
                for entry, one in listed
                if one.adminState == host_lists.IN_MAINTENANCE
            ],
            [(entry, one.upgradeDomain) for entry, one in listed if one.upgradeDomain],
        )

    def refresh(self, namenode: NameNode) -> None:
        """Does what `dfsadmin -refreshNodes` does, and checks that it has arrived."""
        blocks, lists = namenode.blocks, self.lists()
        live = [(node.ip, node.xfer_port) for node in blocks.datanodes.live()]
        assert blocks.decommission.lists.objection_to(lists, live) is None
        blocks.decommission.set_lists(lists)
        blocks.datanodes.racks.replace({} if self.uses_script else parse_table(self.table()))
        if self.uses_script:
            printed = parse_output(" ".join(self.racks.values()).encode(), len(self.racks))
            for node, rack in zip(self.racks, printed):
                blocks.datanodes.racks.add_datanode(node.ip, rack)
        blocks.relocate(keeps_unknown=self.uses_script)
        for node in self._nodes:
            if (known := blocks.datanodes.get(node.uuid)) is not None:
                assert (known.location, known.domain) == (self.racks[node], self.domains[node])
                assert not (known.in_service and node in self.excluded)

    def mistype(self, namenode: NameNode, dice: SimDice) -> None:
        """Makes a mistake in each file. Each must be refused, or at least doubted."""
        doubts: list[str] = []
        table = dice.pick(("", *(f"{self.table()}\n{line}" for line in _WRONG_LINES)))
        try:
            parse_table(table, doubts.append)
        except ValueError as error:
            doubts.append(str(error))
        assert doubts, f"{table!r} is accepted"
        with pytest.raises(ValueError, match=r"write|not"):
            host_lists.properties_of(self.hosts() + dice.pick(_WRONG_ENTRIES))
        with pytest.raises((ScriptFailed, InvalidTopology)):
            (rack,) = parse_output(dice.pick((b"/a /b", b"r1", b"\xff", b"/dc/r1")), 1)
            namenode.blocks.datanodes.racks.add_datanode("10.9.9.9", rack)
        lists, live = namenode.blocks.decommission.lists, [(n.ip, 9866) for n in self._nodes]
        unresolved = HostLists([HostEntry("10.9.9.9")], unresolved_included=["typo"])
        assert lists.objection_to(unresolved, live)
        forgetful = HostLists(unresolved_excluded=[node.name for node in self.excluded])
        assert bool(lists.objection_to(forgetful, live)) == bool(self.excluded)
