"""Ordinary programs and system calls in a mount of a user who is not the superuser."""

from __future__ import annotations

import errno
import fcntl
import mmap
import os
import random
import zipfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import duckdb
import numpy
import pandas
import pytest

from hdfsd.testing import Cluster
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mounts import mounted, shell
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("fuse")]

HDFS_CLUSTER = {
    "kms": True,
    "journalnodes": 1,
    "settings": {"dfs.blocksize": "2m", "hadoop.user.group.static.mapping.overrides": "ann=root"},
}
DATA = random.Random(1).randbytes(5 << 20)


def must(cluster: Cluster, line: str) -> str:
    return output_of(run_hdfsd(*line.split(), env=cluster.env))


@pytest.fixture(scope="module")
def top(hdfs_cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    must(hdfs_cluster, "dfs -mkdir /plain /striped /zone /limited /saved")
    must(hdfs_cluster, "key create k")
    must(hdfs_cluster, "crypto -createZone -keyName k -path /zone")
    must(hdfs_cluster, "dfs -chown ann:root /plain /striped /zone /limited /saved")
    hdfs_cluster.set_erasure_coding("/striped", "XOR-2-1-1024k")
    directory = tmp_path_factory.mktemp("mount") / "top"
    with mounted(hdfs_cluster.env, hdfs_cluster.url, directory, "hdfs_user=ann,rewrite_limit=4m"):
        yield directory


@contextmanager
def failing_with(number: int) -> Iterator[None]:
    with pytest.raises(OSError) as raised:
        yield
    assert errno.errorcode[raised.value.errno or 0] == errno.errorcode[number]


@pytest.mark.soak
def test_programs_work_across_a_failover(
    hdfs_cluster: Cluster, top: Path, tmp_path: Path, need_program: Callable[[str, str], str]
) -> None:
    need_program("rsync", "rsync")
    need_program("vim.tiny", "vim-tiny")
    (tmp_path / "tree/sub ü").mkdir(parents=True)
    (tmp_path / "tree/large").write_bytes(DATA)
    os.setxattr(tmp_path / "tree/large", "user.origin", b"here")
    prepare = "echo needle >'sub ü/text'; chmod 444 sub*/text; truncate -s 1M hole; : >empty"
    shell(f"{prepare}; find -exec touch -d 2020-02-02 {{}} +", tmp_path / "tree")
    listing = "find -printf '%p %y %m %u %g %T@\\n' | sort"
    for name in ("before", "after"):
        with open(top / "plain/open", "ab", buffering=0) as held:
            held.write(DATA)
            if name == "after":
                hdfs_cluster.active.kill()
            held.write(b"end")
        output = shell(
            f"""mkdir {name}; cd {name}
            cp -a {tmp_path}/tree copy; mv copy cp
            rsync -aX {tmp_path}/tree/ rsync; rsync -aXci cp/ rsync
            mkdir tar; tar -C cp -cf archive.tar .; tar -C tar -xf archive.tar
            for copy in cp rsync tar; do diff -r {tmp_path}/tree $copy; done
            grep -rl needle cp; ls cp
            echo old >notes; echo one >notes; echo two >>notes
            vim.tiny -u NONE -N -es -c 'set updatecount=1' -c '1s/one/vim/' -c preserve -c wq notes
            sed -i s/two/sed/ notes; cat notes""",
            top / "plain",
        )
        assert output == "cp/sub ü/text\nempty\nhole\nlarge\nsub ü\nvim\nsed\n"
        for copy in ("cp", "rsync", "tar"):
            assert shell(listing, top / "plain" / name / copy) == shell(listing, tmp_path / "tree")
        assert 'user.origin="here"' in must(
            hdfs_cluster, f"dfs -getfattr -d /plain/{name}/cp/large"
        )
        table = top / "plain" / name / "a.parquet"
        pandas.DataFrame({"n": range(200_000)}).to_parquet(table)
        with duckdb.connect() as database:
            database.execute(f"COPY (SELECT max(n) AS n FROM '{table}') TO '{table}2.parquet'")
        assert list(pandas.read_parquet(f"{table}2.parquet").n) == [199_999]
    assert hdfs_cluster.fs.cat_file("/plain/open") == (DATA + b"end") * 2
    hdfs_cluster.heal()


@pytest.mark.parametrize("kind", ["plain", "striped", "zone"])
def test_random_calls_give_the_bytes_of_a_local_file(
    hdfs_cluster: Cluster, top: Path, tmp_path: Path, kind: str
) -> None:
    dice = random.Random(kind)
    paths = tmp_path / "model", top / kind / "random"
    for _ in range(5):
        files = [os.open(path, os.O_RDWR | os.O_CREAT) for path in paths]
        for _ in range(10):
            size = os.fstat(files[0]).st_size
            at, data = dice.randrange(size + 5000), dice.randbytes(dice.choice((1, 700, 150_000)))
            call, *arguments = dice.choice(
                [
                    *[(os.pwrite, data, size)] * 3,
                    (os.pwrite, data, at),
                    (os.pread, len(data), at),
                    (os.ftruncate, at),
                    (os.fsync,),
                    (os.posix_fadvise, 0, 0, os.POSIX_FADV_DONTNEED),
                ]
            )
            ours, theirs = ((call(file, *arguments), os.fstat(file).st_size) for file in files)
            assert ours == theirs
        for file in files:
            os.close(file)
        assert hdfs_cluster.fs.cat_file(f"/{kind}/random") == paths[0].read_bytes()
    for data in (DATA, b"short"):
        paths[1].write_bytes(data)
        assert paths[1].read_bytes() == data


def test_a_small_file_is_rewritten_and_a_large_one_is_left_alone(top: Path) -> None:
    archive, large = top / "plain/a.zip", top / "plain/large"
    archive.touch(0o640)
    os.setxattr(archive, "user.kept", b"1")
    with zipfile.ZipFile(archive, "w") as written:
        written.writestr("name", "text")
    with zipfile.ZipFile(archive) as read:
        assert read.read("name") == b"text"
    assert (archive.stat().st_mode & 0o777, os.listxattr(archive)) == (0o640, ["user.kept"])
    large.write_bytes(DATA)
    with open(large, "r+b", buffering=0) as file:
        with failing_with(errno.EOPNOTSUPP):
            file.write(b"x" * 10_000)
        with failing_with(errno.EFBIG):
            file.truncate(1 << 40)
        with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as mapped:
            assert mapped[:] == DATA


def test_a_rewrite_keeps_the_storage_policy(hdfs_cluster: Cluster, top: Path) -> None:
    (top / "plain/fast").write_text("old")
    must(hdfs_cluster, "storagepolicies -setStoragePolicy -path /plain/fast -policy ONE_SSD")
    assert shell("printf O 1<>fast; cat fast", top / "plain") == "Old"
    assert "ONE_SSD" in must(hdfs_cluster, "storagepolicies -getStoragePolicy -path /plain/fast")
    must(hdfs_cluster, f"dfs -put -l {__file__} /plain/lazy")
    must(hdfs_cluster, "dfs -chown ann /plain/lazy")
    assert "not supported" in shell("printf O 1<>lazy", top / "plain", fails=True)


def test_a_mapping_above_the_limit_is_stored(hdfs_cluster: Cluster, top: Path) -> None:
    expected = bytearray(len(DATA) + 1)
    for mode, at in (("w+", 0), ("r+", -1)):
        array = numpy.memmap(top / "plain/array", mode=mode, shape=len(expected))
        array[at] = expected[at] = 7
        del array
        shell("sync plain/array", top)
        assert (hdfs_cluster.fs.cat_file("/plain/array") == expected) is True


def test_a_writer_of_the_same_mount_does_not_prevent_a_mapping(top: Path) -> None:
    with open(top / "plain/own", "wb", 0) as first:
        first.write(b"data")
        assert numpy.memmap(top / "plain/own", mode="w+", shape=2).tobytes() == bytes(2)


def test_a_mapping_that_could_not_be_stored_is_refused(hdfs_cluster: Cluster, top: Path) -> None:
    hdfs_cluster.fs.pipe_file("/plain/of-root", b"data")
    hdfs_cluster.fs.chmod("/plain/of-root", 0o666)
    with open(top / "plain/of-root", "r+b") as file:
        assert file.read() == b"data"
        with failing_with(errno.ENODEV):
            mmap.mmap(file.fileno(), 0)


def test_a_write_within_a_file_never_becomes_an_append(top: Path) -> None:
    with open(top / "plain/flags", "ab", 0) as file:
        file.write(b"data")
        fcntl.fcntl(file, fcntl.F_SETFL, 0)
        with failing_with(errno.EOPNOTSUPP):
            os.pwrite(file.fileno(), b"D", 0)


def test_a_rewrite_does_not_overwrite_another_client(hdfs_cluster: Cluster, top: Path) -> None:
    (top / "plain/shared").write_bytes(b"first")
    file = os.open(top / "plain/shared", os.O_WRONLY)
    os.write(file, b"F")
    hdfs_cluster.fs.pipe_file("/plain/shared", b"from elsewhere")
    with failing_with(errno.ESTALE):
        os.close(file)
    assert (top / "plain/shared").read_bytes() == b"from elsewhere"


def test_opening_a_file_shows_what_another_client_has_flushed(
    hdfs_cluster: Cluster, top: Path
) -> None:
    with hdfs_cluster.user("ann").fs.open("/plain/log", "wb") as log:
        for count in (1, 2):
            log.write(b"line\n")
            log.flush()
            assert (top / "plain/log").read_bytes() == b"line\n" * count
        with failing_with(errno.EBUSY), open(top / "plain/log", "ab") as second:
            second.write(b"x")


def test_an_open_file_can_be_renamed_and_deleted(top: Path) -> None:
    script = "exec 3>a 4<a; echo 1 >&3; mv a b; echo 2 >&3; rm b; echo 3 >&3; cat <&4"
    assert shell(script, top / "plain") == "1\n2\n3\n"
    wait_for("the deletion", lambda: not list((top / "plain").glob(".fuse_hidden*")))


def test_a_program_works_in_a_directory_that_is_being_renamed(top: Path) -> None:
    (path := top / "plain/moving0").mkdir()
    held = os.open(path, os.O_RDONLY)
    script = "for n in {1..10}; do echo $n >new; mv new file; cat file; rm file; done"
    with ThreadPoolExecutor() as pool:
        running = pool.submit(shell, script, Path(f"/proc/{os.getpid()}/fd/{held}"))
        for number in range(1, 60):
            path = path.rename(path.with_name(f"moving{number}"))
    os.close(held)
    assert running.result().split() == [str(n) for n in range(1, 11)]


def test_a_failed_rename_keeps_its_open_target(hdfs_cluster: Cluster, top: Path) -> None:
    source, target = top / "plain/outside", top / "zone/kept"
    source.write_bytes(b"new")
    target.write_bytes(b"old")
    with open(target, "rb") as held:
        with failing_with(errno.EXDEV):
            source.rename(target)
        assert held.read() == b"old"
    assert hdfs_cluster.fs.cat_file("/zone/kept") == b"old"


@pytest.mark.parametrize("kind", ["plain", "striped"])
def test_a_reader_sees_the_writes_of_another_descriptor(top: Path, kind: str) -> None:
    path = top / kind / "both"
    writing = os.open(path, os.O_WRONLY | os.O_CREAT)
    os.write(writing, b"first")
    assert path.read_bytes() == b"first"
    os.pwrite(writing, b"F", 0)
    with open(path, "rb") as reading:
        os.close(writing)
        assert reading.read() == b"First"


def test_another_client_replaces_and_deletes_a_file(hdfs_cluster: Cluster, top: Path) -> None:
    (path := top / "plain/theirs").write_bytes(DATA)
    held = os.open(path, os.O_RDONLY)
    hdfs_cluster.fs.pipe_file("/plain/theirs", b"short")
    assert path.read_bytes() == b"short"
    assert os.fstat(held).st_size == len(DATA)
    os.close(held)
    hdfs_cluster.fs.rm("/plain/theirs")
    path.write_bytes(b"again")
    assert hdfs_cluster.fs.cat_file("/plain/theirs") == b"again"


def test_errors_have_their_numbers(top: Path) -> None:
    (top / "plain/full").mkdir()
    (file := top / "plain/full/file").touch()
    os.setxattr(file, "user.a", b"")
    for number, call, *arguments in (
        (errno.EACCES, os.mkdir, top / "new"),
        (errno.EPERM, os.chmod, top, 0o777),
        (errno.EPERM, os.chown, file, 1, -1),
        (errno.ENOTEMPTY, os.rmdir, file.parent),
        (errno.EXDEV, os.rename, file, top / "zone/file"),
        (errno.EINVAL, os.mkdir, top / "plain/a:b"),
        (errno.EILSEQ, os.mkdir, bytes(top) + b"/plain/\xff"),
        (errno.ENAMETOOLONG, os.mkdir, top / "plain" / ("x" * 256)),
        (errno.EOPNOTSUPP, os.symlink, "file", top / "plain/link"),
        (errno.ENODATA, os.getxattr, file, "user.b"),
        (errno.ENODATA, os.removexattr, file, "user.b"),
        (errno.EEXIST, os.setxattr, file, "user.a", b"", os.XATTR_CREATE),
    ):
        with failing_with(number):
            call(*arguments)
    assert (os.access(file, os.R_OK | os.W_OK), os.access(top, os.W_OK)) == (True, False)


def test_fsync_and_close_report_an_exceeded_quota(hdfs_cluster: Cluster, top: Path) -> None:
    must(hdfs_cluster, "dfsadmin -setQuota 3 /limited")
    must(hdfs_cluster, "dfsadmin -setSpaceQuota 1k /limited")
    for calls in ([os.close], [os.fsync, os.close]):
        file = os.open(top / f"limited/{len(calls)}", os.O_WRONLY | os.O_CREAT)
        os.write(file, b"data")
        for call in calls:
            with failing_with(errno.EDQUOT):
                call(file)
    with failing_with(errno.EDQUOT):
        (top / "limited/third").touch()


def test_snapshots_and_df(hdfs_cluster: Cluster, top: Path) -> None:
    shell("echo old >file", top / "saved")
    must(hdfs_cluster, "dfsadmin -allowSnapshot /saved")
    must(hdfs_cluster, "dfs -createSnapshot /saved monday")
    script = "exec 3>>file; echo new >&3; ls -A; cd .snapshot; ls; cat monday/file"
    assert shell(script, top / "saved") == "file\nmonday\nold\n"
    for name in ("file", "other"):
        with failing_with(errno.EROFS):
            (top / "saved/.snapshot/monday" / name).write_text("x")
    total = int(must(hdfs_cluster, "dfs -df /").splitlines()[1].split()[1])
    assert int(shell("df -B4096 --output=size .", top).split()[-1]) == total // 4096


@pytest.mark.parametrize("kind", ["plain", "striped"])
@pytest.mark.usefixtures("top")
def test_synced_bytes_survive_a_killed_mount(
    hdfs_cluster: Cluster, tmp_path: Path, kind: str
) -> None:
    with mounted(hdfs_cluster.env, f"/{kind}", tmp_path / "own") as process:
        file = os.open(tmp_path / "own/synced", os.O_WRONLY | os.O_CREAT)
        os.write(file, DATA + b"tail")
        os.fsync(file)
        os.kill(process.pid, 9)
        process.wait()
        with suppress(OSError):
            os.close(file)
    assert hdfs_cluster.fs.cat_file(f"/{kind}/synced") == DATA + b"tail"
