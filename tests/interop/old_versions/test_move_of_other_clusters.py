"""The printed steps move a cluster without HA, and a federation."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.interop.clusters import COMMON
from tests.interop.hadoop import HADOOP, HDFSD, UNATTENDED, Hadoop, all_of
from tests.interop.old_versions.moves import SETTINGS, Move
from tests.interop.old_versions.releases import OldCluster, OldSingleCluster, old_hadoop

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(3000)]

NAMENODES = {"a": ("nn1", "nn2"), "b": ("nn3", "nn4")}
PROVIDER = "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider"


class Federation(OldCluster):
    """Two nameservices with manual failover, which share the JournalNodes and the DataNodes."""

    def __init__(self, hadoop: Hadoop) -> None:
        super().__init__(
            hadoop, all_of(HADOOP, journalnodes=3, datanodes=2) | {"nn3": HADOOP, "nn4": HADOOP}
        )
        self.core_site["fs.defaultFS"] = "hdfs://a"
        site = self.hdfs_site = COMMON | SETTINGS
        site |= {"dfs.nameservices": "a,b", "dfs.ha.tail-edits.period": "3"}
        site["dfs.ha.fencing.methods"] = "shell(/bin/true)"
        journalnodes = ";".join(map(self.at, self.named("jn")))
        for service, names in NAMENODES.items():
            site[f"dfs.ha.namenodes.{service}"] = ",".join(names)
            site[f"dfs.client.failover.proxy.provider.{service}"] = PROVIDER
            site[f"dfs.namenode.shared.edits.dir.{service}"] = (
                f"qjournal://{journalnodes}/{service}"
            )
            for name in names:
                site[f"dfs.namenode.rpc-address.{service}.{name}"] = self.at(name)
                site[f"dfs.namenode.http-address.{service}.{name}"] = self.at(name, "http")
                site[f"dfs.namenode.name.dir.{service}.{name}"] = f"file://{self.directory(name)}"
                self.own_settings[name] = {
                    "dfs.nameservice.id": service,
                    "dfs.ha.namenode.id": name,
                }
        self.conf = self.conf_of("client")

    def create(self) -> None:
        self.start(*self.named("jn"), *self.named("dn"))
        for service, (first, second) in NAMENODES.items():
            self.prepare(first, "-format", "-clusterid", "CID-both", *UNATTENDED)
            self.start(first)
            self.prepare(second, "-bootstrapStandby", *UNATTENDED)
            self.start(second)
            self.shell_of(HDFSD).must("haadmin", "-ns", service, "-transitionToActive", first)
            self.wait_until_writable(first)


def test_without_ha(tmp_path: Path) -> None:
    kinds = dict.fromkeys(("nn", "dn0", "dn1", "secondary"), HADOOP)
    with OldSingleCluster(old_hadoop("2.7.7", tmp_path), kinds, SETTINGS) as site:
        site.hdfs_site["dfs.namenode.secondary.http-address"] = site.at("secondary", "http")
        site.create()
        site.launch("secondary")
        move = Move(site, site.core_site["fs.defaultFS"])
        move.go_in_and_roll_back()
        move.go_in_and_finalize()


def test_federation(tmp_path: Path) -> None:
    with Federation(old_hadoop("2.10.2", tmp_path)) as site:
        site.create()
        move = Move(site, *(f"hdfs://{service}" for service in NAMENODES))
        move.go_in_and_roll_back()
        move.go_in_and_finalize()
