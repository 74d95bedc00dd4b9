"""A mount with a long cache, while another client changes the same files."""

from __future__ import annotations

import errno
import mmap
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path

import pytest

from hdfsd.base.errors import HdfsdError
from hdfsd.io.site import configuration_of
from hdfsd.testing import Cluster
from hdfsd.tools.mount.inodes import ROOT
from hdfsd.tools.mount.operations import FileOperations
from hdfsd.tools.mount.options import MountOptions
from hdfsd.tools.mount.remote import Remote
from hdfsd.tools.mount.rewrite import Rewrite
from hdfsd.tools.mount.status_cache import SCAN_MISSES
from hdfsd.tools.mount.tree import InodeTree
from hdfsd.tools.mount.users import Users
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mounts import mounted, shell

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("fuse")]

HDFS_CLUSTER = {"journalnodes": 1, "datanodes": 1, "settings": {"dfs.replication": "1"}}
STALE = os.strerror(errno.ESTALE)


@pytest.fixture(scope="module")
def top(hdfs_cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    directory = tmp_path_factory.mktemp("mount") / "top"
    with mounted(hdfs_cluster.env, "/", directory, "cache=1h"):
        yield directory


def append(cluster: Cluster, path: str, data: bytes) -> None:
    with cluster.fs.open(path, "ab") as file:
        file.write(data)


def keep_blocks(cluster: Cluster, directory: str) -> None:
    for line in (f"dfsadmin -allowSnapshot {directory}", f"dfs -createSnapshot {directory} s"):
        output_of(run_hdfsd(*line.split(), env=cluster.env))


@pytest.mark.parametrize("before", ["create", "reopen", "require_lease", "move"])
@pytest.mark.parametrize("change", ["append", "replace"])
def test_a_rewrite_keeps_what_was_acknowledged_before_any_of_its_steps(
    hdfs_cluster: Cluster, monkeypatch: pytest.MonkeyPatch, before: str, change: str
) -> None:
    files, path, expected = hdfs_cluster.fs, f"/{change}-{before}/file", [b"Old"]
    files.pipe_file(path, b"old")
    monkeypatch.setenv("HADOOP_CONF_DIR", str(hdfs_cluster.conf_dir))
    with closing(Users(configuration_of([])[0], "/", MountOptions()).own) as user:
        remote = Remote(*user.holding(path, "change"))
        step, status = getattr(remote.hdfs, before), remote.hdfs.status(path)

        def disturbed(*arguments: object, **named: object) -> object:
            with suppress(OSError):
                if change == "append":
                    append(hdfs_cluster, path, b"new")
                else:
                    files.pipe_file(path, b"oldnew")
                expected.append(b"oldnew")
            return step(*arguments, **named)

        monkeypatch.setattr(remote.hdfs, before, disturbed)
        with closing(Rewrite(remote.by_id(status.file_id), status, 3)) as rewrite:
            rewrite.write(0, b"O")
            with suppress(OSError, HdfsdError):
                rewrite.upload(remote.by_id(status.file_id))
                assert expected == [b"Old"]
        assert remote.hdfs.is_closed(path)
    assert files.cat_file(path) == expected[-1]
    assert len(files.ls(os.path.dirname(path))) == 1


def test_a_write_at_a_former_end_is_refused(hdfs_cluster: Cluster, top: Path) -> None:
    (top / "end").write_bytes(b"first ")
    with open(top / "end", "r+b", 0) as file, open(top / "end", "ab", 0) as appending:
        append(hdfs_cluster, "/end", b"second ")
        end = file.seek(0, os.SEEK_END)
        with pytest.raises(OSError, match=STALE):
            file.write(b"lost")
        with pytest.raises(OSError, match=STALE):
            file.truncate(end + 1)
        appending.write(b"third")
    assert hdfs_cluster.fs.cat_file("/end") == b"first second third"


def test_a_replaced_file_shares_nothing_with_its_successor(
    hdfs_cluster: Cluster, top: Path
) -> None:
    """The snapshot keeps the old blocks, and lets the old id lead to the new file."""
    old, new = b"o" * (3 << 20), b"n" * (2 << 20)
    hdfs_cluster.fs.pipe_file("/kept/model", old)
    keep_blocks(hdfs_cluster, "/kept")
    with open(top / "kept/model", "rb", 0) as first:
        hdfs_cluster.fs.pipe_file("/kept/model", new)
        with (
            open(top / "kept/model", "rb") as second,
            mmap.mmap(second.fileno(), 0, access=mmap.ACCESS_COPY) as mapped,
        ):
            assert (mapped[:] == new, first.readall() == old) == (True, True)
        with pytest.raises(OSError, match=STALE):
            os.fchmod(first.fileno(), 0o600)


def test_a_rewrite_leaves_a_snapshot_readable_and_no_lease(
    hdfs_cluster: Cluster, top: Path
) -> None:
    hdfs_cluster.fs.pipe_file("/saved/file", b"old")
    keep_blocks(hdfs_cluster, "/saved")
    assert shell("printf O 1<>file; cat file .snapshot/s/file", top / "saved") == "Oldold"
    assert "/saved" not in output_of(run_hdfsd("dfsadmin", "-listOpenFiles", env=hdfs_cluster.env))


def test_tar_stores_the_flushed_bytes_of_an_open_file(hdfs_cluster: Cluster, top: Path) -> None:
    with hdfs_cluster.fs.open("/logs/open", "wb") as log:
        log.write(b"flushed")
        log.flush()
        assert shell("tar -c logs | tar -xO", top) == "flushed"


def test_sendfile_does_not_stop_at_a_cached_length(
    hdfs_cluster: Cluster, top: Path, tmp_path: Path
) -> None:
    (top / "sent").write_bytes(b"one")
    append(hdfs_cluster, "/sent", b"two")
    source = os.open(top / "sent", os.O_RDONLY)
    with open(tmp_path / "copy", "wb") as copy:
        os.sendfile(copy.fileno(), source, 0, 100)
    os.close(source)
    assert (tmp_path / "copy").read_bytes() == b"onetwo"


def test_a_descriptor_follows_a_rotated_file(hdfs_cluster: Cluster, top: Path) -> None:
    shell("mkdir old; printf first >log", top)
    with open(top / "log", "r+b", 0) as held:
        hdfs_cluster.fs.mv("/log", "/old/log")
        hdfs_cluster.fs.pipe_file("/log", b"second")
        os.fchmod(held.fileno(), 0o600)
        held.write(b"F")
    assert shell("cat old/log log; stat -c ' %a' old/log log", top) == "Firstsecond 600\n 644\n"


def test_rmdir_spares_a_file_with_a_cached_name(hdfs_cluster: Cluster, top: Path) -> None:
    (top / "name").mkdir()
    hdfs_cluster.fs.rmdir("/name")
    hdfs_cluster.fs.pipe_file("/name", b"data")
    with pytest.raises(NotADirectoryError):
        (top / "name").rmdir()


def test_a_file_that_grows_while_it_is_opened_is_found_by_its_id(
    hdfs_cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    hdfs_cluster.fs.pipe_file("/growing", b"old")
    monkeypatch.setenv("HADOOP_CONF_DIR", str(hdfs_cluster.conf_dir))
    with closing(Users(configuration_of([])[0], "/", MountOptions()).own) as user:
        remote = Remote(*user.holding("/growing", "change"))
        status = remote.hdfs.status("/growing")
        append(hdfs_cluster, "/growing", b"new")
        assert remote.is_found_by_id(status)


@pytest.mark.parametrize("length", [0, 8192, 9000])
def test_a_mapping_does_not_bring_back_rewritten_bytes(
    hdfs_cluster: Cluster, top: Path, length: int
) -> None:
    name = f"rewritten-{length}"
    hdfs_cluster.fs.pipe_file(f"/{name}", b"o" * 8192)
    program = f"""import mmap
file = open("{name}", "r+b", 0)
pages = mmap.mmap(file.fileno(), 0)
print(pages[0], flush=True)
input()
pages[0] = 0
pages.flush()"""
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen([sys.executable, "-c", program], cwd=top, text=True, **pipes) as mapper:
        assert mapper.stdout.readline()
        output_of(run_hdfsd("dfs", "-truncate", "0", f"/{name}", env=hdfs_cluster.env))
        append(hdfs_cluster, f"/{name}", b"n" * length)
        assert "OSError" in mapper.communicate("\n")[1]
    assert hdfs_cluster.fs.cat_file(f"/{name}") == b"n" * length


def test_without_a_cache_a_path_shows_every_change(hdfs_cluster: Cluster, tmp_path: Path) -> None:
    files, top = hdfs_cluster.fs, tmp_path / "top"
    files.pipe_file("/uncached", b"")
    with mounted(hdfs_cluster.env, "/", top, "cache=0"), open(top / "uncached", "rb"):
        append(hdfs_cluster, "/uncached", b"filled")
        assert shell("tar -c uncached | tar -xO", top) == "filled"
        files.mv("/uncached", "/uncached.1")
        files.pipe_file("/uncached", b"second")
        assert shell("chmod 600 uncached; stat -c %a uncached uncached.1", top) == "600\n644\n"


def test_a_writer_goes_on_at_the_end_of_an_emptied_file(
    hdfs_cluster: Cluster, tmp_path: Path
) -> None:
    hdfs_cluster.fs.pipe_file("/emptied", b"old")
    top = tmp_path / "top"
    with mounted(hdfs_cluster.env, "/", top, "cache=0"), open(top / "emptied", "r+b", 0) as file:
        assert file.read() == b"old"
        output_of(run_hdfsd("dfs", "-truncate", "0", "/emptied", env=hdfs_cluster.env))
        file.seek(0, os.SEEK_END)
        file.write(b"newer")
    assert hdfs_cluster.fs.cat_file("/emptied") == b"newer"


def test_a_scan_is_answered_from_listings_without_waiting(
    hdfs_cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = [f"{number:02}" for number in range(SCAN_MISSES + 3)]
    hdfs_cluster.fs.pipe({f"/scanned/{name}": b"" for name in names})
    monkeypatch.setenv("HADOOP_CONF_DIR", str(hdfs_cluster.conf_dir))
    options = MountOptions(cache_s=3600)
    users = Users(configuration_of([])[0], "/scanned", options)
    tree = InodeTree(users.top, options)
    files, root = FileOperations(users, tree, options), tree.inodes[ROOT]
    with closing(users.own) as user, hdfs_cluster.fs.open(f"/scanned/{names[-1]}", "ab"):

        def answered() -> list[str]:
            return [name for name in names if files.names.lookup_at_once(user, root, name)]

        for name, status in files.names.listing(user, root)[2:]:
            files.names.listed(root, name, status)
        tree.forget()
        assert answered() == []
        for name in names[:SCAN_MISSES]:
            files.names.lookup(user, root, name)
        assert answered() == names[:-1], "only DataNodes know the length of an open file"
        files.open(user, files.names.lookup(user, root, names[0]).inode, os.O_RDONLY)
        assert answered() == names[1:-1]
        assert files.finish_all()
