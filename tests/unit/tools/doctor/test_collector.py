"""Whom `hdfsd doctor` asks. The tests in tests/system/web ask real daemons."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.doctor.collector import hosts, members, zookeeper_servers
from tests.support.fakes.described_cluster import SINGLE, settings


def test_the_members_of_an_ha_cluster() -> None:
    (service,) = members(settings())
    assert [node.name for node in service.namenodes] == ["nn1", "nn2"]
    assert [str(node.address) for node in service.journalnodes] == [
        "node1:8485",
        "node2:8485",
        "node3:8485",
    ]
    assert service.others == ()
    assert hosts(settings()) == {"node1", "node2", "node3"}


def test_a_namenode_with_a_secondary() -> None:
    (service,) = members(settings(SINGLE))
    assert [str(daemon.http) for daemon in service.others] == ["node2:9868"]
    assert service.title == "the file system"


def test_what_is_configured_wrongly_is_left_to_the_rules() -> None:
    assert members(Configuration.defaults()) == ()
    assert members(settings(dfs__namenode__shared__edits__dir="ftp://node1/x")) == ()


def test_the_servers_of_the_election() -> None:
    conf = settings(ha__zookeeper__quorum="zk1:2182, zk2,\nnot a server:x/chroot")
    assert [str(address) for address in zookeeper_servers(conf)] == ["zk1:2182", "zk2:2181"]
