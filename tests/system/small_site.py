"""Adapter. The smallest nameservice with HA, whose daemons a test starts one by one."""

from __future__ import annotations

import shutil
from collections.abc import Mapping
from pathlib import Path

from hdfsd.base.config.proxy_providers import Search
from tests.support.real.deployments import Site
from tests.support.real.ports import HOST, free_ports

NAMENODES = ("nn1", "nn2")


class SmallSite(Site):
    """One JournalNode and two NameNodes of the nameservice `ns`."""

    def __init__(self, root: Path, more: Mapping[str, object]) -> None:
        journal, *addresses = (f"{HOST}:{port}" for port in free_ports(6))
        keys: dict[str, object] = {
            "fs.defaultFS": "hdfs://ns",
            "dfs.nameservices": "ns",
            "dfs.ha.namenodes.ns": ",".join(NAMENODES),
            "dfs.client.failover.proxy.provider.ns": Search.IN_TURN.value,
            "dfs.namenode.shared.edits.dir": f"qjournal://{journal}/ns",
            "dfs.journalnode.rpc-address": journal,
            "dfs.journalnode.http-address": addresses.pop(),
            "dfs.journalnode.edits.dir": root / "journal",
        }
        for name in NAMENODES:
            keys[f"dfs.namenode.rpc-address.ns.{name}"] = addresses.pop()
            keys[f"dfs.namenode.http-address.ns.{name}"] = addresses.pop()
            keys[f"dfs.namenode.name.dir.ns.{name}"] = root / name
        super().__init__(root, keys | dict(more))

    def port(self, key: str) -> int:
        return int(str(self.keys[key]).rpartition(":")[2])

    def create(self) -> None:
        """Starts the JournalNode, and formats it and both NameNodes."""
        journalnode = self.spawn("journalnode", "journalnode")
        journalnode.wait_for_port(self.port("dfs.journalnode.rpc-address"))
        self.must("namenode", "-Ddfs.ha.namenode.id=nn1", "-format")
        shutil.copytree(self.root / "nn1", self.root / "nn2")

    def start_namenode(self, name: str, *options: str) -> None:
        self.spawn(name, "namenode", f"-Ddfs.ha.namenode.id={name}", *options)

    def wait_for_namenodes(self) -> None:
        for name in NAMENODES:
            self.processes[name].wait_for_port(self.port(f"dfs.namenode.rpc-address.ns.{name}"))
