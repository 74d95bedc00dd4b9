"""Applications work on while a machine of a cluster from `hdfsd init` fails."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from tests.interop.outages.applications import JAVA, OURS
from tests.interop.outages.causes import CAUSES, DISK_CAUSES
from tests.interop.outages.checks import assert_no_call_fails
from tests.interop.outages.init_site import ALL_DISKS, FIRST_DISK, PATIENCE_S, SECOND_DISK, InitSite
from tests.support.real.commands import HDFSD, output_of

pytestmark = [
    pytest.mark.interop,
    pytest.mark.timeout(1200),
    pytest.mark.usefixtures("site_programs"),
]


@pytest.mark.soak
def test_no_call_fails_when_the_machine_of_the_active_namenode_is_lost(tmp_path: Path) -> None:
    cause = replace(CAUSES["active-power"], leader=None, is_repaired=False)
    with InitSite(tmp_path) as site:
        assert assert_no_call_fails(site, cause, (JAVA, OURS)) >= 1
        assert site.active() == "m2"


@pytest.mark.soak
def test_a_machine_that_loses_packets_hands_over_and_both_controllers_say_why(
    tmp_path: Path,
) -> None:
    with InitSite(tmp_path) as site:
        assert assert_no_call_fails(site, CAUSES["packet-loss"], (JAVA,)) == 1
        explanation = output_of(site.run("haadmin", "-explain"))
    assert "because the machine of nn1 lost many packets" in explanation
    assert "to m3:8485; nn1 has " in explanation
    assert "to m3:8485; it has handed over" in explanation


@pytest.mark.soak
def test_a_namenode_without_journalnodes_is_replaced_only_if_the_standby_reaches_them(
    tmp_path: Path,
) -> None:
    with InitSite(tmp_path) as site:
        for name, failovers in (("journals-cut-all", 0), ("journals-cut", 1)):
            cause = replace(CAUSES[name], leader=None)
            assert assert_no_call_fails(site, cause, (JAVA,)) == failovers
        explanation = output_of(site.run("haadmin", "-explain"))
    assert "because nn1 could not reach the JournalNodes" in explanation


@pytest.fixture(scope="module")
def site_with_disks(
    loop_devices: None, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[InitSite]:
    with InitSite(tmp_path_factory.mktemp("site"), disks=ALL_DISKS) as site:
        yield site


@pytest.mark.soak
@pytest.mark.parametrize("name", DISK_CAUSES)
def test_applications_go_on_while_a_disk_hangs(site_with_disks: InitSite, name: str) -> None:
    assert_no_call_fails(site_with_disks, CAUSES[name], (JAVA, OURS))


@pytest.mark.soak
def test_a_pipeline_of_two_leaves_its_first_datanode_if_that_hangs(
    site_with_disks: InitSite,
) -> None:
    site, half = site_with_disks, b"x" * (4 << 20)
    site.until_whole()
    disks = [site.disks["m3", name] for name in (FIRST_DISK, SECOND_DISK)]

    def has_begun() -> bool:
        blocks = (block for disk in disks for block in disk.path.rglob("rbw/blk_*"))
        return any(block.stat().st_size > len(half) // 4 for block in blocks)

    # A writer's own machine comes first in the pipeline.
    command = [*HDFSD, "dfs", "-Ddfs.replication=2", "-put", "-", "/two"]
    with site.machines.spawn("put", "m3", command, env=site.environment, stdin=True) as put:
        put.stdin.write(half)
        put.wait_for("a replica on m3", has_begun, PATIENCE_S)
        try:
            for disk in disks:
                disk.freeze()
            put.stdin.write(half)
            put.stdin.close()
            assert put.wait(PATIENCE_S) == 0, put.end_of_log()
        finally:
            site.machines.thaw_disks()
    assert output_of(site.run("dfs", "-cat", "/two")) == 2 * half.decode()
