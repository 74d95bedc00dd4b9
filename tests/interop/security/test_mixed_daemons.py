"""Hadoop's daemon and ours in each role of one secure cluster, with Hadoop's commands and ours.

Every edit needs both JournalNodes, and every block gets a replica on both DataNodes. A test with
`active` runs once with each NameNode in that state.
"""

from __future__ import annotations

import json
import random
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from hdfsd.testing.minicluster.realm import Realm
from tests.interop.clusters import other_than
from tests.interop.hadoop import HADOOP, HDFSD, NAMESERVICE, NewHadoop
from tests.interop.security.secure_cluster import SecureCluster, superuser_variables
from tests.support.real.commands import output_of

pytestmark = [pytest.mark.interop, pytest.mark.zookeeper, pytest.mark.timeout(600)]

OURS = dict.fromkeys(("jn1", "nn1", "zkfc-nn1", "dn1"), HDFSD)
THEIRS = dict.fromkeys(("jn2", "nn2", "zkfc-nn2", "dn2"), HADOOP)
KINDS = OURS | THEIRS
BLOCKS, BLOCK_BYTES = 12, 4096
"""A file has so many blocks that its pipelines begin with either DataNode."""
CONTENT = random.Random(1).randbytes(BLOCKS * BLOCK_BYTES // 2).hex()
SETTINGS = {
    "dfs.blocksize": str(BLOCK_BYTES),
    "dfs.namenode.checkpoint.txns": "40",
    "dfs.namenode.checkpoint.check.period": "1s",
    # A standby gets edits only by downloading finished segments, and the tests finish them.
    "dfs.ha.tail-edits.in-progress": "false",
    "dfs.ha.log-roll.period": "1h",
    "dfs.journalnode.enable.sync": "false",
    "hdfsd.ha.heartbeat.timeout": "0",
    "ha.zookeeper.session-timeout.ms": "120000",
    "ha.health-monitor.rpc-timeout.ms": "120000",
    "ha.health-monitor.connect-retry-interval.ms": "200",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "120000",
    "dfs.client.failover.sleep.base.millis": "50",
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.namenode.replication.work.multiplier.per.iteration": str(BLOCKS),
    "dfs.namenode.replication.max-streams": str(BLOCKS),
    "dfs.namenode.replication.max-streams-hard-limit": str(BLOCKS),
}
both_clients = pytest.mark.parametrize("client", [HADOOP, HDFSD])


@pytest.fixture(scope="module")
def cluster(new_hadoop: NewHadoop, realm: Realm) -> Iterator[SecureCluster]:
    with pytest.MonkeyPatch.context() as patched:
        for name, value in superuser_variables(realm).items():
            patched.setenv(name, value)
        with SecureCluster(new_hadoop(), KINDS, realm, SETTINGS) as made:
            made.create(tools=None)
            made.shell.must("dfs", "-mkdir", "-p", "/user/alice")
            made.shell.must("dfs", "-chown", "alice", "/user/alice")
            made.shell.must("dfs", "-chmod", "700", "/user/alice")
            alice = str(realm.kinit("alice"))
            made.shell.must("dfs", "-put", "-", "own", user=alice, stdin=b"private")
            realm.kinit("bob")
            yield made


@pytest.fixture(scope="module", params=["nn1", "nn2"], ids=["ours active", "Hadoop's active"])
def chosen(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture
def active(cluster: SecureCluster, chosen: str) -> str:
    fail_over(cluster, chosen)
    return chosen


def fail_over(cluster: SecureCluster, to: str) -> None:
    """Asks the controller of the new NameNode, with the tool of the other kind."""
    if cluster.active() == to:
        return
    old = other_than(to)
    shell = cluster.shell_of(KINDS[old])
    # A controller refuses until it has joined the election.
    cluster.processes.wait_for(
        f"a failover to {to}", lambda: shell.run("haadmin", "-failover", old, to).code == 0
    )
    assert cluster.active() == to
    cluster.wait_until_writable(to)


def replicas_of(cluster: SecureCluster, client: str, path: str) -> list[int]:
    """Returns the number of live replicas of each block, according to fsck."""
    report = cluster.shell_of(client).must("fsck", path, "-files", "-blocks")
    return [int(count) for count in re.findall(r"Live_repl=(\d+)", report)]


def roll_edits(cluster: SecureCluster, active: str) -> None:
    cluster.shell_of(HDFSD).must("dfsadmin", *cluster.only(active), "-rollEdits")


def segments_with(cluster: SecureCluster, journalnode: str, name: str) -> list[Path]:
    finished = (cluster.directory(journalnode) / NAMESERVICE / "current").glob("edits_0*-*")
    return [path for path in finished if name.encode() in path.read_bytes()]


@both_clients
def test_pipelines_and_reads(cluster: SecureCluster, active: str, client: str) -> None:
    shell, path = cluster.shell_of(client), f"/written-{active}-{client}"
    shell.must("dfs", "-put", "-", path, stdin=CONTENT[:-100].encode())
    shell.must("dfs", "-appendToFile", "-", path, stdin=CONTENT[-100:].encode())
    assert shell.must("dfs", "-cat", path) == CONTENT
    checksum = ("dfs", "-checksum", path)
    assert cluster.shell.must(*checksum) == cluster.shell_of(HDFSD).must(*checksum)
    cluster.processes.wait_for(
        "two replicas", lambda: replicas_of(cluster, client, path) == [2] * BLOCKS
    )
    assert cluster.refusals_of_datanodes() == []


def test_datanodes_accept_the_tokens_that_the_other_signs(
    cluster: SecureCluster, active: str
) -> None:
    path = f"/copied-{active}"
    cluster.shell.must("dfs", "-Ddfs.replication=1", "-put", "-", path, stdin=CONTENT.encode())
    cluster.shell.must("dfs", "-setrep", "2", path)
    cluster.processes.wait_for("copies", lambda: replicas_of(cluster, HDFSD, path) == [2] * BLOCKS)
    assert cluster.refusals_of_datanodes() == []


@both_clients
@pytest.mark.soak
def test_webhdfs(cluster: SecureCluster, active: str, client: str) -> None:
    """The redirects lead to either DataNode, which calls the NameNode with a delegation token."""
    shell = cluster.shell_of(client)
    for number in range(3):
        url = f"swebhdfs://{NAMESERVICE}/web-{active}-{client}-{number}"
        shell.must("dfs", "-put", "-", url, stdin=b"by web")
        assert shell.must("dfs", "-cat", url) == "by web"


def test_our_administration_commands(cluster: SecureCluster, active: str) -> None:
    shell = cluster.shell_of(HDFSD)
    assert "Live datanodes (2)" in shell.must("dfsadmin", "-report")
    assert shell.must("groups", "alice") == "alice : staff\n"
    shell.must("dfsadmin", "-fetchImage", str(cluster.local))
    for name in cluster.named("dn"):
        assert "Uptime" in shell.must("dfsadmin", "-getDatanodeInfo", cluster.at(name))
    refused = cluster.run_as(HDFSD, cluster.realm.ticket_cache("bob"), "dfs", "-ls", "/user/alice")
    assert "Permission denied: user=bob" in refused[1]


@pytest.mark.soak
def test_our_diagnosis_reaches_every_daemon(cluster: SecureCluster) -> None:
    """Only a NameNode's principal may call the JournalNodes."""
    ticket = cluster.realm.kinit("nn/localhost")
    report = json.loads(cluster.run_as(HDFSD, ticket, "doctor", "--json", "--timeout", "60")[1])
    assert report["notChecked"] == []
    assert [found for found in report["findings"] if "unreachable" in found["rule"]] == []
    said = cluster.run_as(HDFSD, ticket, "journal", "verify")[1]
    assert "On a majority (2 of 2)" in said
    assert "can't be read" not in said


def test_only_our_journalnode_tells_our_controller_when_it_heard_the_writer(
    cluster: SecureCluster,
) -> None:
    def takeover() -> dict[str, Any]:
        report = json.loads(cluster.shell_of(HDFSD).must("haadmin", "-explain", "--json"))
        return dict(report["namenodes"][0]["controller"]["takeover"])

    def with_answer() -> dict[str, Any] | None:
        return found if (found := takeover())["writer_silent_ms"] else None

    evidence = cluster.processes.wait_for("the answer of a JournalNode", with_answer)
    assert list(evidence["writer_silent_ms"]) == [cluster.at("jn1")]
    assert not evidence["has_witnesses"]


def test_the_standby_accepts_the_cookie_of_the_active(
    cluster: SecureCluster, active: str, need_program: Callable[[str, str], str]
) -> None:
    def get(namenode: str, *options: str) -> tuple[str, str]:
        url = f"https://{cluster.at(namenode, 'http')}/jmx?qry=*:name=NameNodeStatus,*"
        curl = [need_program("curl", "curl"), "-sS", "--noproxy", "*", "--cacert", cluster.ca_file]
        command = [*curl, "-w", "%{http_code}", *options, url]
        text = output_of(subprocess.run(command, capture_output=True, check=False))
        return text[-3:], text[:-3]

    jar, standby = str(cluster.local / f"cookies-{active}"), other_than(active)
    assert get(active, "--negotiate", "-u", ":", "-c", jar)[0] == "200"
    assert get(standby)[0] == "401"
    status, body = get(standby, "-b", jar)
    assert status == "200"
    assert json.loads(body)["beans"][0]["State"] == "standby"


def test_the_standby_uploads_its_checkpoint(cluster: SecureCluster, active: str) -> None:
    standby = other_than(active)
    newest = max({*cluster.images(active), *cluster.images(standby)})
    cluster.shell.must("dfs", "-mkdir", *(f"/many-{active}-{number}" for number in range(50)))
    roll_edits(cluster, active)
    cluster.processes.wait_for("an upload", lambda: max(cluster.images(active)) > newest)


def test_edits_and_delegation_tokens_reach_the_other_kind(
    cluster: SecureCluster, active: str
) -> None:
    """The standby can download the tokens only from the JournalNode of the other kind."""
    standby, marker = other_than(active), f"/downloaded-from-{active}"
    alice, bob = map(cluster.realm.ticket_cache, ("alice", "bob"))
    tokens = {kind: cluster.local / f"{active}-{kind}.token" for kind in (HADOOP, HDFSD)}
    for kind, token in tokens.items():
        code, said = cluster.run_as(kind, alice, "fetchdt", "--renewer", "bob", str(token))
        assert code == 0, said
    cluster.processes[standby].freeze()
    try:
        cluster.shell.must("dfs", *cluster.only(active), "-mkdir", marker)
        roll_edits(cluster, active)
        (segment,) = segments_with(cluster, standby.replace("nn", "jn"), marker)
        hidden = segment.rename(cluster.local / segment.name)
    finally:
        cluster.processes[standby].thaw()

    fail_over(cluster, standby)
    hidden.rename(segment)
    cluster.shell.must("dfs", "-test", "-d", marker)
    read = ("dfs", "-cat", "/user/alice/own")
    for client, token in zip(tokens, reversed(tokens.values()), strict=True):
        assert cluster.run_as(client, token, *read) == (0, "private")
        for action in ("--renew", "--cancel"):
            code, said = cluster.run_as(client, bob, "fetchdt", action, str(token))
            assert code == 0, said
        code, said = cluster.run_as(client, token, *read)
        assert code != 0
        assert "can't be found in cache" in said


@pytest.mark.soak
def test_a_killed_active_is_replaced_and_bootstrapped(cluster: SecureCluster, active: str) -> None:
    """The token in the image is valid at the NameNode that has loaded it."""
    token, standby = cluster.local / f"{active}-saved.token", other_than(active)
    cluster.kill(active)
    assert cluster.active() == standby
    cluster.wait_until_writable(standby)
    assert cluster.run_as(HDFSD, cluster.realm.ticket_cache("alice"), "fetchdt", str(token))[0] == 0
    cluster.save(standby)
    shutil.rmtree(cluster.directory(active))
    cluster.bootstrap(active, KINDS[active])
    fail_over(cluster, active)
    assert cluster.run_as(HADOOP, token, "dfs", "-cat", "/user/alice/own") == (0, "private")


@pytest.mark.soak
def test_journalnodes_download_missing_segments_from_each_other(cluster: SecureCluster) -> None:
    """This test stops the NameNodes, so it comes last."""
    active, journalnodes = cluster.active(), cluster.named("jn")
    for name in journalnodes:
        cluster.shell.must("dfs", "-mkdir", f"/lost-by-{name}")
        roll_edits(cluster, active)
    cluster.shell.must("dfs", "-mkdir", "/after-the-gaps")
    roll_edits(cluster, active)
    cluster.kill(*cluster.named("zkfc"), *cluster.named("nn"), *journalnodes)
    for name in journalnodes:
        (segment,) = segments_with(cluster, name, f"/lost-by-{name}")
        segment.unlink()
    cluster.hdfs_site["dfs.journalnode.enable.sync"] = "true"
    cluster.hdfs_site["dfs.journalnode.sync.interval"] = "1000"
    cluster.start(*journalnodes)
    cluster.processes.wait_for(
        "both segments",
        lambda: all(segments_with(cluster, name, f"/lost-by-{name}") for name in journalnodes),
    )
