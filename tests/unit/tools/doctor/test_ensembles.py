"""The voters of ZooKeeper and etcd, from the services' own lists."""

from __future__ import annotations

from operator import eq

from hdfsd.base.ids import Address
from hdfsd.tools.doctor.description import answered
from hdfsd.tools.doctor.ensembles import etcd_ensemble, zookeeper_ensemble
from tests.support.fakes.described_cluster import UNREACHABLE

FIVE = "".join(f"server.{n}=z{n}:2888:3888:participant\n" for n in range(1, 6))


def zookeeper(text, *hosts, is_same=eq):
    replies = {Address(host, 2181): answered(text) for host in hosts}
    return zookeeper_ensemble(replies | {Address("z5", 2181): UNREACHABLE}, is_same)


def test_unlisted_voters_count_for_the_quorum_and_observers_do_not():
    found = zookeeper(f"{FIVE}server.6=z6:2888:3888:observer\nversion=0", "z1", "z2", "z6")
    assert (found.needed, len(found.serving), "z4" in found.hosts) == (3, 2, True)


def test_sessions_tell_the_servers_apart_on_ports_that_are_not_listed():
    text = "server.1=z:1:2:participant;z:2181\nserver.200=z:3:4:participant;z:2182\n"
    text += "server.3=z:5:6:observer;z:2183\n"
    sessions = {Address("z", 1): 1 << 56, Address("z", 2): -56 << 56, Address("z", 3): 3 << 56}
    found = zookeeper_ensemble(dict.fromkeys(sessions, answered(text)), eq, sessions)
    assert (len(found.serving), found.troubles) == (2, ["z:3 is not the address of a voter"])


def test_a_server_with_two_names_counts_once():
    assert len(zookeeper(FIVE, "z1", "Z1", is_same=lambda a, b: a == b.lower()).serving) == 1


def test_a_server_may_run_alone_or_name_itself_by_a_wildcard():
    for text in ("", "server.1=0.0.0.0:2888:3888:participant;0.0.0.0:2181"):
        found = zookeeper(text, "z1")
        assert (found.needed, found.serving) == (1, [("z1", "z1")])


def test_an_unknown_quorum_is_a_doubt():
    assert zookeeper(FIVE).doubt
    assert zookeeper(f"{FIVE}group.1=1:2:3", "z1").doubt
    assert etcd_ensemble({"http://e1:2379": UNREACHABLE}).doubt


def test_learners_and_second_addresses_of_etcd_do_not_count():
    members = [{"ID": n, "peerURLs": [f"http://e{n}:2380"], "isLearner": n == "4"} for n in "1234"]
    ids = {"http://e1:2379": "1", "http://proxy:2379": "1", "http://e4:2379": "4"}
    found = etcd_ensemble(
        {url: answered({"header": {"member_id": n}, "members": members}) for url, n in ids.items()}
    )
    assert (found.needed, found.serving) == (2, [("proxy", "e1")])
