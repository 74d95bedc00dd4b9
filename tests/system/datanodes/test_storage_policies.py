"""`hdfsd sps` through a failover and in secure mode, and the life of a LAZY_PERSIST file."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from hdfsd.testing import Cluster
from tests.support.real.commands import run_hdfsd
from tests.support.real.deployments import must
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.processes import Processes
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.soak]

SETTINGS = {
    "dfs.storage.policy.satisfier.mode": "external",
    "dfs.storage.policy.satisfier.recheck.timeout.millis": 500,
    "dfs.storage.policy.satisfier.retry.max.attempts": 1000,
    "dfs.heartbeat.interval": "250ms",
    "dfs.namenode.redundancy.interval.seconds": "250ms",
}


def new_cluster(directory: Path, types: Any, settings: dict[str, Any], **options: Any) -> Cluster:
    return Cluster(
        directory=directory / "cluster",
        journalnodes=1,
        storage_types=types,
        settings=PATIENT | SETTINGS | settings,
        timeout=PATIENCE_S,
        **options,
    )


def types_of(cluster: Cluster, path: str) -> list[str]:
    report = must(cluster, "fsck", path, "-files", "-blocks", "-locations")
    return sorted(re.findall(r"DatanodeInfoWithStorage\[[^]]*,(\w+)\]", report))


def ask_for(cluster: Cluster, path: str, policy: str) -> None:
    must(cluster, "storagepolicies", "-setStoragePolicy", "-path", path, "-policy", policy)
    must(cluster, "storagepolicies", "-satisfyStoragePolicy", "-path", path)


def is_done(cluster: Cluster, path: str) -> bool:
    return "hdfs.sps" not in must(cluster, "dfs", "-getfattr", "-d", path)


def test_requests_survive_a_failover_and_a_new_satisfier(
    tmp_path: Path, processes: Processes
) -> None:
    with new_cluster(tmp_path, ["DISK", "ARCHIVE"], {}) as cluster:
        for path in ("/before", "/after", "/stuck"):
            cluster.fs.pipe_file(path, b"text")
        ask_for(cluster, "/before", "COLD")
        cluster.active.kill()
        cluster.wait_for_active()
        ask_for(cluster, "/stuck", "ALL_SSD")
        first = processes.hdfsd("first", "sps", env=cluster.env)
        first.wait_for("/before", lambda: is_done(cluster, "/before"))
        assert types_of(cluster, "/before") == ["ARCHIVE"] * 3
        refused = run_hdfsd("sps", env=cluster.env)
        assert refused.returncode == 252
        assert b"Another ExternalStoragePolicySatisfier is running." in refused.stdout

        cluster.heal()
        cluster.failover()
        ask_for(cluster, "/after", "WARM")
        first.wait_for("/after", lambda: is_done(cluster, "/after"))
        assert types_of(cluster, "/after") == ["ARCHIVE", "ARCHIVE", "DISK"]

        first.stop()
        assert not is_done(cluster, "/stuck")
        once = "-Ddfs.storage.policy.satisfier.retry.max.attempts=0"
        second = processes.hdfsd("second", "sps", once, env=cluster.env)
        second.wait_for_output("giving up on inode")
        assert is_done(cluster, "/stuck")
        second.stop()


@pytest.mark.usefixtures("kerberos")
def test_a_satisfier_with_a_keytab(tmp_path: Path, processes: Processes) -> None:
    default = {"dfs.storage.default.policy": "ALL_SSD"}
    with new_cluster(tmp_path, ["SSD", "ARCHIVE"], default, secure=True) as cluster:
        cluster.fs.pipe_file("/f", b"text")
        wait_for("the default policy", lambda: types_of(cluster, "/f") == ["SSD"] * 3)
        ask_for(cluster, "/f", "COLD")
        superuser = cluster.user("hdfs")
        words = (
            f"-Ddfs.storage.policy.satisfier.keytab.file={superuser.keytab}",
            f"-Ddfs.storage.policy.satisfier.kerberos.principal={superuser.principal}",
        )
        without_ticket = {**cluster.env, "KRB5CCNAME": f"FILE:{tmp_path}/none"}
        satisfier = processes.hdfsd("sps", "sps", *words, env=without_ticket)
        satisfier.wait_for("/f", lambda: is_done(cluster, "/f"))
        assert types_of(cluster, "/f") == ["ARCHIVE"] * 3
        satisfier.stop()


def test_a_lazy_persist_file_is_in_memory_and_is_deleted_once_lost(tmp_path: Path) -> None:
    settings = {
        "dfs.datanode.lazywriter.interval.sec": 3600,
        "dfs.datanode.max.locked.memory": "1m",
        "dfs.blocksize": 65536,
        "dfs.namenode.fs-limits.min-block-size": 0,
        "dfs.namenode.lazypersist.file.scrub.interval.sec": 1,
    }
    with new_cluster(tmp_path, ["DISK", "RAM_DISK"], settings, datanodes=1) as cluster:
        (tmp_path / "f").write_text("text")
        must(cluster, "dfs", "-put", "-l", str(tmp_path / "f"), "/lazy")
        must(cluster, "dfs", "-put", str(tmp_path / "f"), "/usual")
        assert (types_of(cluster, "/lazy"), types_of(cluster, "/usual")) == (["RAM_DISK"], ["DISK"])
        node = cluster.datanodes[0]
        node.kill()
        for directory in node.dirs:
            for file in Path(directory).glob("current/BP-*/current/**/blk_*"):
                file.unlink()
        node.start()
        wait_for("the deletion", lambda: "/lazy" not in must(cluster, "dfs", "-ls", "/"))
        assert "/usual" in must(cluster, "dfs", "-ls", "/")
