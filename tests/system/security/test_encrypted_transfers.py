"""All of hdfsd's own clients with dfs.encrypt.data.transfer, and the start of a secure DataNode."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.base.config.protection.security import FALLBACK_KEY
from hdfsd.base.config.replicas.data_port import (
    AES_SUITE,
    ENCRYPT_KEY,
    PROTECTION_KEY,
    SUITES_KEY,
)
from hdfsd.testing.minicluster.realm import Realm
from tests.support.real.commands import run_hdfsd
from tests.support.real.deployments import defined
from tests.support.real.gateway import USER, Gateway, ask
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import free_ports

pytestmark = pytest.mark.system

BLOCK_BYTES = 1 << 20
DATA = os.urandom(2 * BLOCK_BYTES + 1000)
SIZE = ("--journalnodes", "1", "--datanodes", "2")
ENCRYPTED = {
    "dfs.block.access.token.enable": "true",
    ENCRYPT_KEY: "true",
    SUITES_KEY: AES_SUITE,
    "dfs.blocksize": BLOCK_BYTES,
}


@pytest.fixture(scope="module")
def encrypted(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster(*SIZE, keys=ENCRYPTED)


@pytest.fixture
def gateway(encrypted: MiniCluster, tmp_path: Path) -> Iterator[Gateway]:
    started = Gateway(encrypted.api.conf_dir, tmp_path, {})
    yield started
    started.stop()


def test_the_shell_and_replication(encrypted: MiniCluster) -> None:
    encrypted.must("dfs", "-Ddfs.replication=1", "-put", "-", "/shell", stdin=DATA)
    encrypted.must("dfs", "-appendToFile", "-", "/shell", stdin=b"more")
    assert "MD5-of-" in encrypted.must("dfs", "-checksum", "/shell")
    encrypted.must("dfs", "-setrep", "2", "/shell")
    encrypted.wait_for("a copy", lambda: len(encrypted.api.holders("/shell")) == 2)
    assert encrypted.hdfsd("dfs", "-cat", "/shell").stdout == DATA + b"more"


def test_webhdfs_on_a_datanode(encrypted: MiniCluster) -> None:
    port = encrypted.address(encrypted.ids("datanode")[0], "http").port
    target = f"/web?{USER}&namenoderpcaddress={encrypted.api.url.removeprefix('hdfs://')}&op="
    assert ask(port, "PUT", f"{target}CREATE", DATA)[0] == 201
    assert ask(port, "POST", f"{target}APPEND", b"more")[0] == 200
    assert ask(port, "GET", f"{target}OPEN")[2] == DATA + b"more"
    assert b"MD5-of-" in ask(port, "GET", f"{target}GETFILECHECKSUM")[2]


@pytest.mark.soak
def test_httpfs(encrypted: MiniCluster, gateway: Gateway) -> None:
    target, kind = f"/gateway?{USER}&op=", "application/octet-stream"
    assert gateway.ask("PUT", f"{target}CREATE&data=true", DATA, Content_Type=kind)[0] == 201
    assert gateway.ask("GET", f"{target}OPEN")[2] == DATA


def test_fsck_saves_the_remains_of_a_file(encrypted: MiniCluster) -> None:
    cluster = encrypted.api
    cluster.fs.pipe_file("/damaged", DATA)
    for holder in cluster.holders("/damaged", 2):
        holder.corrupt_replica("/damaged", 2)
    assert encrypted.hdfsd("dfs", "-Ddfs.client.retry.window.base=1", "-cat", "/damaged").returncode
    encrypted.run("fsck", "/damaged", "-move")
    assert cluster.fs.cat_file("/lost+found/damaged/0") == DATA[: 2 * BLOCK_BYTES]


@pytest.mark.soak
def test_open_files_outlive_their_tokens_and_keys(start_own_cluster: StartCluster) -> None:
    short = {"dfs.block.access.token.lifetime": "3s", "dfs.block.access.key.update.interval": "2s"}
    size = ("--journalnodes", "1", "--datanodes", "3")
    running = start_own_cluster(*size, keys=ENCRYPTED | short)
    cluster = running.api
    cluster.fs.pipe_file("/old", DATA)
    with (
        cluster.fs.open("/old", cache_type="none") as reading,
        cluster.fs.open("/new", "wb") as writing,
    ):
        writing.write(DATA)
        writing.flush()
        cluster.failover()

        def has_been_refused() -> bool:
            reading.seek(0)
            assert reading.read() == DATA
            return any("is expired" in running.log(node) for node in running.ids("datanode"))

        running.wait_for("an expired token", has_been_refused)
        cluster.datanodes[0].kill()
        writing.write(DATA)
    assert cluster.fs.cat_file("/new") == DATA * 2


@pytest.mark.soak
def test_a_secure_client_may_fall_back_to_a_cluster_with_only_tokens(
    start_own_cluster: StartCluster, realm: Realm
) -> None:
    cluster = start_own_cluster(*SMALL, keys={"dfs.block.access.token.enable": "true"})
    cluster.api.fs.pipe_file("/plain", b"data")
    keys = {
        "hadoop.security.authentication": "kerberos",
        "hdfsd.kerberos.krb5.conf": realm.krb5_conf,
        "hadoop.security.kerberos.ticket.cache.path": realm.kinit("alice"),
        FALLBACK_KEY: "true",
        PROTECTION_KEY: "privacy",
    }
    assert cluster.must("dfs", *defined(keys), "-cat", "/plain") == "data"


def test_a_secure_datanode_needs_safe_ports(realm: Realm, tmp_path: Path) -> None:
    keys = {
        "fs.defaultFS": f"hdfs://127.0.0.1:{free_ports(1)[0]}",
        "hadoop.security.authentication": "kerberos",
        "hdfsd.kerberos.krb5.conf": realm.krb5_conf,
        "dfs.block.access.token.enable": "true",
        "dfs.datanode.kerberos.principal": "dn/localhost",
        "dfs.datanode.keytab.file": realm.keytab("dn"),
        "dfs.datanode.data.dir": tmp_path,
        **{f"dfs.datanode.{kind}address": "127.0.0.1:0" for kind in ("", "http.", "ipc.")},
    }
    refused = run_hdfsd("datanode", *defined(keys))
    assert refused.returncode != 0
    assert f"due to incorrect config: set {PROTECTION_KEY}" in refused.stderr.decode()
    assert "set dfs.http.policy=HTTPS_ONLY" in refused.stderr.decode()
