"""An operator's work on a cluster of ten years, with each kind of journal.

The tests share the cluster. Those that shorten its history come last.
"""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any
from urllib.request import urlopen

import pytest
from playwright.sync_api import expect

from hdfsd.protocol.wire.messages import client_namenode, inotify
from tests.support.aged.history import RECENT_SEGMENTS
from tests.support.aged.storage import KEY
from tests.support.real.commands import IGNORE_SPACE, output_of, run_hdfsd
from tests.support.real.deployments import Site
from tests.support.real.mini_cluster import MiniCluster
from tests.support.real.ports import HOST, free_ports
from tests.support.waiting import PATIENCE_S
from tests.system.aged.checks import HISTORY, assert_failover_loses_nothing, assert_whole
from tests.system.witnesses import ask_active, assert_all_there, writing

pytestmark = [pytest.mark.system, pytest.mark.soak, pytest.mark.timeout(1800)]

SEGMENTS = HISTORY.old_segments + RECENT_SEGMENTS
ALL_SEGMENTS_S = 900
"""The patience for a command that reads or copies every segment."""


@pytest.fixture(scope="module", params=["qjournal", "file", "bookkeeper"])
def journal(request: pytest.FixtureRequest) -> str:
    return str(request.param)


def run_on(cluster: MiniCluster, daemon: str, *words: str) -> str:
    """Runs a command that must succeed with the site files of a daemon."""
    conf = str(cluster.conf_dir / daemon)
    return output_of(run_hdfsd("--config", conf, *words, timeout=ALL_SEGMENTS_S))


def first_events(cluster: MiniCluster, txid: int) -> Any:
    request = client_namenode.GetEditsFromTxidRequestProto(txid=txid)
    return ask_active(cluster, "getEditsFromTxid", request).eventsList


def test_doctor_and_fsck(old_cluster: MiniCluster) -> None:
    old_cluster.api.wait_until_healthy()
    assert "CRITICAL" not in old_cluster.run("doctor", *IGNORE_SPACE).stdout
    checked = old_cluster.must("fsck", "/data")
    assert f"Total files:\t{HISTORY.files}\n" in checked
    assert "is HEALTHY" in old_cluster.must("fsck", "/data/d0", "-includeSnapshots")
    listed = json.loads(old_cluster.must("dfsadmin", "-report", "--json"))["datanodes"]
    assert (len(listed["live"]), len(listed["dead"])) == (3, HISTORY.retired_datanodes)


def test_the_pages(old_cluster: MiniCluster, page: Any) -> None:
    for daemon in old_cluster.api.daemons:
        for path in ("jmx", "metrics"):
            with urlopen(f"{daemon.http_url}/{path}", timeout=PATIENCE_S) as reply:
                assert reply.read()
    for tab, text in (
        ("overview", "none missing"),
        ("datanode", "127.77.0.1"),
        ("snapshot", "/data/d0"),
    ):
        page.goto(f"{old_cluster.api.webhdfs_url}/dfshealth.html#tab-{tab}")
        expect(page.locator("main")).to_contain_text(text, use_inner_text=True)


def test_inotify_reads_the_whole_history(old_cluster: MiniCluster) -> None:
    txid, deleted = HISTORY.first_txid, []
    while txid < HISTORY.last_txid:
        found = first_events(old_cluster, txid)
        assert found.firstTxid == txid
        events = (event for batch in found.batch for event in batch.events)
        deleted += [event.contents for event in events if event.type == inotify.EVENT_UNLINK]
        txid = found.lastTxid + 1
    paths = [inotify.UnlinkEventProto.FromString(one).path for one in deleted[:SEGMENTS]]
    assert paths == [f"/tmp/job-{number}" for number in range(SEGMENTS)]


def test_a_failover(old_cluster: MiniCluster) -> None:
    assert_failover_loses_nothing(old_cluster)


def test_journal_verify(old_cluster: MiniCluster, journal: str) -> None:
    if journal == "bookkeeper":
        assert "repairs its ledgers itself" in old_cluster.run("journal", "verify").stderr
        return
    (durable,) = json.loads(run_on(old_cluster, "nn1", "journal", "verify", "--json"))["onMajority"]
    assert durable["first"] == HISTORY.first_txid
    assert durable["last"] > HISTORY.last_txid


@pytest.mark.parametrize("journal", ["qjournal"], indirect=True)
def test_a_journalnode_is_replaced(old_cluster: MiniCluster, tmp_path: Path) -> None:
    rpc, http = free_ports(2)
    old, new = str(old_cluster.address("jn3")), f"{HOST}:{rpc}"
    keys = {
        "dfs.journalnode.edits.dir": tmp_path / "edits",
        "dfs.journalnode.rpc-address": new,
        "dfs.journalnode.http-address": f"{HOST}:{http}",
        "dfs.ha.tail-edits.in-progress": "true",
    }
    with Site(tmp_path, keys) as spare, writing(old_cluster, count=1, seed=2) as work:
        spare.spawn("spare", "journalnode").wait_for_port(rpc)
        run_on(old_cluster, "nn1", "journal", "replace", old, new)
        assert len(list(tmp_path.glob("edits/*/current/edits_0*"))) >= SEGMENTS
        with old_cluster.without("jn2", "jn3"):
            work.wait_for_more()
        run_on(old_cluster, "nn1", "journal", "replace", new, old)
    work.assert_only_calls_in_flight_failed()
    assert_all_there(old_cluster, work.writers)


def test_checkpoints_purge_the_oldest_segments(old_cluster: MiniCluster) -> None:
    for _ in range(2):
        with old_cluster.api.enter_safe_mode():
            old_cluster.must("dfsadmin", "-saveNamespace")
        assert_whole(old_cluster)
    old_cluster.wait_for(
        "the purge",
        lambda: first_events(old_cluster, HISTORY.first_txid).firstTxid > HISTORY.first_txid,
    )
    old_cluster.down()
    old_cluster.up()
    assert_whole(old_cluster)


def test_a_standby_is_bootstrapped(old_cluster: MiniCluster) -> None:
    standby = old_cluster.api.standby
    with old_cluster.without(standby.id):
        shutil.rmtree(standby.dirs[0])
        run_on(old_cluster, standby.id, "namenode", "-bootstrapStandby", "-nonInteractive")
    old_cluster.api.wait_until_healthy()
    old_cluster.make_active(standby.id)
    assert_whole(old_cluster)


def test_a_rolling_upgrade(old_cluster: MiniCluster) -> None:
    def upgrade(step: str) -> str:
        return old_cluster.must("dfsadmin", "-rollingUpgrade", step)

    upgrade("prepare")
    old_cluster.wait_for("the image for a rollback", lambda: "Proceed" in upgrade("query"))
    for name in ("jn1", "nn1", "nn2", "dn1"):
        old_cluster[name].stop().heal()
        old_cluster.api.wait_until_healthy()
    assert "is finalized" in upgrade("finalize")
    assert_whole(old_cluster)


def test_backup_and_restore(old_cluster: MiniCluster, journal: str, tmp_path: Path) -> None:
    old_cluster.must("key", "roll", KEY)
    old_cluster.must("dfs", "-mkdir", "/zone")
    old_cluster.must("crypto", "-createZone", "-keyName", KEY, "-path", "/zone")
    old_cluster.must("dfs", "-put", "-", "/zone/secret", stdin=b"secret")
    used = old_cluster.must("crypto", "-getFileEncryptionInfo", "-path", "/zone/secret")
    assert f"{KEY}@{HISTORY.key_versions}" in used
    (tmp_path / "passphrase").write_text("a passphrase for this test only")
    backup = str(tmp_path / "backup"), "--passphrase-file", str(tmp_path / "passphrase")
    old_cluster.must("backup", "create", *backup, "--kms-conf", str(old_cluster.conf_dir / "kms"))

    api = old_cluster.api
    lost = [*api.namenodes, api["kms"], *(api.journalnodes if journal == "qjournal" else ())]
    old_cluster.down()
    for daemon in lost:
        shutil.rmtree(daemon.dirs[0])
        run_on(old_cluster, daemon.id, "backup", "restore", *backup, "--role", daemon.role, "--yes")
    if journal == "file":
        shutil.rmtree(old_cluster.directory.parent / "edits/current")
    if journal != "qjournal":
        run_on(old_cluster, "nn1", "namenode", "-initializeSharedEdits", "-force")
    old_cluster.up()

    assert_whole(old_cluster)
    assert old_cluster.must("dfs", "-cat", "/zone/secret") == "secret"
