"""Adapter. One HDFS client for Python in a process of its own, which repeats work on request.

    python -m bench.clients.python_work CLIENT PORT DELAY_MS

Each line of the input has a host, a method of `Work` and a time in seconds. The reply is a line
with RATE and the repetitions per second.
"""

from __future__ import annotations

import io
import os
import sys
import uuid
from collections.abc import Callable
from functools import cache, cached_property
from time import perf_counter, sleep
from typing import Any

import pyarrow
import pyarrow.dataset
import pyarrow.fs
import pyarrow.parquet
from fsspec import AbstractFileSystem
from fsspec.parquet import open_parquet_file

MIB = 1 << 20
LARGE_MIB, FILES, SMALL_ROWS = 64, 200, 500
COLUMNS, GROUPS, GROUP_ROWS = 20, 8, 32_768
PARTS = [f"/set/{number}.parquet" for number in range(FILES)]
PIECE = os.urandom(MIB)
CHOSEN_COLUMNS = ["c2", "c9", "c15"]


def new_files() -> dict[str, bytes]:
    return {f"/piped/{uuid.uuid4().hex}": PIECE[:4096] for _ in range(16)}


def random_table(columns: int, rows: int) -> Any:
    buffers = ([None, pyarrow.py_buffer(os.urandom(8 * rows))] for _ in range(columns))
    arrays = [pyarrow.Array.from_buffers(pyarrow.int64(), rows, each) for each in buffers]
    return pyarrow.table(arrays, names=[f"c{number}" for number in range(columns)])


class Work:
    """The work of each row, on a file system of fsspec."""

    def __init__(self, fs: Any) -> None:
        self.fs = fs

    def open(self, path: str, mode: str) -> Any:
        return self.fs.open(path, mode)

    def prepare(self) -> None:
        self.write("/large")
        tables = dict.fromkeys(PARTS, random_table(4, SMALL_ROWS))
        tables["/wide.parquet"] = random_table(COLUMNS, GROUPS * GROUP_ROWS)
        for path, table in tables.items():
            with self.open(path, "wb") as file:
                pyarrow.parquet.write_table(table, file, GROUP_ROWS, use_dictionary=False)

    def read(self) -> None:
        with self.open("/large", "rb") as file:
            assert sum(map(len, iter(lambda: file.read(MIB), b""))) == LARGE_MIB * MIB

    def write(self, path: str = "/written") -> None:
        with self.open(path, "wb") as file:
            for _ in range(LARGE_MIB):
                file.write(PIECE)

    def columns(self) -> None:
        table = pyarrow.parquet.read_table(
            "/wide.parquet", columns=CHOSEN_COLUMNS, filesystem=self.fs
        )
        assert table.num_rows == GROUPS * GROUP_ROWS

    def data_set(self) -> None:
        table = pyarrow.dataset.dataset("/set", filesystem=self.fs).to_table()
        assert table.num_rows == FILES * SMALL_ROWS

    def cat(self) -> None:
        assert len(self.fs.cat(PARTS)) == FILES

    def pipe(self) -> None:
        self.fs.pipe(new_files())

    def info(self) -> None:
        assert self.fs.info("/large")["size"] == LARGE_MIB * MIB

    def ls(self) -> None:
        assert len(self.fs.ls("/set", detail=True)) == FILES


class MemoryFiles(AbstractFileSystem):  # type: ignore[misc]
    """A file system that costs nothing but the round trips that any remote one needs: one for a
    status, one to open a file, and one for each read of a large file."""

    cachable = False

    def __init__(self, source: Any, delay_s: float) -> None:
        super().__init__()
        self._wait = (lambda: sleep(delay_s)) if delay_s else bool
        self._data = source.cat(["/wide.parquet", *PARTS])
        self._infos = {path: source.info(path) for path in ("/set", *self._data)}

    def info(self, path: str, **_: object) -> Any:
        self._wait()
        return self._infos[path]

    def find(self, *_: object, **options: object) -> Any:
        self._wait()
        return {path: self._infos[path] for path in PARTS}

    def open(self, path: str, **_: object) -> io.BytesIO:
        self._wait()
        data = self._data[path]
        return _RemoteFile(data, self._wait) if len(data) > MIB else io.BytesIO(data)


class _RemoteFile(io.BytesIO):
    def __init__(self, data: bytes, wait: Callable[[], object]) -> None:
        super().__init__(data)
        self._wait = wait

    def read(self, size: int | None = -1) -> bytes:
        self._wait()
        return super().read(size)


class HdfsdWork(Work):
    """The work of hdfsd's client, with the other ways that docs/users/fsspec.md offers."""

    def __init__(self, fs: Any, delay_s: float) -> None:
        super().__init__(fs)
        self._delay_s = delay_s

    @cached_property
    def _memory(self) -> Work:
        return Work(MemoryFiles(self.fs, self._delay_s))

    def columns_from_memory(self) -> None:
        self._memory.columns()

    def data_set_from_memory(self) -> None:
        self._memory.data_set()

    def columns_at_once(self) -> None:
        with open_parquet_file(
            "/wide.parquet", fs=self.fs, columns=CHOSEN_COLUMNS, engine="pyarrow"
        ) as file:
            table = pyarrow.parquet.read_table(file, columns=CHOSEN_COLUMNS)
        assert table.num_rows == GROUPS * GROUP_ROWS

    def data_set_with_handler(self) -> None:
        from hdfsd.fsspec.arrow import arrow_filesystem

        Work(arrow_filesystem(self.fs)).data_set()

    def pipe_overlapped(self) -> None:
        self.fs.pipe(new_files(), batch_size=8)


class ArrowWork(Work):
    """A client that uses pyarrow's own interface, and so saves the cost of fsspec's wrapper."""

    def open(self, path: str, mode: str) -> Any:
        return (self.fs.open_input_stream if mode == "rb" else self.fs.open_output_stream)(path)

    def cat(self) -> None:
        for path in PARTS:
            with self.fs.open_input_stream(path) as file:
                assert file.read(1 << 16)

    def pipe(self) -> None:
        for path, content in new_files().items():
            with self.fs.open_output_stream(path) as file:
                file.write(content)

    def info(self) -> None:
        assert self.fs.get_file_info("/large").size == LARGE_MIB * MIB

    def ls(self) -> None:
        assert len(self.fs.get_file_info(pyarrow.fs.FileSelector("/set"))) == FILES


@cache
def connected(client: str, host: str, port: int, delay_ms: int = 0) -> Work:
    # The DataNodes' host name leads through the slow links, and their IP address does not.
    is_far = host != "127.0.0.1"
    settings = {"dfs.client.use.datanode.hostname": str(is_far).lower()}
    if client == "libhdfs":
        return ArrowWork(pyarrow.fs.HadoopFileSystem(host, port, extra_conf=settings))
    if client == "hdfs-native":
        from hdfs_native.fsspec import HdfsFileSystem

        return Work(HdfsFileSystem(host, port, **settings))
    from hdfsd.fsspec import HdfsdFileSystem

    return HdfsdWork(HdfsdFileSystem(host, port, settings=settings), is_far * delay_ms / 1000)


def main() -> None:
    for host, name, seconds in map(str.split, sys.stdin):
        work = getattr(connected(sys.argv[1], host, *map(int, sys.argv[2:])), name)
        count, began_s = 0, perf_counter()
        while not count or perf_counter() < began_s + float(seconds):
            work()
            count += 1
        print("RATE", count / (perf_counter() - began_s), flush=True)


if __name__ == "__main__":
    main()
