"""A lost machine in clusters that have some of Hadoop's daemons."""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path
from signal import SIGCONT

import pytest

from tests.interop.outages.causes import JOURNAL_PORT, freeze
from tests.interop.outages.init_site import PATIENCE_S, SERVERS, InitSite
from tests.support.real.commands import output_of

pytestmark = [
    pytest.mark.interop,
    pytest.mark.soak,
    pytest.mark.timeout(1200),
    pytest.mark.usefixtures("site_programs"),
]

EVIDENCE = "the JournalNodes last heard their writer"


def explained(site: InitSite) -> str:
    return output_of(site.run("haadmin", "-explain"))


def freeze_and_thaw_the_active(site: InitSite, before: str) -> str:
    """Freezes m1 when the explanation contains `before`, and checks that m2 replaces it for
    good. Returns the explanation afterwards."""
    site.until_whole()
    site.make_active("m1")
    site.processes.wait_for(before, lambda: before in explained(site), PATIENCE_S)
    output_of(site.run("dfs", "-mkdir", "/before"))
    promotions = len(site.promotions)
    freeze(site, "m1", lambda _: None)
    site.processes.wait_for("m2", lambda: len(site.promotions) > promotions, PATIENCE_S)
    output_of(site.run("dfs", "-mkdir", "/before/during"))
    site.machines.heal()
    site.signal(SIGCONT, "m1")
    site.processes.wait_for("m1 as a standby", lambda: is_m1_standby(site), PATIENCE_S)
    output_of(site.run("dfs", "-mkdir", "/before/during/after"))
    assert [machine for _, machine in site.promotions[promotions:]] == ["m2"]
    return explained(site)


def is_m1_standby(site: InitSite) -> bool:
    site.restart_ended()
    return b"standby" in site.run("haadmin", "-getServiceState", "nn1").stdout


def test_the_lock_is_taken_from_hadoops_controller(tmp_path: Path) -> None:
    with InitSite(tmp_path, hadoops=("namenode-m1", "zkfc-m1")) as site:
        assert EVIDENCE in freeze_and_thaw_the_active(site, "takes the lock if both are silent")


def test_with_hadoops_journalnodes_the_standby_waits_for_the_session(tmp_path: Path) -> None:
    with InitSite(tmp_path, hadoops=[f"journalnode-{machine}" for machine in SERVERS]) as site:
        after = freeze_and_thaw_the_active(site, "they are away, or Hadoop's")
        assert "the machine of nn1 was down or unreachable" in after
        assert EVIDENCE not in after


@pytest.mark.parametrize("hadoops", [(), ("namenode-m2",)], ids=["ours", "Hadoop's"])
def test_a_standby_takes_over_early_only_outside_safe_mode(
    tmp_path: Path, hadoops: Collection[str]
) -> None:
    with InitSite(tmp_path, hadoops=hadoops) as site:
        site.until_whole()
        site.make_active("m1")
        safe_mode = ("dfsadmin", "-fs", "hdfs://m2:8020", "-safemode")
        output_of(site.run(*safe_mode, "enter"))
        assert "its NameNode could not serve at once" in explained(site)
        site.machines.cut("m1", "m2", "m3", port=JOURNAL_PORT)
        log = site.process("m2", "zkfc").output
        site.processes.wait_for("a refusal", lambda: "not take over early" in log(), PATIENCE_S)
        site.machines.heal()
        assert site.active() == "m1"
        output_of(site.run(*safe_mode, "leave"))
        assert EVIDENCE in freeze_and_thaw_the_active(site, "takes the lock if both are silent")
