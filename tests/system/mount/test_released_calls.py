"""Python programs that use the mount as it was released. These tests also pass with 0.4.0."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from pkgutil import resolve_name
from types import SimpleNamespace

import pytest

from hdfsd.io.site import configuration_of
from hdfsd.mount.options import MountOptions
from hdfsd.mount.users import Users
from hdfsd.mount.write_back import WriteBack
from hdfsd.testing import Cluster

pytestmark = pytest.mark.system

HDFS_CLUSTER = {"journalnodes": 1, "datanodes": 1, "settings": {"dfs.replication": "1"}}
MOUNTS_IN_THREADS = """
import subprocess, sys, threading
from concurrent.futures import ThreadPoolExecutor
from hdfsd.io.site import configuration_of
from hdfsd.mount.binding import serve
from hdfsd.mount.options import MountOptions
from hdfsd.mount.users import Users

users = Users(configuration_of([])[0], "/", MountOptions())
for word in ("one", "two"):
    ready, top = threading.Event(), sys.argv[1]
    served = ThreadPoolExecutor().submit(serve, users, top, MountOptions(), ready.set)
    served.add_done_callback(lambda _, ready=ready: ready.set())
    ready.wait()
    subprocess.run(f"echo {word} >> {top}/served; fusermount3 -uz {top}", shell=True)
    assert served.result()
"""


@pytest.fixture
def users(hdfs_cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[Users]:
    monkeypatch.setenv("HADOOP_CONF_DIR", str(hdfs_cluster.conf_dir))
    hdfs_cluster.fs.makedirs("/top", exist_ok=True)
    found = Users(configuration_of([])[0], "/top", MountOptions())
    with closing(found.own):
        yield found


@pytest.mark.usefixtures("fuse")
def test_threads_serve_one_mount_after_another(hdfs_cluster: Cluster, tmp_path: Path) -> None:
    command = [sys.executable, "-c", MOUNTS_IN_THREADS, str(tmp_path)]
    try:
        subprocess.run(command, env={**os.environ, **hdfs_cluster.env}, timeout=60, check=True)
    finally:
        subprocess.run(["fusermount3", "-uqz", tmp_path], check=False)
    assert hdfs_cluster.fs.cat_file("/served") == b"one\ntwo\n"


def test_operations_take_paths(hdfs_cluster: Cluster, users: Users) -> None:
    tree = resolve_name("hdfsd.mount.tree:Tree")(users, os.getuid, 60)
    calls = resolve_name("hdfsd.mount.operations:Operations")(users, tree, MountOptions())
    calls.mkdir("/a", 0o755)
    calls.create("/a/f", 0o644, info := SimpleNamespace(flags=os.O_RDWR))
    assert calls.write("/a/f", b"hello", 0, info) == 5
    calls.rename("/a", "/b", overwrite=False)
    assert calls.getattr("/b/f")["st_size"] == calls.getattr("/b/f", info)["st_size"] == 5
    calls.fsync("/b/f", 0, info)
    calls.write("/b/f", b"J", 0, info)
    calls.truncate("/b/f", 4, info)
    assert b"".join(calls.read("/b/f", 9, 1, info)) == b"ell"
    calls.flush("/b/f", info)
    calls.release("/b/f", info)
    calls.open("/b/f", info := SimpleNamespace(flags=os.O_WRONLY | os.O_APPEND))
    calls.write("/b/f", b"y", 1, info)
    calls.release(None, info)
    calls.truncate("/b/f", 6, None)
    assert hdfs_cluster.fs.cat_file("/top/b/f") == b"Jelly\0"

    calls.chmod("/b/f", 0o600)
    calls.chown("/b/f", -1, 0)
    calls.utimens("/b/f", -1, 7)
    shown = calls.getattr("/b/f")
    assert (shown["st_mode"], shown["st_gid"], shown["st_mtime"]) == (0o100600, 0, 7_000_000)
    calls.access("/b/f", os.R_OK)
    with pytest.raises(PermissionError):
        calls.access("/b/f", os.X_OK)
    calls.setxattr("/b/f", "user.k", b"v", 0)
    assert calls.getxattr("/b/f", "user.k") == b"v"
    calls.removexattr("/b/f", "user.k")
    assert calls.listxattr("/b/f") == []
    assert calls.statfs("/")["f_blocks"] > 0
    assert [name for name, *_ in calls.readdir("/b", 0)] == [".", "..", "f"]
    assert [one.path for one in tree.children("/b")] == [tree.whole("/b/f")] == ["/top/b/f"]
    calls.unlink("/b/f")
    calls.rmdir("/b")
    with pytest.raises(FileNotFoundError):
        calls.getattr("/b")
    assert calls.finish_all()


def test_open_files_take_addresses(hdfs_cluster: Cluster, users: Users) -> None:
    hdfs_cluster.fs.pipe_file("/top/old", b"abc")
    tree = resolve_name("hdfsd.mount.tree:Tree")(users, os.getuid, 60)
    old, new, status = tree.remote("/old"), tree.remote("/new"), tree.status("/old")
    with closing(WriteBack(60)) as write_back:
        descriptors = resolve_name("hdfsd.mount.descriptors:Descriptors")
        table = descriptors(MountOptions(), write_back, tree.forget)
        held = table[number := table.add(users.own, os.O_RDWR, old, status)]
        file = table.file_of(old, status)
        assert held.open_reader(60).length == 3
        file.write(old, b"def", None)
        file.sync(old.path)
        assert file.is_being_written
        assert file.shown_length(lambda: status) == 6
        hdfs_cluster.fs.mv(old.path, new.path)
        table.follow(old, new)
        assert b"".join(held.read(2, 3, 60)) == b"cde"
        assert tree.status("/new").length == 6
        file.write(held.remote, b"A", 0)
        file.truncate(new, 4)
        file.finish(new.path)
        assert (file.status(new).path, tree.status("/new").length) == (new.path, 4)
        assert hdfs_cluster.fs.cat_file(new.path) == b"Abcd"

        hdfs_cluster.fs.pipe_file(new.path, b"x")
        table.note_replacement(new, status := tree.status("/new", fresh=True))
        assert held.may_be_cut_short
        assert table.has_replaced(other := table[table.add(users.own, os.O_RDONLY, new, status)])
        table.remove(number)
        assert table.all() == [other]
