"""`hdfsd ok-to-stop` on three machines with the files of `hdfsd init`."""

from __future__ import annotations

import json
import os
import signal
from pathlib import Path

import pytest

from tests.interop.outages.init_site import ETCD, ZOOKEEPER, InitSite
from tests.support.real.commands import output_of

pytestmark = [
    pytest.mark.interop,
    pytest.mark.soak,
    pytest.mark.timeout(900),
    pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root"),
]


def ask(site: InitSite, *hosts: str) -> tuple[int, set[str]]:
    done = site.run("ok-to-stop", "--json", *hosts)
    return done.returncode, {reason["area"] for reason in json.loads(done.stdout)["reasons"]}


def until_yes(site: InitSite, host: str) -> None:
    assert (
        output_of(site.run("ok-to-stop", "--wait", "120", host)).splitlines()[-1].startswith("Yes")
    )


@pytest.mark.parametrize("lock", [ZOOKEEPER, ETCD])
def test_the_answer_follows_the_cluster_and_a_yes_holds(tmp_path: Path, lock: str) -> None:
    with InitSite(tmp_path, lock=lock) as site:
        active = site.until_whole()
        standby = "m2" if active == "m1" else "m1"
        output_of(site.run("dfs", "-put", __file__, "/three"))
        until_yes(site, site.machines.hosts[active])
        assert ask(site, "client") == (3, {"hosts"})
        assert ask(site, "m1", "m2") == (1, {"namenodes", "journal", "lock", "blocks"})

        output_of(site.run("dfs", "-Ddfs.replication=1", "-put", __file__, "/one"))
        report = output_of(site.run("fsck", "/one", "-files", "-blocks", "-locations"))
        (holder,) = (name for name, ip in site.machines.hosts.items() if f"{ip}:9866" in report)
        assert b"1 block would be unreadable" in site.run("ok-to-stop", holder).stdout
        output_of(site.run("dfs", "-rm", "-skipTrash", "/one"))

        site.stop(signal.SIGKILL, standby, "zkfc")
        assert b"its controller does not answer" in site.run("ok-to-stop", active).stdout
        site.start(standby)

        site.machines.drop("m3")
        code, areas = ask(site, standby)
        assert (code, areas - {"namenodes"}) == (1, {"journal", "lock", "blocks"})
        site.machines.heal()
        until_yes(site, active)
        site.machines.drop(active)
        output_of(site.run("dfs", "-cp", "/three", "/copy"))
