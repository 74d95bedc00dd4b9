"""Failover when machines are gone or cut off from each other, the JournalNodes and ZooKeeper.

Every daemon is a process, and the machines are network namespaces (see machines): one for each
NameNode and its controller, one for three JournalNodes, one for ZooKeeper, one for a client.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Iterator

import pytest

from tests.system.ha_site import HaSite
from tests.system.site_writer import Writer, writer_of

log = logging.getLogger(__name__)
"""Logs the outages: --log-cli-level=INFO shows them."""
pytestmark = [pytest.mark.system, pytest.mark.zookeeper, pytest.mark.timeout(1200)]

JOURNAL_PORTS = (8485, 8486, 8487)
SESSION_S = 3.0


@pytest.fixture(scope="module")
def site(
    tmp_path_factory: pytest.TempPathFactory,
    zookeeper_command: list[str],
    network_namespaces: None,
) -> Iterator[HaSite]:
    with HaSite(
        tmp_path_factory.mktemp("site"),
        zookeeper_command,
        namenodes=("nn1", "nn2"),
        journals={f"jn{port}": ("journals", port) for port in JOURNAL_PORTS},
        others=("client",),
    ) as found:
        yield found


@pytest.fixture
def writer(site: HaSite) -> Iterator[Writer]:
    made = writer_of(site, "client")
    try:
        yield made
    finally:
        made.stop()
        site.machines.heal()
        for name in ("nn1", "nn2"):
            for role in ("namenode", "zkfc"):
                if site.machines.processes[f"{role}-{name}"].poll() is not None:
                    site.spawn(name, role)
        site.until_whole()


def other_than(name: str) -> str:
    return {"nn1": "nn2", "nn2": "nn1"}[name]


def expect_failover(site: HaSite, writer: Writer, harm: Callable[[str, str], None]) -> None:
    """The other NameNode takes over for good; the old active acknowledges nothing afterwards."""
    old = site.until_whole()
    new = other_than(old)
    writer.until_acknowledged_by(old)
    harm(old, new)
    writer.until_acknowledged_by(new, 100)
    log.info("an outage of %.3f s", writer.outage_s())
    site.machines.heal()
    writer.until_acknowledged_by(new, 200)
    assert writer.changes() == [old, new]


@pytest.mark.soak
def test_the_machine_of_the_active_is_gone(site: HaSite, writer: Writer) -> None:
    expect_failover(site, writer, lambda old, _: site.machines.unplug(old))


@pytest.mark.soak
def test_namenode_and_controller_end_together(site: HaSite, writer: Writer) -> None:
    def harm(old: str, _: str) -> None:
        for role in ("zkfc", "namenode"):
            site.machines.processes[f"{role}-{old}"].kill()

    expect_failover(site, writer, harm)


def test_the_active_is_cut_from_everybody_but_its_clients(site: HaSite, writer: Writer) -> None:
    """The worst case: clients can still reach a NameNode that is no longer the active."""

    def harm(old: str, new: str) -> None:
        site.machines.cut(old, new, "journals", "zookeeper")

    expect_failover(site, writer, harm)


@pytest.mark.soak
def test_its_controller_is_cut_from_zookeeper(site: HaSite, writer: Writer) -> None:
    expect_failover(site, writer, lambda old, _: site.machines.cut(old, "zookeeper"))


@pytest.mark.soak
@pytest.mark.parametrize("direction", ["to", "from"])
def test_a_one_way_cut_from_zookeeper(site: HaSite, writer: Writer, direction: str) -> None:
    def harm(old: str, _: str) -> None:
        ends = (old, "zookeeper") if direction == "to" else ("zookeeper", old)
        site.machines.cut(*ends, back=False)

    expect_failover(site, writer, harm)


@pytest.mark.soak
@pytest.mark.parametrize("back", [True, False], ids=["both ways", "one way"])
def test_the_active_is_cut_from_the_journals(site: HaSite, writer: Writer, back: bool) -> None:
    def harm(old: str, _: str) -> None:
        site.machines.cut(old, "journals", back=back)

    expect_failover(site, writer, harm)


@pytest.mark.soak
@pytest.mark.parametrize("back", [True, False], ids=["both ways", "one way"])
def test_the_active_is_cut_from_its_clients_alone(site: HaSite, writer: Writer, back: bool) -> None:
    """No daemon notices this cut, so an operator requests a failover."""
    old = site.until_whole()
    new = other_than(old)
    writer.until_acknowledged_by(old)
    site.machines.cut(old, "client", back=back)
    time.sleep(SESSION_S)
    assert site.until_whole() == old
    asked_s = time.monotonic()
    site.must(new, "haadmin", "-failover", old, new)
    writer.until_acknowledged_by(new, 100)
    first_s = next(when for name, when in writer.acknowledged if name == new)
    log.info("served %.3f s after an operator asked", first_s - asked_s)
    site.machines.heal()
    writer.until_acknowledged_by(new, 100)
    assert writer.changes() == [old, new]


def expect_nothing(site: HaSite, writer: Writer, harm: Callable[[str, str], None]) -> None:
    """The active continues to serve, also after the cut is healed."""
    active = site.until_whole()
    writer.until_acknowledged_by(active)
    harm(active, other_than(active))
    # At a hundred writes a second at most, this takes longer than a session lasts.
    writer.until_acknowledged_by(active, 800)
    site.machines.heal()
    writer.until_acknowledged_by(active, 100)
    assert writer.changes() == [active]
    assert site.until_whole() == active


@pytest.mark.soak
def test_the_namenodes_are_cut_from_each_other(site: HaSite, writer: Writer) -> None:
    expect_nothing(site, writer, site.machines.cut)


@pytest.mark.soak
def test_the_standby_is_gone(site: HaSite, writer: Writer) -> None:
    expect_nothing(site, writer, lambda _, other: site.machines.unplug(other))


@pytest.mark.soak
def test_zookeeper_is_gone_for_everybody(site: HaSite, writer: Writer) -> None:
    active = site.until_whole()
    writer.until_acknowledged_by(active)
    site.machines.unplug("zookeeper")
    # At a hundred writes a second at most, this takes longer than a session lasts.
    writer.until_acknowledged_by(active, 800)
    assert writer.changes() == [active]
    site.machines.heal()
    # All sessions have expired: the first controller to reconnect gets the lock.
    writer.until_acknowledged_by(site.until_whole(), 100)
