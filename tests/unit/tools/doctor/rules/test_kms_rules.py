"""Each fault of a KMS is recognised, and only that one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest

from hdfsd.base.ids import Address
from hdfsd.protocol.kms.store_status import BEAN, StoreStatus
from hdfsd.tools.doctor.collector import key_servers
from hdfsd.tools.doctor.description import Cluster, Contact, OtherDaemon, Page, Reply
from hdfsd.tools.doctor.diagnosis import diagnose, not_checked
from hdfsd.tools.doctor.findings import Severity
from tests.support.fakes.described_cluster import (
    UNREACHABLE,
    Case,
    check,
    healthy,
    page,
    rules_of,
    settings,
)

GOOD = StoreStatus("/keys", versions=3, digest="a", free_bytes=1 << 30)


def servers(*states: StoreStatus | Reply[Page]) -> Cluster:
    pages = (page({BEAN: one.bean()}) if isinstance(one, StoreStatus) else one for one in states)
    found = [OtherDaemon("KMS", Address(f"kms{n}", 9600), one) for n, one in enumerate(pages)]
    return replace(healthy(), key_servers=found)


CASES: Mapping[str, Case] = {
    "kms-unreachable": (servers(GOOD, UNREACHABLE), "KMS kms1:9600"),
    "key-store-unreadable": (servers(StoreStatus("/keys", "it is cut"), GOOD), "it is cut"),
    "key-store-unwritable": (servers(GOOD, replace(GOOD, free_bytes=0)), "/keys is full"),
    "key-stores-differ": (servers(replace(GOOD, versions=2, digest="b"), GOOD), "KMS kms0:9600"),
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], {})


def test_servers_that_do_not_show_their_store_are_no_fault() -> None:
    cluster = servers(GOOD, page({}), Reply(Contact.REFUSED, "401"))
    assert rules_of(cluster) == set()
    assert not_checked(cluster) == ["KMS kms2:9600 does not show its key store: 401"]


def test_only_the_loss_of_all_servers_is_critical() -> None:
    for other, severity in ((GOOD, Severity.WARNING), (StoreStatus("/k", "no"), Severity.CRITICAL)):
        assert {found.severity for found in diagnose(servers(UNREACHABLE, other))} == {severity}


@pytest.mark.parametrize(
    ("uri", "addresses"),
    [("kms://https@a;b:9600/kms", ["a:9600", "b:9600"]), ("jceks://file@/keys", []), (None, [])],
)
def test_the_servers_of_the_configuration(uri: str | None, addresses: list[str]) -> None:
    found = key_servers(settings(hadoop__security__key__provider__path=uri))
    assert [str(server.http) for server in found] == addresses
