"""The fsspec file system on the mount tables of two clusters."""

from __future__ import annotations

import errno
import pickle
import threading
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import fsspec
import pytest

from hdfsd.fsspec import HdfsdFileSystem
from tests.support.real.mini_cluster import StartCluster
from tests.support.real.two_nameservices import TARGETS, two_nameservices

pytestmark = pytest.mark.system

Connect = Callable[..., HdfsdFileSystem]


@pytest.fixture(scope="module")
def conf(start_cluster: StartCluster, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return two_nameservices(start_cluster, tmp_path_factory.mktemp("conf"))


@pytest.fixture
def connect(conf: Path) -> Connect:
    """Connects to clusters that have only the targets of the links."""
    made = partial(HdfsdFileSystem, conf_dir=conf, skip_instance_cache=True)
    for name, paths in TARGETS.items():
        with made(name) as cluster:
            cluster.rm(cluster.ls("/", detail=False), recursive=True)
            for path in paths:
                cluster.mkdir(f"/{path}")
    return made


@pytest.fixture
def fs(connect: Connect) -> Iterator[HdfsdFileSystem]:
    with connect() as made:
        yield made


def number_of(call: Callable[..., object], *arguments: object) -> int | None:
    with pytest.raises(OSError, match="Errno") as raised:
        call(*arguments)
    return raised.value.errno


def test_a_file_is_replaced_in_its_own_cluster(connect: Connect) -> None:
    with connect("two") as two, connect("odd") as odd:
        two.pipe("/logs/a.txt", b"old", permission=0o640)
        odd.pipe("/all/logs/a.txt", b"below a link")
        with odd.transaction:
            odd.pipe("/file", b"the link itself")
        odd.cp_file("/file", "/all/logs/a.txt")
        assert two.cat("/logs/*") == {"/logs/a.txt": b"the link itself"}
        assert odd.info("/file")["mode"] == 0o100640


def test_each_file_goes_to_the_cluster_of_its_link(fs: HdfsdFileSystem, connect: Connect) -> None:
    fs.pipe({"/data/a": b"1", "/data/inner/b": b"22", "/a/b/logs/d/c": b"3", "/a/top": b"4"})
    fs.pipe("mine", b"5")
    with fs.open("/a/b/logs/d/c", "ab") as file:
        file.write(b"33")
    with fs.transaction:
        fs.pipe("/a/b/logs/late", b"6")
    fs.cp("/a/b/logs/d/c", "/a/tmp/")
    with connect("one") as one, connect("two") as two:
        assert one.cat(one.find("/")) == {"/data/a": b"1", "/rest/a/top": b"4", "/tmp/c": b"333"}
        assert two.find("/") == ["/inner/b", "/logs/d/c", "/logs/late", f"/user/{fs.user}/mine"]
    assert fs.cat_file("/data/inner/b", start=1) == b"2"
    assert fs.ls("/", detail=False) == ["/a", "/data", "/old", "/user"]
    assert fs.find("/a") == ["/a/b/logs/d/c", "/a/b/logs/late", "/a/tmp/c", "/a/top"]
    assert fs.glob("/*/*/c") == ["/a/tmp/c"]
    assert fs.du("/a") == 8


def test_a_rename_stays_within_its_mount(fs: HdfsdFileSystem, connect: Connect) -> None:
    fs.pipe("/data/a", b"1")
    assert number_of(fs.mv, "/data/a", "/a/b/logs/new/a") == errno.EXDEV
    assert number_of(fs.mv, "/data/a", "/a/tmp") == errno.EXDEV
    assert fs.ls("/a/b/logs") == []
    fs.mv("/data/a", "/data/new/b")
    strategy = {"fs.viewfs.rename.strategy": "SAME_FILESYSTEM_ACROSS_MOUNTPOINT"}
    with connect(settings=strategy) as free:
        free.mv("/data/new/b", "/a/tmp")
    assert fs.cat("/a/tmp/b") == b"1"


def test_the_table_itself_is_read_only(connect: Connect) -> None:
    with connect("default") as fs:
        fs.makedirs("/a", exist_ok=True)
        for path in ("/a", "/a/logs"):
            assert number_of(fs.rm, path, True) == errno.EACCES
            assert number_of(fs.mv, path, "/data/x") == errno.EACCES
        assert number_of(fs.chmod, "/a", 0o700) == errno.EACCES
        assert number_of(fs.mkdir, "/a/new") == errno.EACCES
        assert number_of(fs.pipe, "/new", b"") == errno.EACCES
        assert number_of(fs.cat_file, "/a") == errno.EISDIR
        for call in (fs.info, fs.ls, fs.cat_file, fs.du):
            assert number_of(call, "/none") == errno.ENOENT
        assert fs.find("/", withdirs=True) == ["/", "/a", "/a/logs", "/data"]
        assert fs.unstrip_protocol("f") == f"hdfsd://default/data/{fs.user}/f"


def test_unusable_links_do_not_hide_the_others(connect: Connect) -> None:
    with connect("odd", settings={"fs.viewfs.mounttable.odd.link./s3": "s3a://bucket/"}) as fs:
        fs.pipe("/all/logs/a.txt", b"1")
        listed = [(entry["name"], entry["type"]) for entry in fs.ls("/")]
        assert listed == [("/all", "directory"), ("/file", "file"), ("/s3", "directory")]
        assert fs.cat("/file") == b"1"
        assert number_of(fs.ls, "/s3") == errno.ENOTSUP
    with pytest.raises(ValueError, match="linkNfly is not implemented"):
        connect(settings={"fs.viewfs.mounttable.fed.linkNfly../n": "hdfs://one/,hdfs://two/"})


def test_urls_name_a_table(fs: HdfsdFileSystem, conf: Path) -> None:
    fs.pipe("hdfsd://fed/a/b/logs/f", b"1")
    for url in ("hdfsd:///a/b/logs/f", "hdfsd://slash/f", "hdfsd://two/logs/f"):
        other, path = fsspec.url_to_fs(url, conf_dir=conf, skip_instance_cache=True)
        with other, pickle.loads(pickle.dumps(other)) as copy:
            assert other.cat(path) == copy.cat(path) == b"1"
    with pytest.raises(ValueError, match="Wrong FS"):
        fs.ls("hdfs://two/logs")


def test_close_completes_the_files_in_all_clusters(fs: HdfsdFileSystem) -> None:
    before = set(threading.enumerate())
    files = [fs.open(path, "wb") for path in ("/data/f", "/a/b/logs/f")]
    for file in files:
        file.write(b"12")
    fs.close()
    assert set(threading.enumerate()) <= before
    assert fs.sizes([file.path for file in files]) == [2, 2]


def test_pyarrow_reads_a_data_set_from_both_clusters(fs: HdfsdFileSystem) -> None:
    from pyarrow import dataset, parquet, table

    for number, path in enumerate(("/a/b/logs/p.parquet", "/a/tmp/p.parquet")):
        parquet.write_table(table({"n": [number]}), path, filesystem=fs)
    assert dataset.dataset("/a", filesystem=fs).to_table().to_pydict() == {"n": [0, 1]}
