"""A DataNode's machine is cut off or has a slow disk, while a client writes and reads."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from time import monotonic, sleep

import pytest

from tests.interop.outages.applications import JAVA, OURS, Application
from tests.interop.outages.init_site import NAMENODES, PATIENCE_S, InitSite
from tests.interop.outages.pauses import OK
from tests.support.real.commands import output_of

pytestmark = [
    pytest.mark.interop,
    pytest.mark.soak,
    pytest.mark.timeout(900),
    pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root"),
    pytest.mark.usefixtures("new_hadoop"),
]

VICTIM = "m3"
DATA_PORT, NAMENODE_PORT = 9866, 8020
FIRST_PROBE_S = 5
"""The time in which the NameNodes learn that Hadoop's DataNode accepts their probes."""
SUSPECTED, REPORTED = "is suspected", "the next node of a pipeline"
OLD_FILES = (
    "-Ddfs.client.block.write.replace-datanode-on-failure.best-effort=false",
    "-Ddfs.client.socket-timeout=60000",
    "-Dipc.client.rpc-timeout.ms=120000",
)


WITH_EITHER_VICTIM = pytest.mark.parametrize(
    "hadoops", [(), (f"datanode-{VICTIM}",)], ids=["ours", "Hadoop's"]
)


@contextmanager
def working(site: InitSite, client: str = JAVA) -> Iterator[Application]:
    """Runs the applications, none of whose calls may fail."""
    site.until_whole()
    application = Application(site, client, VICTIM)
    with application.process:
        application.until_working()
        yield application
        assert application.finish() is None
        assert {call.outcome for calls in application.workers() for call in calls} == {OK}


def until_all_go_on(site: InitSite, application: Application) -> None:
    since_s = monotonic()
    site.processes.wait_for(
        "a new call of each worker",
        lambda: all(calls[-1].began_s > since_s for calls in application.workers()),
        PATIENCE_S,
    )


def until_logged(site: InitSite, role: str, text: str) -> None:
    logs = [site.process(machine, role) for machine in NAMENODES]
    need = all if role == "namenode" else any
    site.processes.wait_for(text, lambda: need(text in log.output() for log in logs), PATIENCE_S)


def lacks_replicas(site: InitSite) -> bool:
    return b"Under replicated blocks: 0\n" not in site.run("dfsadmin", "-report").stdout


def has_three_replicas(site: InitSite) -> bool:
    """Asks fsck, because the report no longer counts a block once its copy has been ordered."""
    report = site.run("fsck", "/", "-includeSnapshots").stdout
    return b"Average block replication:\t3.0\n" in report


@WITH_EITHER_VICTIM
def test_streams_continue_with_two_replicas_and_get_the_third_later(
    tmp_path: Path, hadoops: Sequence[str]
) -> None:
    with InitSite(tmp_path, hadoops=hadoops) as site:
        with working(site) as application:
            sleep(FIRST_PROBE_S)
            site.machines.drop(VICTIM)
            evidence = "accepts no connection" if hadoops else SUSPECTED
            until_logged(site, "namenode", evidence)
            until_logged(site, "datanode", REPORTED)
            until_all_go_on(site, application)
            # The applications delete their files at the end.
            output_of(site.run("dfsadmin", "-allowSnapshot", "/outages"))
            output_of(site.run("dfs", "-createSnapshot", "/outages", "kept"))
        assert lacks_replicas(site)
        site.machines.heal()
        site.processes.wait_for("all replicas", lambda: has_three_replicas(site), PATIENCE_S)
        assert not lacks_replicas(site)


def connections_to_namenodes(site: InitSite, state: str) -> set[str]:
    """Returns the local addresses of those of the victim's connections that are in a TCP state."""
    command = ["ss", "--net", site.machines.network(VICTIM), "-Htn", "state", state]
    lines = subprocess.check_output([*command, f"dport = {NAMENODE_PORT}"], text=True).splitlines()
    return {line.split()[2] for line in lines}


def test_a_datanode_leaves_no_requests_in_a_connection_that_it_gives_up(tmp_path: Path) -> None:
    """The kernel would deliver them after the outage, when the NameNodes have newer reports."""
    with InitSite(tmp_path) as site:
        site.until_whole()
        old = connections_to_namenodes(site, "established")
        assert len(old) >= len(NAMENODES)
        site.machines.cut(VICTIM, *NAMENODES, port=NAMENODE_PORT)
        site.processes.wait_for(
            "the end of the connections",
            lambda: not old & connections_to_namenodes(site, "established"),
            PATIENCE_S,
        )
        assert not old & connections_to_namenodes(site, "fin-wait-1")


def test_a_datanode_whose_link_loses_many_packets_is_suspected(tmp_path: Path) -> None:
    with InitSite(tmp_path) as site, working(site) as application:
        site.machines.drop(VICTIM, percent=15)
        until_logged(site, "namenode", "its link loses many packets")
        until_all_go_on(site, application)
        site.machines.heal()


def test_our_writer_returns_to_the_datanodes_that_a_cut_off_one_has_blamed(tmp_path: Path) -> None:
    """The victim still reaches the client and the NameNodes, so it does not suspect itself."""
    with InitSite(tmp_path) as site, working(site, OURS) as application:
        site.machines.cut(VICTIM, *NAMENODES, port=DATA_PORT)
        until_all_go_on(site, application)
        site.machines.heal()


def test_streams_that_need_a_replacement_survive_a_short_silence(tmp_path: Path) -> None:
    with InitSite(tmp_path, options=OLD_FILES) as site, working(site) as application:
        site.machines.drop(VICTIM)
        until_logged(site, "datanode", REPORTED)
        until_logged(site, "namenode", SUSPECTED)
        site.machines.heal()
        until_all_go_on(site, application)


@WITH_EITHER_VICTIM
def test_a_slow_disk_is_not_silence(tmp_path: Path, hadoops: Sequence[str]) -> None:
    with InitSite(tmp_path, hadoops=hadoops, slow_disks=True) as site:
        with working(site) as application:
            site.delay_syncs(VICTIM, 10)
            for _ in range(2):
                until_all_go_on(site, application)
            site.delay_syncs(VICTIM, 0)
        for machine in NAMENODES:
            assert SUSPECTED not in site.process(machine, "namenode").output()
            assert REPORTED not in site.process(machine, "datanode").output()
