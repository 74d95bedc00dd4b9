"""Mounts for several users, from fstab, of a mount table, and of a cluster that is lost."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.soak.seeds import soak_after
from tests.support.real.commands import HDFSD, output_of, run_hdfsd
from tests.support.real.deployments import SingleSite
from tests.support.real.loop_disks import LoopDisks
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.mounts import is_mounted, mounted, shell
from tests.support.real.processes import Process
from tests.support.real.trees import contents, root_of
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("fuse")]

HDFS_CLUSTER = {"journalnodes": 1, "datanodes": 1}


@pytest.mark.parametrize("is_secure", soak_after([True, False], 1))
def test_each_caller_has_only_their_own_rights(
    tmp_path: Path, request: pytest.FixtureRequest, is_secure: bool
) -> None:
    """The users daemon, bin and sys exist on every Debian. The proxy rules leave out sys."""
    if is_secure:
        request.getfixturevalue("kerberos")
    proxy = f"hadoop.proxyuser.{'hdfs' if is_secure else 'root'}"
    settings = PATIENT | {f"{proxy}.hosts": "*", f"{proxy}.users": "daemon,bin"}
    top = tmp_path / "top"
    with (
        Cluster(secure=is_secure, settings=settings, timeout=PATIENCE_S, **HDFS_CLUSTER) as cluster,
        mounted(cluster.env, "/", top, "allow_other,cache=1h"),
    ):
        shell("mkdir own; chown daemon own", top)
        shell("cd own; umask 77; mkdir in; echo secret | tee file in/file", top, user="daemon")
        shell("head -c 2M /dev/zero >own/large; sync own/large", top, user="daemon")
        assert cluster.fs.info("/own/file")["owner"] == "daemon"
        for script in ("cat own/file", "stat own/in/file", "ls own/in", "touch own/x"):
            shell(script, top, user="daemon")
            assert "Permission denied" in shell(script, top, user="bin", fails=True)
        assert "Permission denied" in shell("rm -f own/x", top, user="bin", fails=True)
        assert "Permission denied" in shell("ls", top, user="sys", fails=True)


def test_a_line_of_fstab_mounts_in_the_background(hdfs_cluster: Cluster, tmp_path: Path) -> None:
    hdfs_cluster.fs.pipe_file("/listed/file", b"hello")
    (top := tmp_path / "top").mkdir()
    line = f"{hdfs_cluster.url}/listed {top} fuse.hdfsd ro,_netdev,conf={hdfs_cluster.conf_dir} 0 0"
    (tmp_path / "fstab").write_text(f"{line}\n")
    # mount(8) ignores the caller's PATH, so the program is put into a private /usr/local/sbin.
    script = f"""mount -t tmpfs none /usr/local/sbin
        ln -s {Path(sys.executable).with_name("hdfsd")} /usr/local/sbin
        trap "umount top" EXIT
        mount -T fstab -a; mount -T fstab -a; grep -c {top} /proc/mounts
        cat top/file; touch top/new"""
    output = shell(f"unshare -m bash -ec '{script}'", tmp_path, fails=True)
    assert output == "1\nhellotouch: cannot touch 'top/new': Read-only file system\n"


def test_sigterm_stores_open_files_and_unmounts(hdfs_cluster: Cluster, tmp_path: Path) -> None:
    with mounted(hdfs_cluster.env, "/", top := tmp_path / "top") as process:
        file = os.open(top / "unfinished", os.O_WRONLY | os.O_CREAT)
        os.write(file, b"data")
        os.kill(process.pid, signal.SIGTERM)
        assert (process.wait(), is_mounted(top)) == (0, False)
        with suppress(OSError):
            os.close(file)
    assert hdfs_cluster.fs.cat_file("/unfinished") == b"data"


def test_a_failed_mount_says_why(hdfs_cluster: Cluster, tmp_path: Path) -> None:
    done = run_hdfsd("mount", "/missing", str(tmp_path), env=hdfs_cluster.env)
    assert (done.returncode, b"/missing is not a directory" in done.stderr) == (1, True)


@pytest.mark.soak
def test_closed_and_synced_files_survive_datanodes_that_do_not_sync_by_themselves(
    loop_disks: LoopDisks, tmp_path: Path
) -> None:
    """Hadoop's DataNodes are like that by default. The option of earlier releases is accepted."""
    disk, top, data = loop_disks.add(tmp_path / "data"), tmp_path / "top", os.urandom(2500 << 10)
    keys = {"dfs.datanode.synconclose": "false", "dfs.blocksize": "1m", "dfs.replication": 1}
    with SingleSite(tmp_path, keys) as site:

        def start_datanode() -> Process:
            command = [*loop_disks.enter, *HDFSD, "--config", site.conf_dir, "datanode"]
            process = site.processes.start("datanode", command)
            process.wait_for_port(site.ports["datanode"])
            return process

        site.create()
        datanode = start_datanode()
        with root_of(site.conf_dir) as root:
            wait_for("the DataNode", lambda: root.hdfs.capacity().remaining)
            disk.sync()
            with mounted({}, "/", top, f"conf={site.conf_dir},lazy_sync") as mount:
                (top / "closed").write_bytes(data)
                file = os.open(top / "synced", os.O_WRONLY | os.O_CREAT)
                os.write(file, data)
                os.fsync(file)
                mount.kill()
                with suppress(OSError):
                    os.close(file)
            assert "lazy_sync no longer has an effect" in mount.output()
            loop_disks.cut_power([datanode])
            start_datanode()
            site.must("debug", "recoverLease", "-path", "/synced", "-retries", "10")
            assert (contents(root) == {"closed": data, "synced": data}) is True


def test_a_mount_table(hdfs_cluster: Cluster, tmp_path: Path) -> None:
    output_of(run_hdfsd("dfs", "-mkdir", "/a", "/b", env=hdfs_cluster.env))
    links = (f"fs.viewfs.mounttable.t.link./data/{one}={hdfs_cluster.url}/{one}" for one in "ab")
    with mounted(hdfs_cluster.env, "viewfs://t/", tmp_path / "top", ",".join(links)):
        script = "echo moved >data/a/f; mv data/a/f data/b; df . >/dev/null; find -type f"
        assert shell(script, tmp_path / "top") == "./data/b/f\n"
    assert hdfs_cluster.fs.cat_file("/b/f") == b"moved\n"


def test_a_silent_cluster_gives_errors_and_can_be_unmounted(
    hdfs_cluster: Cluster, tmp_path: Path
) -> None:
    top = tmp_path / "top"
    hdfs_cluster.fs.pipe_file("/stored", b"data")
    with mounted(hdfs_cluster.env, "/", top, "timeout=8s") as process:
        reading = os.open(top / "stored", os.O_RDONLY)
        writing = os.open(top / "written", os.O_WRONLY | os.O_CREAT)
        os.write(writing, b"data")
        pids = [daemon.pid for daemon in (*hdfs_cluster.datanodes, *hdfs_cluster.namenodes)]
        try:
            for pid in pids:
                os.kill(pid, signal.SIGSTOP)
            with ThreadPoolExecutor() as pool:
                calls = (os.read, reading, 4), (os.close, writing), (os.listdir, top)
                futures = [pool.submit(*call) for call in calls]
            assert [type(future.exception()) for future in futures] == [TimeoutError] * 3
            os.close(reading)
            subprocess.run(["fusermount3", "-u", top], check=True)
            process.wait()
            assert not is_mounted(top)
        finally:
            for pid in pids:
                os.kill(pid, signal.SIGCONT)
    hdfs_cluster.wait_until_healthy()
