"""Each fault of hdfsd.testing, as hdfs-native and HTTP clients see it, and its healing."""

from __future__ import annotations

import json
import os
import socket
import time
from pathlib import PurePosixPath
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest
from hdfs_native import Client, WriteOptions

from hdfsd.base.errors import OutcomeUnknown
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from hdfsd.testing import Cluster, ClusterError, ClusterTimeout, Daemon
from tests.support.real.mini_cluster import FINDS_FROZEN
from tests.support.real.probes import bean_at
from tests.support.real.rpc_calls import call
from tests.support.waiting import wait_for
from tests.system.witnesses import client_of, read_whole

pytestmark = pytest.mark.system

HDFS_CLUSTER = {"volumes": 2, "settings": FINDS_FROZEN}
DATA = os.urandom(70_000)


@pytest.fixture
def client(hdfs_cluster: Cluster) -> Client:
    return client_of(hdfs_cluster)


def write(client: Client, path: object, replication: int = 3) -> None:
    with client.create(str(path), WriteOptions(replication=replication)) as file:
        file.write(DATA)


def webhdfs(url: str, path: object, op: str, method: str = "GET") -> Any:
    request = Request(f"{url}/webhdfs/v1{path}?op={op}&user.name=someone", method=method)
    with urlopen(request) as reply:
        return json.load(reply)


def bean(daemon: Daemon, name: str) -> Any:
    return bean_at(daemon.http_url, f"Hadoop:service=*,name={name}")


@pytest.mark.parametrize("how", ["kill", "stop"])
def test_an_ended_namenode_stays_down_until_it_is_started(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client, how: str
) -> None:
    old = hdfs_cluster.active
    had_stopped = old.log_path.read_text().count("SHUTDOWN_MSG")
    getattr(old, how)()
    assert hdfs_cluster.wait_for_active() is not old
    write(client, hdfs_tmp_path / "a")
    assert (old.state, old.pid) == ("stopped", None)
    assert old.log_path.read_text().count("SHUTDOWN_MSG") - had_stopped == (how == "stop")
    with pytest.raises(ClusterError, match="is down"):
        old.freeze()

    old.start()
    assert hdfs_cluster.faults == []
    assert hdfs_cluster.failover(old) is old
    status = webhdfs(old.http_url, hdfs_tmp_path / "a", "GETFILESTATUS")
    assert status["FileStatus"]["length"] == len(DATA)


def test_a_frozen_namenode_is_replaced(hdfs_cluster: Cluster) -> None:
    old = hdfs_cluster.active
    with old.freeze():
        assert old.state == "frozen"
        assert hdfs_cluster.wait_for_active() is not old
    old.wait_for_state("standby")


def test_a_partitioned_namenode_is_replaced_and_stays_cut_off_after_a_restart(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client
) -> None:
    old = hdfs_cluster.active
    host, port = old.address.split(":")
    with socket.create_connection((host, int(port))) as earlier:
        assert old.state == "active"  # By now the NameNode has accepted the earlier connection.
        fault = old.partition()
        assert earlier.recv(1) == b""
    assert hdfs_cluster.wait_for_active() is not old
    write(client, hdfs_tmp_path / "a")
    with pytest.raises(OSError, match=r"reset|closed connection|Broken pipe"):
        urlopen(f"{old.http_url}/jmx")

    old.kill().heal()
    wait_for("the restart", lambda: old.state == "unreachable")
    fault.heal()
    old.wait_for_state("standby")


def test_a_partitioned_datanode_neither_sends_heartbeats_nor_gets_replicas(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client
) -> None:
    cut, *others = hdfs_cluster.datanodes

    def silences_s() -> list[int]:
        nodes = json.loads(bean(hdfs_cluster.active, "NameNodeInfo")["LiveNodes"])
        return [node["lastContact"] for node in nodes.values() if node["infoAddr"] in cut.http_url]

    with cut.partition():
        hdfs_cluster.fs.pipe_file(hdfs_tmp_path / "a", DATA)
        assert hdfs_cluster.holders(hdfs_tmp_path / "a") == others
        wait_for("missing heartbeats", lambda: silences_s()[0] >= 2)
    wait_for("the third replica", lambda: cut in hdfs_cluster.holders(hdfs_tmp_path / "a"))
    assert read_whole(client, str(hdfs_tmp_path / "a")) == DATA


def test_a_delay_holds_calls_requests_and_transfers_back(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client
) -> None:
    path, namenode = str(hdfs_tmp_path / "a"), hdfs_cluster.active
    write(client, path, replication=1)
    (datanode,) = hdfs_cluster.holders(path)
    for daemon, request in (
        (namenode, lambda: client.get_file_info(path)),
        (namenode, lambda: webhdfs(namenode.http_url, path, "GETFILESTATUS")),
        (datanode, lambda: read_whole(client, path)),
    ):
        with daemon.delay(0.3):
            began = time.monotonic()
            assert request()
            assert time.monotonic() - began >= 0.29  # No load can break a lower bound.


def test_a_call_whose_reply_is_dropped_has_been_carried_out(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client
) -> None:
    active, path = hdfs_cluster.active, str(hdfs_tmp_path / "d")
    fault = active.drop_replies("mkdirs")
    request = client_namenode.MkdirsRequestProto(
        src=path, createParent=True, masked={"perm": 0o755}
    )
    with pytest.raises(OutcomeUnknown):
        call(Address.parse(active.address), CLIENT_PROTOCOL, "mkdirs", request)
    assert fault.hits == 1
    assert client.get_file_info(path).isdir

    fault = active.drop_replies("rename2", count=2)
    hdfs_cluster.fs.mv(path, f"{path}2")  # The NameNode recognises the repeated call.
    assert (fault.hits, hdfs_cluster.fs.ls(hdfs_tmp_path, detail=False)) == (2, [f"{path}2"])


def test_the_next_calls_fail_with_the_chosen_exception(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client
) -> None:
    path = str(hdfs_tmp_path / "d")
    fault = hdfs_cluster.active.fail_calls(
        "mkdirs", "AccessControlException", message="not today", count=2
    )
    for _ in range(2):
        assert not hdfs_cluster.fs.exists(path)
        with pytest.raises(Exception, match=r"security\.AccessControlException.*not today"):
            client.mkdirs(path)
    client.mkdirs(path)
    assert fault.hits == 2


@pytest.mark.parametrize("how", ["corrupt_replica", "lose_replica"])
def test_a_damaged_replica_cannot_be_read_until_it_is_healed(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client, how: str
) -> None:
    path = str(hdfs_tmp_path / "a")
    write(client, path, replication=1)
    (holder,) = hdfs_cluster.holders(path)
    with getattr(holder, how)(path):
        with pytest.raises(Exception, match=r"(?i)checksum|replica|datanode"):
            read_whole(client, path)
    hdfs_cluster.wait_until_healthy()
    assert hdfs_cluster.fs.cat_file(path) == DATA
    other = next(node for node in hdfs_cluster.datanodes if node is not holder)
    with pytest.raises(ClusterError, match="has no finalized replica"):
        getattr(other, how)(path)


def test_full_volumes_take_no_data_but_are_still_read(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client
) -> None:
    write(client, hdfs_tmp_path / "old")
    for node in hdfs_cluster.datanodes:
        node.fill_volume()
    wait_for("no space", lambda: bean(hdfs_cluster.active, "NameNodeInfo")["Free"] == 0)
    with pytest.raises(OSError, match="could only be written to 0"):
        hdfs_cluster.fs.pipe_file(hdfs_tmp_path / "refused", DATA)
    assert read_whole(client, str(hdfs_tmp_path / "old")) == DATA
    hdfs_cluster.heal()
    write(client, hdfs_tmp_path / "new")


def test_a_failed_volume_stops_its_datanode_and_has_its_data_after_the_repair(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client
) -> None:
    path = str(hdfs_tmp_path / "a")
    write(client, path, replication=1)
    (node,) = hdfs_cluster.holders(path)
    with node.fail_volume(1):
        wait_for("the end", lambda: "due to failed volumes" in node.log_path.read_text())
        assert f"Input/output error: '{node.dirs[1]}'" in hdfs_cluster.last_warnings()
    hdfs_cluster.wait_until_healthy()
    assert bean(node, "FSDatasetState*")["NumFailedVolumes"] == 0
    assert hdfs_cluster.fs.cat_file(path) == DATA


def test_safe_mode_refuses_changes_also_after_a_failover(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath
) -> None:
    with hdfs_cluster.enter_safe_mode():
        with pytest.raises(HTTPError) as refused:
            webhdfs(hdfs_cluster.webhdfs_url, hdfs_tmp_path / "d", "MKDIRS", "PUT")
        with refused.value as reply:
            assert json.load(reply)["RemoteException"]["exception"] == "SafeModeException"
        assert bean(hdfs_cluster.standby, "NameNodeInfo")["Safemode"]
    assert webhdfs(hdfs_cluster.webhdfs_url, hdfs_tmp_path / "d", "MKDIRS", "PUT")["boolean"]


def test_a_writer_loses_its_file_with_its_lease(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, client: Client
) -> None:
    path = str(hdfs_tmp_path / "a")
    file = hdfs_cluster.fs.open(path, "wb")
    file.write(DATA)
    file.flush()
    hdfs_cluster.expire_lease(path).heal()
    with pytest.raises(OSError, match=r"(?i)lease|not open|pipeline"):
        file.close()
    with client.append(path) as appended:
        appended.write(b"more")
    assert read_whole(client, path) == DATA + b"more"
    with pytest.raises(ClusterError, match="is not open for writing"):
        hdfs_cluster.expire_lease(path)


def test_mistakes_are_refused_and_leave_no_fault(hdfs_cluster: Cluster) -> None:
    namenode, datanode = hdfs_cluster.active, hdfs_cluster.datanodes[0]
    for mistake, message in (
        (lambda: namenode.fail_calls("mkdir"), "similar names: mkdirs"),
        (lambda: datanode.drop_replies("mkdirs"), "dn1 serves no method"),
        (lambda: namenode.fail_calls("mkdirs", "Oops"), "not a known exception"),
        (lambda: namenode.drop_replies("mkdirs", count=0), "at least 1"),
        (lambda: namenode.delay(float("nan")), "above 0"),
        (lambda: datanode.fill_volume(2), "volumes 0 to 1"),
        (lambda: datanode.lose_replica("/missing"), "does not exist"),
        (lambda: hdfs_cluster.failover("dn1"), "not a NameNode"),
        (lambda: hdfs_cluster["dn9"], "there are jn1"),
        (lambda: hdfs_cluster.chaos(1, kinds=["flood"]), "choose among kill"),
    ):
        with pytest.raises(ClusterError, match=message):
            mistake()
    with pytest.raises(ClusterTimeout, match="dn1 to be frozen"):
        datanode.wait_for_state("frozen", timeout=0)
    assert hdfs_cluster.faults == []
