"""A cluster with minimal site files loses power while Java's clients write."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import pytest

from tests.chaos.power_cuts import SOON_DEAD, PowerCuts, writes
from tests.interop.outages.init_site import ROOT_DISK, SERVERS, InitSite

pytestmark = [
    pytest.mark.interop,
    pytest.mark.timeout(1200),
    pytest.mark.usefixtures("site_programs", "loop_devices"),
]


def test_the_cluster_comes_back_with_all_that_it_has_acknowledged(tmp_path: Path) -> None:
    site = InitSite(tmp_path, options=[SOON_DEAD], disks=[ROOT_DISK], minimal=True)
    with site, closing(PowerCuts(site, seed=1)) as run:
        assert run.play(writes) == []
        assert run.workload.acknowledged.keys() >= {"hsync", "close", "append"}
        run.workload.file("/afterwards").put(run.dice, 1000)


@pytest.mark.soak
def test_zookeeper_starts_although_the_files_that_it_had_not_synced_are_empty(
    tmp_path: Path,
) -> None:
    with InitSite(tmp_path, disks=[ROOT_DISK]) as site:
        site.until_whole()
        site.cut_power(*SERVERS)
        for machine in SERVERS:
            state = site.machines.var_lib(machine) / "hdfsd-zookeeper/version-2"
            for name in ("snapshot.0", "log.ff00000001"):
                (state / name).write_bytes(b"")
            site.start(machine)
        site.until_whole()
