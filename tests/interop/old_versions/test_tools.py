"""hdfsd's commands, fsspec and the mount against daemons of Hadoop 2.7 to 3.3."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.java.versions import is_older
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.fsspec.filesystem import HdfsdFileSystem
from hdfsd.io.site import read_configuration
from hdfsd.tools.copying.handles import HdfsHandle, plain_file
from hdfsd.tools.copying.places import Clients, Place
from hdfsd.tools.mirror.open_files import open_files_in, take_snapshot
from tests.interop.clusters import Cluster
from tests.interop.hadoop import HADOOP
from tests.interop.old_versions.copies import copy_and_mirror_twice
from tests.interop.old_versions.releases import VERSIONS, OldHaCluster, OldSingleCluster, old_hadoop
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mounts import mounted, shell

pytestmark = [pytest.mark.interop, pytest.mark.timeout(900)]

WORKING = (
    ("dfs -cp -ptopax /a/f /a/g", ""),
    ("dfs -ls /a/g", "r--+"),
    ("dfs -checksum /a/f", "MD5-of-0MD5-of-512CRC32C"),
    ("dfs -count -e /a/f", "Replicated"),
    ("dfs -Dfs.trash.interval=5 -rm /a/g", ""),
    ("dfsadmin -setSpaceQuota 1g -storageType SSD /a", ""),
    ("dfs -count -u -t SSD /a", "1073741824"),
    ("distcp -update -prbugpcaxte /a /b", ""),
    ("mirror --once /a /m", ""),
    ("dfs -getfacl /m/f", "user:x:r--"),
    ("dfsadmin -provisionSnapshotTrash /a", "/a/.Trash"),
    ("dfsadmin -report", "Live datanodes (1)"),
    ("dfsadmin -upgrade query", "Upgrade finalized"),
    ("balancer", "The cluster is balanced"),
    ("backup create {work}/backup", "is intact"),
)
"""Commands that work with every version, and a part of their output."""
THROUGH_WEBHDFS = (
    ("dfs -cp {web}/a/f {web}/a/w", ""),
    ("dfs -setrep -w 1 {web}/a/w", "done"),
    ("dfs -count -u -t SSD {web}/a", "1073741824"),
    ("dfs -Dfs.trash.interval=5 -rm {web}/a/w", ""),
)
NEEDING = (
    ("dfs -du -x /a", "2.8"),
    ("dfs -count -s /a", "2.8"),
    ("dfsadmin -safemode forceExit", "2.8"),
    ("dfsadmin -evictWriters {dn}", "2.8"),
    ("dfsadmin -report -inmaintenance", "2.9"),
    ("dfsadmin -reconfig namenode {nn} status", "2.9"),
    ("cacheadmin -addPool p -defaultReplication 2", "2.9"),
    ("ec -listPolicies", "3.0"),
    ("dfs -Ddfs.checksum.combine.mode=COMPOSITE_CRC -checksum /a/f", "3.1"),
    ("dfsadmin -triggerBlockReport {dn} -namenode {nn}", "3.1"),
    ("dfsadmin -setSpaceQuota 1g -storageType PROVIDED /a", "3.1"),
    ("fsck /a -replicate", "3.3"),
    ("dfsadmin -setSpaceQuota 1 -storageType NVDIMM /a", "3.4"),
    ("lsSnapshot /a", "3.4"),
    ("dfsadmin -safemode enter", "2.7"),
    ("dfsadmin -saveNamespace -beforeShutdown", "3.0"),
)
"""Commands with the first version that can run them."""


def must(cluster: Cluster, line: str) -> str:
    return output_of(run_hdfsd("--config", str(cluster.conf), *line.split()))


@pytest.fixture
def old(version: str, tmp_path: Path) -> Iterator[Cluster]:
    kinds, keys = {"nn": HADOOP, "dn": HADOOP}, {"dfs.namenode.acls.enabled": "true"}
    with OldSingleCluster(old_hadoop(version, tmp_path), kinds, keys) as cluster:
        cluster.create()
        yield cluster


@pytest.fixture
def files(old: Cluster) -> Iterator[HdfsFileSystem]:
    """Provides a client of the cluster, which has the file /a/f with an ACL."""
    with closing(FileSystems(read_configuration(str(old.conf)))) as filesystems:
        found = filesystems.of("/")
        assert isinstance(found, HdfsFileSystem)
        found.write("/a/f", iter([b"first"]), overwrite=False)
        must(old, "dfs -setfacl -m user:x:r-- /a/f")
        yield found


@pytest.mark.parametrize("version", ["2.7.7"])
def test_the_tools_of_a_migration(
    old: Cluster, files: HdfsFileSystem, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Only in a nameservice do the tools search for the active NameNode.
    nameservice = (
        "-Ddfs.nameservices=ns -Ddfs.ha.namenodes.ns=a"
        f" -Ddfs.namenode.rpc-address.ns.a={old.at('nn')}"
        f" -Ddfs.namenode.http-address.ns.a={old.at('nn', 'http')} -fs hdfs://ns"
    )
    assert "is HEALTHY" in must(old, f"fsck {nameservice} /")
    assert len(json.loads(must(old, "dfsadmin -report --json"))["datanodes"]["live"]) == 1
    with monkeypatch.context() as patch:
        patch.setenv("HADOOP_USER_NAME", "ann")
        refused = run_hdfsd("--config", str(old.conf), "mirror", "--once", "/a", "/m")
    assert b"needs a superuser" in refused.stderr
    must(old, "distcp -pa /a /b")
    assert files.status("/b/f", located=True).has_acl
    assert files.quota_usage("/b").space_consumed == len(b"first")

    files.write("/other", iter([b"other"]), overwrite=False)
    one, same, other = (HdfsHandle(files, path) for path in ("/a/f", "/b/f", "/other"))
    assert one.crc(5) == same.crc(5) != other.crc(5)
    assert one.proves_equality(same)
    assert not one.proves_equality(other)
    copy_and_mirror_twice(old.conf, files.uri, tmp_path)


@pytest.mark.soak
@pytest.mark.parametrize("version", ["2.7.7"])
def test_renames_after_a_snapshot_hide_no_open_file_from_the_mirror(
    old: Cluster, files: HdfsFileSystem, monkeypatch: pytest.MonkeyPatch
) -> None:
    create = type(files.snapshots).create

    def create_and_rename(*arguments: Any) -> None:
        create(*arguments)
        files.move("/a/d", "/a/e")
        files.move("/a/open", "/outside")
        files.delete("/a/f", recursive=False)
        for path in "/a/d", "/a/open":
            files.write(path, iter([]), overwrite=False)

    monkeypatch.setattr(type(files.snapshots), "create", create_and_rename)
    must(old, "dfsadmin -allowSnapshot /a")
    files.write("/a/d/deep/closed", iter([]), overwrite=False)
    with (
        closing(Clients(read_configuration(str(old.conf)))) as clients,
        files.create("/a/open", plain_file(0)),
        files.create("/a/d/deep/open", plain_file(0)),
    ):
        top = Place(clients, files.uri, "/a")
        assert take_snapshot(top, "s").keys() == {"open", "d/deep/open"}
        assert open_files_in(top) == {"e/deep/open"}


@pytest.mark.soak
@pytest.mark.usefixtures("fuse")
@pytest.mark.parametrize("version", VERSIONS)
def test_each_tool_works_or_names_its_version(
    old: Cluster, files: HdfsFileSystem, version: str, tmp_path: Path
) -> None:
    assert HdfsdFileSystem(conf_dir=old.conf, skip_instance_cache=True).du("/a") == len(b"first")
    with mounted(os.environ, f"{files.uri}/", tmp_path / "top", f"conf={old.conf}"):
        script = "mkdir d; cp a/f d; echo more >>d/f; mv d/f d/g; ls d; cat d/g; rm -r d"
        assert shell(script, tmp_path / "top") == "g\nfirstmore\n"
    with files.create("/x/open", plain_file(0)), files.create("/y/open", plain_file(0)):
        assert files.status("/x/open", located=True).is_open
        assert version == "2.7.7" or [one.path for one in files.open_files("/x")] == ["/x/open"]

    (datanode,) = json.loads(must(old, "dfsadmin -report --json"))["datanodes"]["live"]
    names = {
        "nn": old.at("nn"),
        "dn": datanode["ipcAddress"],
        "web": f"webhdfs://{old.at('nn', 'http')}",
        "work": tmp_path,
    }
    # The libraries that Maven chooses for Hadoop 2 conflict, and break its WebHDFS.
    for line, part in (*WORKING, *(() if is_older(version, "3") else THROUGH_WEBHDFS)):
        assert part in must(old, line.format(**names)), line
    for line, since in NEEDING:
        done = run_hdfsd("--config", str(old.conf), *line.format(**names).split())
        said = (done.stdout + done.stderr).decode()
        assert (f"Hadoop {since} or later" in said) == is_older(version, since), (line, said)
        assert is_older(version, since) or done.returncode == 0, (line, said)
    assert files.quota_usage("/a").space_quota == -1


@pytest.mark.soak
def test_the_tools_find_the_second_namenode_and_read_the_journal(tmp_path: Path) -> None:
    kinds = dict.fromkeys(("jn1", "nn1", "nn2", "dn1"), HADOOP)
    with OldHaCluster(old_hadoop("2.7.7", tmp_path), kinds) as cluster:
        cluster.create()
        must(cluster, "haadmin -transitionToStandby nn1")
        cluster.activate("nn2")
        must(cluster, "dfs -mkdir /gone")
        must(cluster, "dfs -rmdir /gone")
        assert "is HEALTHY" in must(cluster, "fsck /")
        assert "/gone" in must(cluster, f"backup create {tmp_path}/backup")
        must(cluster, "usage")
        diagnosis = run_hdfsd(
            "--config", str(cluster.conf), "doctor", "--timeout", "60"
        ).stdout.decode()
        assert "2 NameNodes" in diagnosis
        assert "or later" not in diagnosis
        assert "[namenode-" not in diagnosis
