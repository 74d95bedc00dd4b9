"""Hadoop's tools, Java's client and hdfs-native with delegation tokens of hdfsd."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.io.security.held_tokens import read_token_file
from hdfsd.protocol.security.tokens.token_files import PROTOBUF, token_file
from hdfsd.testing import Cluster
from tests.interop.hadoop import Hadoop
from tests.interop.hdfs_clients.other_clients import OtherClient, ask_all, directory_of
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mini_cluster import StartCluster
from tests.support.real.token_holders import fetched, holder_of, token_cluster

pytestmark = [pytest.mark.interop, pytest.mark.usefixtures("kerberos")]

FETCHDT = "org.apache.hadoop.hdfs.tools.DelegationTokenFetcher"
DTUTIL = "org.apache.hadoop.security.token.DtUtilShell"
OIV = "org.apache.hadoop.hdfs.tools.offlineImageViewer.OfflineImageViewerPB"
OEV = "org.apache.hadoop.hdfs.tools.offlineEditsViewer.OfflineEditsViewer"


@pytest.fixture(scope="module")
def secure(kerberos: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with token_cluster(tmp_path_factory.mktemp("tokens")) as cluster:
        yield cluster


def java(hadoop: Hadoop, cluster: Cluster, main_class: str, *words: object) -> str:
    """Runs one of Hadoop's tools as alice, and returns its output."""
    command = hadoop.command(cluster.conf_dir, main_class, *map(str, words))
    env = cluster.user("alice").env
    return output_of(subprocess.run(command, env=env, capture_output=True, check=False))


def test_clients_with_a_token_alone_work_through_a_failover(
    secure: Cluster, hadoop: Hadoop, tmp_path: Path
) -> None:
    path = fetched(secure, tmp_path / "token")
    kinds = ("java", "hdfs_native")
    clients = [OtherClient(kind, hadoop, holder_of(secure, path)) for kind in kinds]
    for kind in kinds:
        secure.fs.makedirs(directory_of(kind))
        secure.fs.chown(directory_of(kind), "alice")
    for command in ("connect", "write before text"):
        assert ask_all(clients, command) == dict.fromkeys(kinds, "ok")
    secure.failover()
    assert ask_all(clients, "read before") == dict.fromkeys(kinds, "ok text")
    assert ask_all(clients, "write after text") == dict.fromkeys(kinds, "ok")
    assert {secure.fs.info(f"{directory_of(kind)}/after")["owner"] for kind in kinds} == {"alice"}


@pytest.mark.soak
def test_each_reads_the_files_of_the_other_and_prints_the_same(
    secure: Cluster, hadoop: Hadoop, tmp_path: Path
) -> None:
    theirs, ours = tmp_path / "theirs", tmp_path / "ours"
    java(hadoop, secure, FETCHDT, "--renewer", "alice", theirs)
    ours.write_bytes(token_file(read_token_file(str(theirs)), PROTOBUF))
    for options in (["--print"], ["--print", "--verbose"]):
        shown = output_of(run_hdfsd("fetchdt", *options, str(theirs), env=secure.env))
        assert shown == java(hadoop, secure, FETCHDT, *options, ours)

    java(hadoop, secure, DTUTIL, "append", "-format", "protobuf", theirs)
    assert theirs.read_bytes() == ours.read_bytes()
    output_of(run_hdfsd("dfs", "-ls", "/", env=holder_of(secure, theirs)))

    fetched(secure, theirs, "--renewer", "alice")  # Java has left a checksum of the old content.
    for action in ("--renew", "--cancel"):
        java(hadoop, secure, FETCHDT, action, theirs)
    assert b"can't be found" in run_hdfsd("dfs", "-ls", "/", env=holder_of(secure, theirs)).stderr


@pytest.mark.soak
def test_hadoops_viewers_show_our_tokens(secure: Cluster, hadoop: Hadoop, tmp_path: Path) -> None:
    fetched(secure, tmp_path / "token", "--renewer", "viewer")
    for words in (("-safemode", "enter"), ("-saveNamespace",), ("-safemode", "leave")):
        output_of(run_hdfsd("dfsadmin", *words, env=secure.env))
    current = Path(secure.active.dirs[0], "current")
    image, edits = max(current.glob("fsimage_*[0-9].md5")), max(current.glob("edits_0*"))
    shown = java(hadoop, secure, OIV, "-p", "XML", "-i", image.with_suffix(""))
    assert "<owner>alice@HDFSD.TEST</owner><renewer>viewer</renewer>" in shown
    assert "<delegationKey><id>1</id>" in shown
    java(hadoop, secure, OEV, "-i", edits, "-o", tmp_path / "edits.xml")
    assert "<RENEWER>viewer</RENEWER>" in (tmp_path / "edits.xml").read_text()


@pytest.mark.soak
def test_java_goes_past_an_observer_that_does_not_know_the_token_yet(
    start_own_cluster: StartCluster, hadoop: Hadoop, tmp_path: Path
) -> None:
    keys = {
        "dfs.namenode.delegation.token.always-use": "true",
        "dfs.namenode.state.context.enabled": "true",
        "dfs.ha.tail-edits.period": "1h",
        "dfs.ha.tail-edits.in-progress": "false",
    }
    cluster = start_own_cluster("--namenodes", "3", "--datanodes", "1", keys=keys)
    words = ("haadmin", "-transitionToObserver", "-forcemanual", "nn3")
    output_of(cluster.hdfsd(*words, stdin=b"y\n"))
    path = tmp_path / "token"
    cluster.must("fetchdt", str(path))
    provider = "org.apache.hadoop.hdfs.server.namenode.ha.ObserverReadProxyProvider"
    command = hadoop.command(
        cluster.conf_dir,
        "org.apache.hadoop.fs.FsShell",
        f"-Ddfs.client.failover.proxy.provider.hdfsd={provider}",
        "-Ddfs.ha.namenodes.hdfsd=nn3,nn1,nn2",
        *("-ls", "-d", "/"),
    )
    holder = cluster.env() | {"HADOOP_TOKEN_FILE_LOCATION": str(path)}
    output_of(subprocess.run(command, env=holder, capture_output=True, check=False))
    assert "may lack the newest edits" in cluster.log("nn3")
