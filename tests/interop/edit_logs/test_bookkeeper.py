"""The edit log in ledgers of Apache BookKeeper: its bookies store it, and its tools read it."""

from __future__ import annotations

import json
import re
import subprocess
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from hdfsd.testing.minicluster.layout import NAMESERVICE
from hdfsd.tools.journals.inspect import verify
from hdfsd.tools.journals.journal_sources import read_directory
from tests.conftest import missing
from tests.interop.bookkeeper import BookKeeper, bookkeeper, jars
from tests.interop.hadoop import HOST, without_jars
from tests.support.real.commands import run_hdfsd
from tests.support.real.namenode_pair import NameNodePair
from tests.support.waiting import PATIENCE_S, wait_for
from tests.system.witnesses import (
    Watch,
    assert_all_there,
    client_of,
    faults_of,
    record_of,
    writing,
)

pytestmark = [
    pytest.mark.interop,
    pytest.mark.soak,
    pytest.mark.zookeeper,
    pytest.mark.timeout(400),
]

PREFIX = "dfs.namenode.bookkeeperjournal"
SETTINGS = {"ensemble-size": "2", "quorum-size": "2", "addEntryTimeoutSec": "1"}
"""These settings leave one of the three bookies free to replace another."""


@pytest.fixture(scope="module")
def bookies(tmp_path_factory: pytest.TempPathFactory, zookeeper: Any) -> Iterator[BookKeeper]:
    lib = jars()
    if lib is None:
        missing("no BookKeeper jars or no Java: make interop installs both")
    assert lib is not None
    with bookkeeper(lib, tmp_path_factory.mktemp("bookkeeper"), zookeeper.quorum, 3) as running:
        yield running


@pytest.fixture(scope="module")
def options(zookeeper: Any) -> list[str]:
    uri = f"bookkeeper://{zookeeper.quorum}/hdfs/edits"
    settings = {f"{PREFIX}.{key}": value for key, value in SETTINGS.items()}
    settings |= {"dfs.namenode.shared.edits.dir": uri, "dfs.ha.log-roll.period": "5s"}
    return [word for key, value in settings.items() for word in ("-D", f"{key}={value}")]


@pytest.fixture(scope="module")
def cluster(
    start_cluster: Callable[..., Any], zookeeper: Any, bookies: BookKeeper, options: list[str]
) -> Any:
    quorum = ("--zookeeper", zookeeper.quorum)
    return start_cluster("--datanodes", "1", "--journalnodes", "1", *quorum, *options)


def journals_of(cluster: Any, name: str) -> list[str]:
    """The bookies that the active NameNode writes to."""
    daemon = next(d for d in record_of(cluster).plan.of_role("namenode") if d.id == name)
    with urllib.request.urlopen(f"http://{daemon.address('http')}/jmx", timeout=10) as reply:
        beans = json.load(reply)["beans"]
    return [row["Journal"] for bean in beans for row in bean.get("Journals", ())]


def namenode(cluster: Any, name: str, *arguments: str) -> subprocess.CompletedProcess[bytes]:
    """A command of `hdfsd namenode`, to its end, with the configuration of a NameNode."""
    conf = str(cluster.directory / "conf" / name)
    return run_hdfsd("--config", conf, "namenode", *arguments)


def logged(cluster: Any) -> str:
    return "".join(path.read_text() for path in Path(cluster.directory, "logs").glob("nn*.log"))


def test_ok_to_stop_counts_bookies_and_their_zookeeper(cluster: Any) -> None:
    cluster.wait_for_active()
    said = cluster.hdfsd("ok-to-stop", "--timeout", "30", HOST).stdout.decode()
    assert "edits need 2 bookies, and 0 would be left" in said
    assert "[journal] hdfsd: the quorum of ZooKeeper is 1" in said
    # Another machine has no daemon, so nothing else may speak against its stop.
    other = cluster.hdfsd("ok-to-stop", "--json", "--timeout", "30", "192.0.2.1").stdout
    assert [reason["area"] for reason in json.loads(other)["reasons"]] == ["hosts"]


def test_edits_are_copied_to_a_new_journal(cluster: Any) -> None:
    """-initializeSharedEdits, on the NameNode that was the only writer so far."""
    active = cluster.wait_for_active()["id"]
    client_of(cluster).mkdirs("/copied", 0o755, True)
    cluster.down()
    done = namenode(cluster, active, "-initializeSharedEdits", "-force", "-nonInteractive")
    assert done.returncode == 0, done.stderr
    cluster.up()
    assert client_of(cluster).get_file_info("/copied").isdir


def test_a_move_to_journalnodes_and_back_then_an_upgrade(
    bookies: BookKeeper, zookeeper: Any, tmp_path: Path
) -> None:
    keys = {f"{PREFIX}.{key}": value for key, value in SETTINGS.items()}
    with NameNodePair(without_jars(tmp_path), keys) as pair:
        pair.start("jn")
        pair.journal = ledgers = f"bookkeeper://{zookeeper.quorum}/hdfs/moved"
        pair.prepare("nn1", "-format", "-nonInteractive")
        pair.check_and_write("/in-bookkeeper").kill()
        pair.move_edits(pair.quorum)
        pair.check_and_write("/with-journalnodes").kill()
        pair.move_edits(ledgers, "-force")  # The old content is replaced.
        pair.prepare("nn1", "-upgradeOnly")
        pair.check_and_write("/after-the-upgrade").kill()
        pair.prepare("nn1", "-rollback", typed="Y\n")
        pair.written.discard("/after-the-upgrade")
        pair.check_and_write("/rolled-back")


def test_a_killed_and_a_frozen_active(cluster: Any) -> None:
    faults = faults_of(cluster)
    with Watch(cluster) as watch, writing(cluster, 2) as work:
        work.wait_for_more()
        watch.wait_for_states("ACTIVE", "STANDBY")
        active = watch.wait_for_active()
        with work.fault():
            faults.kill(active).wait_gone(PATIENCE_S)
            watch.wait_for_active(other_than=active)
            work.wait_for_more(1)
        watch.wait_for_states("ACTIVE", "STANDBY")
        frozen = watch.wait_for_active()
        with work.fault():
            process = faults.freeze(frozen)
            watch.wait_for_active(other_than=frozen)
            faults.thaw(frozen)
            wait_for("its end", lambda: not process.is_alive or watch.states()[frozen] != "ACTIVE")
            work.wait_for_more(1)
        watch.wait_for_states("ACTIVE", "STANDBY")
    watch.assert_never_two_active()
    assert_all_there(cluster, work.writers)


def test_a_killed_bookie_is_replaced(cluster: Any, bookies: BookKeeper) -> None:
    with Watch(cluster) as watch, writing(cluster, 2, seed=2) as work:
        active = watch.wait_for_active()
        killed = journals_of(cluster, active)[0]
        bookies.kill(int(killed.rpartition(":")[2]))
        work.wait_for_more()
        assert killed not in journals_of(cluster, active)
        assert watch.wait_for_active() == active
    assert f"instead of {killed}" in logged(cluster)
    assert [failure for writer in work.writers for failure in writer.failures] == []
    bookies.start_bookies(int(killed.rpartition(":")[2]))
    assert_all_there(cluster, work.writers)


def test_its_own_tools_read_the_ledgers(cluster: Any, bookies: BookKeeper) -> None:
    listed = bookies.shell("listledgers", "-m")
    found = re.findall(r"ledgerID: (\d+)\n.*?state=(\w+), length=(\d+), lastEntryId=(\d+)", listed)
    closed = [ledger for ledger, state, length, _ in found if state == "CLOSED" and length != "0"]
    assert closed, listed
    read = bookies.shell("readledger", "-ledgerid", closed[-1], "-msg")
    last_entry = next(last for ledger, _, _, last in found if ledger == closed[-1])
    assert f"Lid={closed[-1]}, Eid={last_entry}, " in read


def test_without_enough_bookies(
    cluster: Any, bookies: BookKeeper, zookeeper: Any, tmp_path: Path
) -> None:
    with Watch(cluster) as watch:
        watch.wait_for_states("ACTIVE", "STANDBY")
        client_of(cluster).mkdirs("/before-the-loss", 0o755, True)
        for port in bookies.ports[1:]:
            bookies.kill(port)
        error = "Not enough non-faulty bookies available: 2 must store each edit"
        wait_for("its end", lambda: error in logged(cluster))
        # A new NameNode, with a journal of its own.
        name_dir = f"dfs.namenode.name.dir.{NAMESERVICE}.nn1={tmp_path / 'name'}"
        journal = f"dfs.namenode.shared.edits.dir=bookkeeper://{zookeeper.quorum}/another"
        done = namenode(cluster, "nn1", "-format", "-D", name_dir, "-D", journal)
        assert done.returncode == 1
        assert error in done.stderr.decode()
        assert b"Traceback" not in done.stderr
        bookies.start_bookies(*bookies.ports[1:])
        watch.wait_for_states("ACTIVE", "STANDBY")
    assert client_of(cluster).get_file_info("/before-the-loss").isdir


def test_the_edits_leave_it_and_return(cluster: Any, tmp_path: Path) -> None:
    client_of(cluster).mkdirs("/before-the-moves", 0o755, True)
    cluster.down()
    conf = str(cluster.conf_dir / "nn1")
    elsewhere = f"dfs.namenode.shared.edits.dir=file://{tmp_path}/nas"
    move = ("-initializeSharedEdits", "-force")
    for options in (("-D", elsewhere), ()):
        done = run_hdfsd("--config", conf, "namenode", *options, *move)
        assert done.returncode == 0, done.stderr.decode()
    (held,) = verify([read_directory(f"{tmp_path}/nas")]).durable
    assert held[0] == 1
    cluster.up()
    assert "/before-the-moves" in {row.path for row in client_of(cluster).list_status("/", False)}
