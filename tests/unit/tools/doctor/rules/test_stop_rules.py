"""The reasons against stopping a machine of a described cluster."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.config.nameservices import BookKeeperAddress, SharedDirectory
from hdfsd.base.ids import Address
from hdfsd.tools.doctor.description import Machine, answered
from hdfsd.tools.doctor.ensembles import Ensemble
from hdfsd.tools.doctor.rules.stop_rules import StopFacts, reasons_against, verdict_of
from tests.support.fakes import described_cluster as described

HEALTHY = described.healthy()
ACTIVE, STANDBY = (node.addresses.rpc.host for node in HEALTHY.namenodes())
JOURNALS = {"j1:8485": "", "j2:8485": "", "j3:8485": ""}
BLOCKS = {"remaining": 2, "writable": 2, "needed": 2, "unreported": 0, "unreadable": 0}


def judge(hosts, cluster=HEALTHY, *, active=None, standby=None, **facts):
    view = {"blocks": BLOCKS, "journals": JOURNALS, "safe_mode": False, "txid": 10**7}
    views = {
        "nn1": answered(view | {"state": "ACTIVE"} | (active or {})),
        "nn2": answered(view | {"state": "STANDBY"} | (standby or {})),
    }
    service = replace(
        cluster.nameservices[0],
        namenodes=[replace(n, settings=answered(cluster.conf)) for n in cluster.namenodes()],
    )
    known = StopFacts(service, **{"views": views} | facts)
    reasons = reasons_against(cluster, known, hosts.split().__contains__)
    return " ".join((verdict_of(reasons), *(reason.area for reason in reasons)))


def test_a_healthy_cluster_can_spare_one_of_each():
    assert judge(f"{ACTIVE} j1") == "yes"
    assert judge(f"{ACTIVE} {STANDBY} j1 j2") == "no namenodes journal"


@pytest.mark.parametrize(
    "standby",
    [
        {"safe_mode": True},
        {"txid": 1},
        {"blocks": BLOCKS | {"remaining": 1}},
        {"journals": JOURNALS | {"j3:8485": "it does not answer"}},
    ],
)
def test_the_successor_must_be_able_to_serve_at_once(standby):
    assert judge(f"{ACTIVE} j1", standby=standby) == "no namenodes"
    assert judge(f"{STANDBY} j1", standby=standby) == "yes"


@pytest.mark.parametrize(
    "cluster",
    [
        described.dead(HEALTHY, 1),
        described.controller_says(HEALTHY, 1, lock={"refusal": "no space"}),
        described.healthy(described.settings(dfs__ha__automatic_failover__enabled="false")),
        described.healthy(described.settings(dfs__ha__fencing__methods="sshfence")),
    ],
)
def test_the_failover_must_be_possible(cluster):
    assert judge(ACTIVE, cluster) == "no namenodes"


def test_only_journalnodes_that_the_writer_uses_count():
    active = {"journals": JOURNALS | {"j3:8485": "it takes no part in the open segment"}}
    assert [judge(host, active=active) for host in ("j1", "j3")] == ["no journal", "yes"]


def test_the_lock_service_keeps_its_quorum():
    lock = Ensemble("etcd", 2, ("e1", "e2", "e3"), [["e1"], ["e2"]])
    assert [judge(host, lock=lock) for host in ("e1", "e3")] == ["no lock", "yes"]
    assert judge(ACTIVE, lock=replace(lock, serving=[["e1"]])) == "no lock"


@pytest.mark.parametrize("change", [{"writable": 1}, {"unreadable": 1, "example": "blk_1"}])
def test_readers_and_writers_go_on(change):
    assert judge("d1", active={"blocks": BLOCKS | change}) == "no blocks"


def test_what_is_not_verified_is_never_a_yes():
    assert judge("j1", views={"nn1": described.UNREACHABLE}) == "unknown namenodes"
    assert judge("j1", described.dead(HEALTHY, 0)) == "unknown namenodes"
    assert judge("j1", active={"state": "STANDBY"}) == "unknown namenodes"
    assert judge("j1", lock=Ensemble("etcd", doubt="no answer")) == "unknown lock"
    assert judge("d1", active={"blocks": BLOCKS | {"unreported": 1}}) == "unknown blocks"


def test_the_server_of_a_shared_directory_stays():
    cluster = described.service_with(HEALTHY, journal=SharedDirectory("/nas"), journalnodes=())
    assert judge(ACTIVE, cluster) == "unknown journal"
    cluster = replace(cluster, machine=Machine(mounts={"/nas": ("nfs4", "clientaddr=c,addr=s")}))
    assert [judge(host, cluster) for host in ("c", "s")] == ["yes", "no journal"]


def test_bookies_keep_every_edit_and_take_new_ones():
    cluster = described.service_with(HEALTHY, journal=BookKeeperAddress("/j", ()), journalnodes=())
    bookies = {Address(f"j{number}", 8485): True for number in range(1, 6)}
    assert judge("j1", cluster) == "unknown journal"
    assert judge("j1", cluster, bookies=bookies) == "yes"
    assert judge("j1", cluster, bookies=bookies | {Address("j2", 8485): False}) == "no journal"
