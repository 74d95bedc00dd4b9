"""The shell, fsspec, WebHDFS and HttpFS with erasure-coded files, in a secure cluster with a KMS.

tests/interop/hdfs_clients/test_striped_shells.py compares the shell with Hadoop's.
"""

from __future__ import annotations

import errno
import json
import random
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.ports import free_ports
from tests.support.real.processes import Processes
from tests.support.real.units import check_units, located_blocks
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("kerberos")]

BLOCK_BYTES = 1 << 20
DATA = random.Random(7).randbytes(3 * BLOCK_BYTES + 20_001)
SETTINGS = {"dfs.blocksize": BLOCK_BYTES, "dfs.namenode.redundancy.interval.seconds": "1h"}


@pytest.fixture(scope="module")
def cluster(kerberos: None) -> Iterator[Cluster]:
    with Cluster(
        secure=True,
        kms=True,
        erasure_coding="RS-3-2-64k",
        journalnodes=1,
        settings=PATIENT | SETTINGS,
        timeout=PATIENCE_S,
    ) as started:
        yield started


def run(cluster: Cluster, *words: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
    return run_hdfsd(*words, env=cluster.env, stdin=stdin)


def written(cluster: Cluster, path: str) -> None:
    """Writes DATA, and waits until the NameNode knows all units of its first group."""
    cluster.fs.pipe_file(path, DATA)
    wait_for("five units", lambda: len(located_blocks(cluster, path).blocks[0].locs) == 5)


def test_fsspec_writes_appends_and_seeks(cluster: Cluster) -> None:
    fs = cluster.fs
    with fs.open("/f", "wb") as file:
        file.write(DATA[:7])
        file.flush()
        file.write(DATA[7:100_000])
    with fs.open("/f", "ab") as file:
        assert file.tell() == 100_000
        file.write(DATA[100_000:])
    check_units(cluster, "/f", DATA)
    with fs.open("/f", block_size=1000) as file:
        for at in (99_990, 0, len(DATA) - 10):
            file.seek(at)
            assert file.read(70_000) == DATA[at : at + 70_000]
    with pytest.raises(OSError, match="has no replication") as refused:
        fs.set_replication("/f", 2)
    assert refused.value.errno == errno.ENOTSUP


def test_a_replacement_is_striped_too(cluster: Cluster) -> None:
    cluster.fs.pipe("/replaced", b"old", permission=0o640)
    cluster.fs.pipe("/replaced", DATA)
    check_units(cluster, "/replaced", DATA)
    assert cluster.fs.info("/replaced")["mode"] == 0o100640


def test_a_reader_stops_before_the_group_that_is_being_written(cluster: Cluster) -> None:
    with cluster.fs.open("/open", "wb") as file:
        file.write(DATA + DATA[:BLOCK_BYTES])
        wait_for("the first group", lambda: cluster.fs.cat_file("/open") == DATA[: 3 * BLOCK_BYTES])


def test_chunks_that_do_not_fit_the_cells_leave_no_file(cluster: Cluster) -> None:
    sizes = ("-Ddfs.bytes-per-checksum=131072", "-put", "-d", "-", "/unfit")
    done = run(cluster, "dfs", *sizes, stdin=b"text")
    assert (done.returncode != 0, cluster.fs.exists("/unfit")) == (True, False)
    assert b"must divide the cell size of RS-3-2-64k" in done.stderr


def test_the_shell_in_an_encryption_zone(cluster: Cluster) -> None:
    cluster.fs.mkdir("/z")
    output_of(run(cluster, "key", "create", "k"))
    output_of(run(cluster, "crypto", "-createZone", "-keyName", "k", "-path", "/z"))
    output_of(run(cluster, "dfs", "-put", "-", "/z/f", stdin=DATA[:70_001]))
    output_of(run(cluster, "dfs", "-appendToFile", "-n", "-", "/z/f", stdin=DATA[70_001:]))
    stored = cluster.fs.cat_file("/.reserved/raw/z/f")
    assert stored[:100] != DATA[:100]
    check_units(cluster, "/z/f", stored)
    wait_for("verifyEC", lambda: run(cluster, "debug", "verifyEC", "-file", "/z/f").returncode == 0)
    cluster.holders("/z/f", 1, unit=1)[0].lose_replica("/z/f", 1)
    assert run(cluster, "dfs", "-cat", "/z/f").stdout == DATA
    assert cluster.fs.cat_file("/z/f", 140_003, 140_100) == DATA[140_003:140_100]


@pytest.mark.parametrize("server", ["webhdfs", pytest.param("httpfs", marks=pytest.mark.soak)])
def test_curl(
    cluster: Cluster,
    server: str,
    processes: Processes,
    need_program: Callable[[str, str], str],
    tmp_path: Path,
) -> None:
    root, path = cluster.webhdfs_url, f"/user/bob/{server}"
    if server == "httpfs":
        (port,) = free_ports(1)
        words = ("--config", cluster.conf_dir, "httpfs", f"-Dhttpfs.http.port={port}")
        processes.hdfsd("httpfs", *words).wait_for_port(port)
        root = f"https://localhost:{port}"

    def curl(query: str, *options: str) -> bytes:
        command = [need_program("curl", "curl"), "-sSL", "--negotiate", "-u", ":", *options]
        url = f"{root}/webhdfs/v1{path}?{query}"
        return subprocess.check_output([*command, url], env=cluster.user("bob").env)

    (tmp_path / "data").write_bytes(DATA)
    binary = ("-H", "Content-Type: application/octet-stream")
    curl("op=CREATE", "-f", "-T", str(tmp_path / "data"), *binary)
    check_units(cluster, path, DATA)
    wait_for("five units", lambda: len(located_blocks(cluster, path).blocks[0].locs) == 5)
    checksum = json.loads(curl("op=GETFILECHECKSUM"))["FileChecksum"]["bytes"]
    assert checksum[:56] in output_of(run(cluster, "dfs", "-checksum", path))
    assert b"UnsupportedOperationException" in curl("op=APPEND", "-d", "more", *binary)
    for unit in (0, 3):
        cluster.holders(path, unit=unit)[0].corrupt_replica(path)
    assert curl("op=OPEN") == DATA
    start = 3 * BLOCK_BYTES - 5
    assert curl(f"op=OPEN&offset={start}&length=10") == DATA[start : start + 10]


def test_a_frozen_datanode_does_not_stop_a_read(cluster: Cluster) -> None:
    """The time-out of the connection is longer than that of the command."""
    written(cluster, "/frozen")
    limits = ("-Ddfs.client.socket-timeout=3600000", "-Dhdfsd.client.read.striped.slow.timeout=300")
    with cluster.holders("/frozen", unit=1)[0].freeze():
        assert run(cluster, "dfs", *limits, "-cat", "/frozen").stdout == DATA


@pytest.mark.soak
def test_fsck_saves_the_groups_that_are_left(cluster: Cluster) -> None:
    written(cluster, "/damaged")
    for unit in (0, 1, 2):
        cluster.holders("/damaged", unit=unit)[0].corrupt_replica("/damaged")
    done = run(cluster, "dfs", "-Ddfs.client.retry.window.base=1", "-cat", "/damaged")
    assert (done.returncode, done.stdout) == (1, b"")
    run(cluster, "fsck", "/damaged", "-move")
    saved = cluster.fs.cat(cluster.fs.find("/lost+found/damaged"))
    assert b"".join(saved.values()) == DATA[3 * BLOCK_BYTES :]


def test_a_write_survives_a_failover_and_a_dead_datanode(cluster: Cluster) -> None:
    """The new active gives the remaining units their new generation stamp."""
    data = DATA * 8
    with ExitStack() as faults:
        with cluster.fs.open("/long", "wb", block_size=16 * BLOCK_BYTES) as file:
            file.write(data[:BLOCK_BYTES])
            (before,) = located_blocks(cluster, "/long").blocks
            cluster.failover()
            faults.enter_context(cluster.datanodes[0].kill())
            file.write(data[BLOCK_BYTES:])
        (after,) = located_blocks(cluster, "/long").blocks
        assert after.b.generationStamp > before.b.generationStamp
        check_units(cluster, "/long", data, missing=1)
    cluster.wait_until_healthy()
    assert cluster.fs.cat_file("/long") == data


@pytest.mark.soak
def test_a_restart_for_an_upgrade_costs_no_unit(cluster: Cluster) -> None:
    data, node = DATA * 8, cluster.datanodes[0]
    with cluster.fs.open("/upgrade", "wb", block_size=16 * BLOCK_BYTES) as file:
        file.write(data[:BLOCK_BYTES])
        pid = node.pid
        output_of(run(cluster, "dfsadmin", "-shutdownDatanode", str(node.address), "upgrade"))
        wait_for("the end of the DataNode", lambda: node.pid != pid)
        node.start()
        file.write(data[BLOCK_BYTES:])
    check_units(cluster, "/upgrade", data)


@pytest.mark.soak
def test_a_writer_that_has_lost_its_lease_fails_and_leaves_whole_stripes(cluster: Cluster) -> None:
    cluster.wait_until_healthy()
    with pytest.raises(OSError, match="/taken"), cluster.fs.open("/taken", "wb") as file:
        file.write(DATA + DATA[:BLOCK_BYTES])
        cluster.expire_lease("/taken").heal()
        file.write(DATA)
    length = cluster.fs.size("/taken")
    assert (length >= 3 * BLOCK_BYTES, length % (3 << 16)) == (True, 0)
    check_units(cluster, "/taken", (DATA * 2)[:length])


def test_the_shell_warns_of_a_group_without_spare_units_or_fails(cluster: Cluster) -> None:
    """One more loss destroys such a group (HDFS-17365)."""
    with cluster.datanodes[0].kill(), cluster.datanodes[1].kill():
        done = run(cluster, "dfs", "-put", "-", "/risky", stdin=DATA)
        assert done.returncode == 0
        assert b"at high risk of losing data" in done.stderr
        check_units(cluster, "/risky", DATA, missing=2)
        strict = "-Ddfs.client.ec.write.failed.blocks.tolerated=1"
        done = run(cluster, "dfs", strict, "-put", "-", "/refused", stdin=DATA)
        assert done.returncode == 1
        assert b"the number of failed blocks = 2 > " in done.stderr
        assert cluster.fs.glob("/refused*") == []
