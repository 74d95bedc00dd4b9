"""`arrow_filesystem` and `fsspec.parquet` give pyarrow's plain results in fewer round trips."""

from __future__ import annotations

import pickle
import random
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any
from unittest.mock import patch

import fsspec
import pyarrow as pa
import pyarrow.dataset as ds
import pyarrow.parquet as pq
import pytest
from fsspec.parquet import open_parquet_file
from pyarrow.fs import FSSpecHandler, PyFileSystem

from hdfsd.client.file_reader import BlockReader
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.fsspec import HdfsdFileSystem
from hdfsd.fsspec.arrow import arrow_filesystem
from tests.support.real.mini_cluster import PATIENCE_S, SMALL, StartCluster

pytestmark = pytest.mark.system

Connect = Callable[..., HdfsdFileSystem]
FILES, GROUPS, GROUP_ROWS = 10, 8, 1000
WIDE = "/data/wide.parquet"
LINKS = {"/data": "/data", "/inner/file": "/data/set/0", "/inner/gone": "/gone"}
PATHS = (
    *("/data/set/0", "/data//set/0/", "hdfsd:///data/set/0", "/data/empty", "/data/set", "/"),
    *("/data/missing", "/missing", "missing", "", "/data/set/0/below", "/data/set/*", "/data/a:b"),
    *("/data/secret", "/data/closed", "/data/closed/file", "/data/closed/missing"),
    *("/data/.snapshot", "/.reserved", "/.reserved/x", "hdfsd://other/data"),
    *("/inner", "/inner/file", "/inner/gone", "/inner/missing"),
)


@pytest.fixture(scope="module")
def connect(start_cluster: StartCluster) -> Connect:
    cluster = start_cluster(*SMALL, keys={"dfs.replication": 1})
    links = {
        f"fs.viewfs.mounttable.view.link.{at}": f"hdfs://hdfsd{to}" for at, to in LINKS.items()
    }
    return partial(
        HdfsdFileSystem, conf_dir=cluster.conf_dir, settings=links, skip_instance_cache=True
    )


@pytest.fixture(scope="module")
def fs(connect: Connect) -> Iterator[HdfsdFileSystem]:
    with connect() as made:
        for number in range(FILES):
            table = pa.table({"n": [number]})
            pq.write_table(table, f"/data/set/{number}", filesystem=arrow_filesystem(made))
        for name in ("empty", "secret", "closed/file"):
            made.touch(f"/data/{name}")
        for name in ("secret", "closed"):
            made.chmod(f"/data/{name}", 0o700)
        yield made


@pytest.fixture(scope="module")
def wide(fs: HdfsdFileSystem) -> bytes:
    """Writes a file with several blocks and row groups, and returns its content. The padding keeps
    fsspec from merging all ranges, and from getting them with the footer."""
    rows, noise = range(GROUPS * GROUP_ROWS), random.Random(1).randbytes
    columns = {
        "n": rows,
        "padding": [noise(250) for _ in rows],
        "struct": [{"x": n, "inner": {"y": str(n)}} if n % 7 else None for n in rows],
        "list": [[{"z": n}] * (n % 3) for n in rows],
        "more padding": [noise(250) for _ in rows],
        "map": pa.array([{"k": n} for n in rows], pa.map_(pa.string(), pa.int64())),
        "word": [f"w{n % 5}" for n in rows],
    }
    with fs.open(WIDE, "wb", block_size=1 << 20) as file:
        pq.write_table(pa.table(columns), file, GROUP_ROWS)
    return fs.cat_file(WIDE)


def requests_of(work: Callable[[], object]) -> Counter[str]:
    """Counts the calls to the NameNode by their method, and the requests for blocks as "read"."""
    send = HdfsFileSystem._send
    with (
        patch.object(HdfsFileSystem, "_send", autospec=True, side_effect=send) as calls,
        patch.object(BlockReader, "read", autospec=True, side_effect=BlockReader.read) as reads,
    ):
        work()
    methods = [call.args[1] for call in calls.call_args_list if call.args[1] != "renewLease"]
    return Counter(methods, read=len(reads.call_args_list))


def outcome(filesystem: PyFileSystem, method: str, path: str) -> object:
    try:
        with getattr(filesystem, method)(path) as file:
            return file.read()
    except (OSError, ValueError) as error:
        return type(error), str(error)


def test_a_data_set_needs_one_call_to_the_namenode_for_each_file(fs: HdfsdFileSystem) -> None:
    def read(filesystem: object) -> None:
        table = ds.dataset("/data/set", filesystem=filesystem).to_table()
        assert table["n"].to_pylist() == list(range(FILES))

    plain, ours = (requests_of(partial(read, one)) for one in (fs, arrow_filesystem(fs)))
    # pyarrow opens the first file once more for the schema.
    assert ours["getBlockLocations"] == ours["read"] == FILES + 1
    assert ours["getFileInfo"] <= 3 < FILES < plain["getFileInfo"]


@pytest.mark.usefixtures("fs")
@pytest.mark.parametrize("host", ["hdfsd", "view"])
@pytest.mark.parametrize("method", ["open_input_file", "open_input_stream"])
def test_each_kind_of_path_has_the_plain_outcome(connect: Connect, host: str, method: str) -> None:
    with connect(host, user="guest") as guest:
        plain, ours = PyFileSystem(FSSpecHandler(guest)), arrow_filesystem(guest)
        expected = {path: outcome(plain, method, path) for path in PATHS}
        assert {path: outcome(ours, method, path) for path in PATHS} == expected
    assert expected["/data/empty"] == b""
    assert "PermissionError" in str(expected["/data/secret"])


def test_an_unreachable_cluster_is_not_asked_twice(fs: HdfsdFileSystem) -> None:
    def fail() -> None:
        with pytest.raises(TimeoutError):
            arrow_filesystem(fs).open_input_file("/data/empty")

    with patch.object(fs, "open", side_effect=TimeoutError):
        assert not requests_of(fail).total()


def test_a_pickled_handler_sees_each_change(fs: HdfsdFileSystem) -> None:
    ours = pickle.loads(pickle.dumps(arrow_filesystem(fs)))
    read = partial(outcome, ours, "open_input_file", "/changing")
    with ours.handler.fs:
        for content in (b"old", b"longer"):
            fs.pipe_file("/changing", content)
            assert read() == content
        assert requests_of(read) == {"getBlockLocations": 1, "read": 1}
        fs.rm("/changing")
        assert read() == (FileNotFoundError, "/changing")


def test_other_file_systems_are_refused() -> None:
    with pytest.raises(TypeError, match="must be an HdfsdFileSystem"):
        arrow_filesystem(fsspec.filesystem("memory"))


def test_the_package_does_not_need_pyarrow() -> None:
    program = "import sys; sys.modules['pyarrow'] = None; import hdfsd.fsspec"
    subprocess.run([sys.executable, "-c", program], check=True)


@pytest.mark.parametrize(
    "columns",
    [None, ["n"], ["word", "n"], ["struct"], ["struct.inner.y"], ["list", "map"]],
    ids=str,
)
def test_both_ways_read_the_right_columns(
    fs: HdfsdFileSystem, wide: bytes, columns: list[str] | None
) -> None:
    expected = pq.read_table(pa.BufferReader(wide), columns=columns)
    assert pq.read_table(WIDE, columns=columns, filesystem=arrow_filesystem(fs)) == expected
    with open_parquet_file(WIDE, fs=fs, columns=columns, engine="pyarrow") as file:
        assert pq.read_table(file, columns=columns) == expected


@pytest.mark.usefixtures("wide")
def test_fsspec_parquet_requests_the_row_groups_at_the_same_time(fs: HdfsdFileSystem) -> None:
    groups, read = [0, 1, 3, 5], BlockReader.read
    # The first request is for the footer. The next four can only go on together.
    together = threading.Barrier(len(groups), timeout=PATIENCE_S)
    barriers = iter([None, *[together] * len(groups)])

    def held(reader: BlockReader) -> Iterator[bytes]:
        if barrier := next(barriers, None):
            barrier.wait()
        return read(reader)

    options: dict[str, Any] = {"engine": "pyarrow", "footer_sample_size": 1 << 16}
    with patch.object(BlockReader, "read", held):
        file = open_parquet_file(WIDE, fs=fs, columns=["n"], row_groups=groups, **options)
    assert not together.broken
    assert not list(barriers)

    def decode() -> None:
        found = pq.ParquetFile(file).read_row_groups(groups, ["n"])["n"].to_pylist()
        assert found == [group * GROUP_ROWS + n for group in groups for n in range(GROUP_ROWS)]

    with file:
        assert not requests_of(decode).total()
