"""The active's machine is gone, with its NameNode, its controller and a JournalNode: connections to
it time out instead of being refused.

    OUTAGES=5 pytest --log-cli-level=INFO tests/system/failover/test_machine_gone.py

logs the length of each outage and the steps of each failover. The keys that limit waiting have
their defaults, except the session's: 3 s. One site takes the lock early, and the other waits for
the session, whose end is rounded up to ZooKeeper's tick of 500 ms.
"""

from __future__ import annotations

import logging
import os
import statistics
from collections.abc import Iterator
from typing import Any

import pytest

from tests.system.ha_site import HaSite
from tests.system.site_writer import writer_of

log = logging.getLogger(__name__)
OUTAGES = int(os.environ.get("OUTAGES", "1"))
pytestmark = [
    pytest.mark.system,
    pytest.mark.soak,
    pytest.mark.zookeeper,
    pytest.mark.timeout(600 + 120 * OUTAGES),
]

JOURNALS = {"jn1": ("nn1", 8485), "jn2": ("nn2", 8485), "jn3": ("third", 8485)}
DEFAULTS = {
    "ha.health-monitor.check-interval.ms": "1000",
    "ha.health-monitor.rpc-timeout.ms": "45000",
    "hdfsd.ha.heartbeat.timeout": "3s",
    "dfs.qjournal.write-txns.timeout.ms": "20000",
    # Longer than the test waits: a failover that depended on a reply from that machine would fail.
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "3600000",
}


@pytest.fixture(params=["1s", "0"], ids=["early", "after the session"])
def silence(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
def site(
    silence: str,
    tmp_path_factory: pytest.TempPathFactory,
    zookeeper_command: list[str],
    network_namespaces: None,
) -> Iterator[HaSite]:
    with HaSite(
        tmp_path_factory.mktemp("site"),
        zookeeper_command,
        namenodes=("nn1", "nn2"),
        journals=JOURNALS,
        settings={**DEFAULTS, "hdfsd.ha.takeover.silence": silence},
    ) as found:
        yield found


def start_again(site: HaSite, name: str) -> None:
    """Restarts the daemons of a machine, as after a power failure."""
    for role in ("namenode", "zkfc"):
        site.machines.processes.kill(f"{role}-{name}")
    site.machines.heal()
    for role in ("namenode", "zkfc"):
        site.spawn(name, role)


def last_failover(site: HaSite) -> dict[str, Any]:
    failovers: list[dict[str, Any]] = site.explain()["failovers"]
    return failovers[-1]


def explained(site: HaSite, machine: str) -> str:
    return site.must(machine, "haadmin", "-explain")


def foresees_a_takeover(site: HaSite) -> bool:
    return any("silent toward the standby" in entry["text"] for entry in site.explain()["forecast"])


def test_the_machine_of_the_active_is_gone_with_its_journal(site: HaSite, silence: str) -> None:
    outages = []
    for _ in range(OUTAGES):
        old = site.until_whole()
        new = {"nn1": "nn2", "nn2": "nn1"}[old]
        if silence != "0":
            site.machines.processes.wait_for("a forecast", lambda: foresees_a_takeover(site))
            assert f"sees that the machine of {old} answers" in explained(site, new)
        writer = writer_of(site)
        try:
            writer.until_acknowledged_by(old)
            site.machines.unplug(old)
            writer.until_acknowledged_by(new, 100)
        finally:
            writer.stop()
        told = last_failover(site)
        outages.append((writer.outage_s(), told["millis"]))
        log.info("outage %.3f s: %s", writer.outage_s(), told)
        asking = next(step for step in told["steps"] if "asked to become standby" in step["step"])
        if silence == "0":
            assert "no connection in 200 ms" in asking["detail"]
        else:
            assert "its machine does not answer" in asking["detail"]
            assert "the JournalNodes last heard their writer" in explained(site, new)
        assert writer.changes() == [old, new]
        start_again(site, old)
    for what, found in zip(("outage (s)", "of it after the lock was free (ms)"), zip(*outages)):
        log.info("%s: median %s, worst %s", what, statistics.median(found), max(found))
