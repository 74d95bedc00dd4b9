"""One name for all JournalNodes or NameNodes, whose answers are incomplete and change."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.real.deployments import defined, write_keys
from tests.system.named_site import NamedSite

pytestmark = pytest.mark.system


@pytest.fixture
def site(tmp_path: Path, network_namespaces: None) -> Iterator[NamedSite]:
    with NamedSite(tmp_path) as made:
        yield made


def journal(*numbers: int) -> list[str]:
    """Lists JournalNodes under the shared name. Only the first one also has a name of its own."""
    return [f"127.0.2.{n} {'jn1 ' if n == 1 else ''}journal" for n in numbers]


def create(site: NamedSite, *numbers: int) -> None:
    site.resolve(*journal(*numbers))
    site.must(*site.namenode(1, "-format", "-nonInteractive"))
    shutil.copytree(site.root / "nn1", site.root / "nn2")
    site.start_namenode(1)
    assert site.activate(1).returncode == 0


def segments(site: NamedSite, number: int, pattern: str = "edits_*") -> set[str]:
    return {path.name for path in (site.root / f"jn{number}/ns/current").glob(pattern)}


def test_a_change_survives_the_loss_of_a_machine_and_a_new_address(site: NamedSite) -> None:
    site.start_journalnodes(1, 2, 3)
    site.resolve(*journal(1, 2))
    refused = site.run(*site.namenode(1, "-format", "-nonInteractive"))
    assert "2 of at least 3 JournalNodes answer" in refused.stderr
    create(site, 1, 2, 3)
    site.must("dfs", "-mkdir", "/acknowledged")

    # The other NameNode starts when the name has lost a JournalNode.
    site.processes.kill("nn1", "jn1")
    site.resolve(*journal(2, 3))
    site.start_namenode(2)
    assert site.activate(2).returncode == 0
    assert site.members() == ["127.0.2.2:8485", "127.0.2.3:8485", "journal#3:8485"]

    # The JournalNode returns at another address: the writer uses it, and it finds its peers.
    site.start_journalnodes(1, host="127.0.2.9")
    site.resolve(*journal(2, 3, 9))
    site.processes.wait_for("the same segments", lambda: segments(site, 1) >= segments(site, 2))
    site.processes.kill("jn2")
    site.must("dfs", "-mkdir", "/acknowledged/later")
    assert "/acknowledged/later" in site.must("dfs", "-ls", "/acknowledged")


@pytest.mark.soak
def test_five_journalnodes_stay_five(site: NamedSite) -> None:
    site.start_journalnodes(1, 2, 3, 4, 5)
    create(site, 1, 2, 3, 4, 5)
    site.must("dfs", "-mkdir", "/acknowledged")
    site.processes.kill("nn1", "jn1", "jn2", "jn3", "jn4", "jn5")
    site.start_journalnodes(3, 4, 5)
    site.resolve(*journal(4, 5))
    assert "journal#5:8485" in site.run("journal", "members").stderr
    report = site.run("doctor").stdout
    assert "only 2 of 5 JournalNodes" in report, report

    # A NameNode whose site file lacks the key would be alone with the first address.
    site.start_namenode(1, "-Ddfs.namenode.edits.qjournals.resolution-enabled=false")
    assert "has 5 JournalNodes, but the writer counts 1" in site.activate(1).stderr
    site.processes.kill("nn1")

    site.resolve()  # The NameNode waits for the name service.
    site.start_namenode(2)
    assert "leads to no address" in site.activate(2).stderr
    site.resolve(*journal(3, 4, 5))
    # The NameNode keeps the answer "no address" for a second.
    site.processes.wait_for("the takeover", lambda: site.activate(2).returncode == 0)
    site.must("dfs", "-ls", "/acknowledged")
    assert sorted(site.must("getconf", "-journalNodes").split()) == [
        f"127.0.2.{n}" for n in (3, 4, 5)
    ]

    # An empty JournalNode needs three of its four peers, however few the name lists.
    shutil.rmtree(site.root / "jn2")
    prepare = ["prepare", *defined(site.journalnode_keys(2)), "--timeout", "2", "journalnode"]
    site.resolve(*journal(2, 4, 5))
    waiting = site.run(*prepare)
    assert "3 other JournalNodes" in waiting.stdout + waiting.stderr
    site.resolve(*journal(2, 3, 4, 5))
    site.must(*prepare)
    assert segments(site, 2, "VERSION")
    site.start_journalnodes(2)
    assert "127.0.2.2:8485" in site.run("journal", "verify").stdout
    site.must("backup", "create", str(site.root / "backup"))


@pytest.mark.soak
def test_two_addresses_of_one_journalnode_count_once(site: NamedSite) -> None:
    site.start_journalnodes(1, host="[::]")
    site.resolve("127.0.2.1 journal", "127.0.2.7 journal", "::1 jn1v6 journal")
    refused = site.run(*site.namenode(1, "-format", "-nonInteractive"))
    assert "1 of at least 3 JournalNodes answer" in refused.stderr

    site.configure({"dfs.namenode.edits.qjournals.resolution-enabled": "false"})
    site.configure({"dfs.namenode.shared.edits.dir": "qjournal://127.0.2.1;127.0.2.7;[::1]/ns"})
    refused = site.run(*site.namenode(1, "-format", "-nonInteractive"))
    assert "it is the same JournalNode as" in refused.stderr
    assert site.run("doctor").stdout.count("[journalnode-listed-twice]") >= 1


@pytest.mark.soak
def test_datanodes_and_clients_find_the_namenodes_behind_a_name(site: NamedSite) -> None:
    site.start_journalnodes(1, 2, 3)
    create(site, 1, 2, 3)
    site.start_namenode(2)
    site.resolve(*journal(1, 2, 3), "127.0.1.1 namenodes")
    keys = {
        "fs.defaultFS": "hdfs://ns",
        "dfs.nameservices": "ns",
        "dfs.ha.namenodes.ns": "all",
        "dfs.namenode.rpc-address.ns.all": "namenodes:8020",
        "dfs.client.failover.resolve-needed.ns": "true",
        "dfs.datanode.nameservices.resolution-enabled.ns": "true",
        "dfs.datanode.data.dir": site.root / "data",
        "dfs.heartbeat.interval": 1,
        "dfs.replication": 1,
    }
    servers, site.conf_dir = site.conf_dir, write_keys(site.root / "users", keys)
    addresses = {"address": 9866, "ipc.address": 9867, "http.address": 9864}
    own = {f"dfs.datanode.{key}": f"127.0.0.1:{port}" for key, port in addresses.items()}
    datanode = site.spawn("dn", "datanode", *defined(own))
    datanode.wait_for("nn1", lambda: "Live datanodes (1)" in site.run("dfsadmin", "-report").stdout)
    site.must("dfs", "-put", "-", "/file", stdin=b"content")

    # The client starts before the name lists the NameNode that becomes active.
    site.processes.kill("nn1")
    reader = site.spawn("reader", "dfs", "-cat", "/file")
    reader.wait_for_output("trying again")
    site.resolve(*journal(1, 2, 3), "127.0.1.1 namenodes", "127.0.1.2 nn2 namenodes")
    datanode.wait_for_output("connecting to the NameNode at nn2:8020")
    users, site.conf_dir = site.conf_dir, servers
    assert site.activate(2).returncode == 0
    assert reader.wait() == 0
    assert reader.output().endswith("content")
    site.conf_dir = users
    assert "nn2" in site.run("dfsadmin", "-safemode", "get").stdout


@pytest.mark.soak
def test_a_journal_that_was_written_through_one_address_is_made_anew(site: NamedSite) -> None:
    """Releases without shared names have formatted and written only the first JournalNode."""
    key = "dfs.namenode.edits.qjournals.resolution-enabled"
    site.start_journalnodes(1, 2, 3)
    site.configure({key: "false"})
    create(site, 1)
    site.must("dfs", "-mkdir", "/acknowledged")
    site.must("dfsadmin", "-fs", "hdfs://127.0.1.1:8020", "-safemode", "enter")
    site.must("dfsadmin", "-fs", "hdfs://127.0.1.1:8020", "-saveNamespace")
    site.processes["nn1"].stop()
    site.configure({key: "true"})
    site.resolve(*journal(1, 2, 3))
    site.must(*site.namenode(1, "-initializeSharedEdits", "-force"))
    site.processes.kill("jn1")
    site.start_namenode(1)
    assert site.activate(1).returncode == 0
    site.must("dfs", "-ls", "/acknowledged")


@pytest.mark.soak
def test_controllers_and_a_change_of_the_set_work_through_the_name(site: NamedSite) -> None:
    site.configure(
        {
            "dfs.ha.automatic-failover.enabled": "true",
            "dfs.ha.fencing.methods": "shell(true)",
            "hdfsd.ha.lock.dir": site.root / "lock",
            "dfs.ha.zkfc.port.ns.nn2": 8018,
        }
    )
    named = [f"127.0.2.{n} jn{n} journal" for n in (1, 2, 3, 4)]
    site.resolve(*named[:3])
    site.start_journalnodes(1, 2, 3, 4)
    site.must(*site.namenode(1, "-format", "-nonInteractive"))
    shutil.copytree(site.root / "nn1", site.root / "nn2")
    site.must("zkfc", "-Ddfs.ha.namenode.id=nn1", "-formatZK")
    site.resolve(*named)  # The fourth JournalNode is a spare one.
    for n in (1, 2):
        site.start_namenode(n)
        site.spawn(f"zkfc{n}", "zkfc", f"-Ddfs.ha.namenode.id=nn{n}")
    active = site.wait_for_election()
    site.must("dfs", "-mkdir", "/acknowledged")
    for n in (1, 2):
        site.processes[f"zkfc{n}"].assert_running()
    assert "qjournal://jn1:8485;jn2:8485;jn4:8485/ns" in site.must(
        "journal", "replace", "jn3", "jn4"
    )

    # The name now only leads to the stored members, however few it lists.
    site.resolve(named[0], "127.0.2.2 jn2", "127.0.2.4 jn4")
    assert site.members() == ["jn1:8485", "jn2:8485", "jn4:8485"]
    site.processes.kill(active, "jn2", "jn3")
    site.must("dfs", "-mkdir", "/acknowledged/later")
