"""Adapter. The applications of the table of outages, for hdfsd's own client and for hdfs-native.

The first argument is `hdfsd` or `hdfs-native`. `applications` describes the others and the output.
"""

from __future__ import annotations

import itertools
import os
import sys
import threading
import time
import traceback
import zlib
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial

from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.io.site import read_configuration

FILE_BYTES, RECORD_BYTES, READ_FILES = 16384, 700, 4


class OwnClient:
    def __init__(self, uri: str) -> None:
        conf = read_configuration(None)
        settings = ClientSettings.from_configuration(conf)
        self.fs = HdfsFileSystem(conf, settings, uri.removeprefix("hdfs://"))
        self.status, self.close = self.fs.status, self.fs.close
        self.children = self.fs.children
        self.delete = partial(self.fs.delete, recursive=True)
        self.mkdirs = partial(self.fs.make_directory, mode=0o755, with_parents=True)

    def read(self, path: str) -> bytes:
        return b"".join(map(bytes, self.fs.read(path)))

    def write(self, path: str, data: bytes) -> None:
        self.fs.write(path, iter([data]), False)


class NativeClient:
    """hdfs-native, which has no hflush."""

    def __init__(self, uri: str) -> None:
        import hdfs_native

        self._client = client = hdfs_native.Client(uri)
        self.status, self.children = client.get_file_info, client.list_status
        self.delete = partial(client.delete, recursive=True)
        self.mkdirs = partial(client.mkdirs, create_parent=True)

    def read(self, path: str) -> bytes:
        return bytes(self._client.read(path).read())

    def write(self, path: str, data: bytes) -> None:
        with self._client.create(path) as file:
            file.write(data)

    def close(self) -> None:
        """Does nothing: the library closes its connections when the client is dropped."""


Client = OwnClient | NativeClient


def content(path: str, offset: int, length: int) -> bytes:
    start = (zlib.crc32(path.encode()) + offset) % 251
    return (bytes(range(251)) * (length // 251 + 2))[start : start + length]


class Rows:
    def __init__(self, kind: str, uri: str, top: str, victim: str, pace: str) -> None:
        self._new_client = partial(OwnClient if kind == "hdfsd" else NativeClient, uri)
        self._clients = ExitStack()
        self._top, self._victim, self._pace = top, victim, float(pace)
        self._numbers = itertools.count()
        self._directories: set[str] = set()
        self._files: dict[str, int] = {}
        """The acknowledged length of each file."""
        self._workers: list[threading.Thread] = []
        self._over = threading.Event()

    def _connect(self) -> Client:
        return self._clients.enter_context(closing(self._new_client()))

    def run(self) -> None:
        client = self._connect()
        client.mkdirs(self._top)
        for number in range(READ_FILES):
            self._write(client, f"read{number}")
        self._add("mkdirs", 0.05, partial(self._mkdirs, self._connect()))
        self._add("new-client", 0.4, self._first_call)
        for _ in range(2):
            self._add("read", 0.1, partial(self._read, self._connect()))
            self._add("write", 0.2, partial(self._write, self._connect()))
        streams = [self._open_stream(at) for at in range(3) if isinstance(client, OwnClient)]
        _say("workers", len(self._workers))
        for worker in self._workers:
            worker.start()
        sys.stdin.read(1)
        self._over.set()
        for worker in self._workers:
            worker.join()
        for stream in streams:
            try:
                stream.close()
            except Exception as error:  # noqa: BLE001
                traceback.print_exc()
                _say("close", type(error).__name__)
        self._verify(client)
        self._clients.close()

    def _add(self, row: str, pause_s: float, call: Callable[[], None]) -> None:
        arguments = (row, len(self._workers), pause_s * self._pace, call)
        self._workers.append(threading.Thread(target=self._work, args=arguments))

    def _work(self, row: str, number: int, pause_s: float, call: Callable[[], None]) -> None:
        outcome = "ok"
        while outcome != "broken" and not self._over.wait(pause_s):
            began, outcome = time.monotonic_ns(), "ok"
            try:
                call()
            except Exception:  # noqa: BLE001
                traceback.print_exc()
                outcome = "broken" if row.startswith("hflush") else "failed"
            _say(row, number, began, time.monotonic_ns(), outcome)

    def _mkdirs(self, client: Client) -> None:
        name = str(next(self._numbers))
        client.mkdirs(f"{self._top}/directories/{name}")
        self._directories.add(name)

    def _first_call(self) -> None:
        with closing(self._new_client()) as client:
            client.status(self._top)

    def _read(self, client: Client) -> None:
        self._check(client, f"{self._top}/read{next(self._numbers) % READ_FILES}")

    def _write(self, client: Client, name: str | None = None) -> None:
        path = f"{self._top}/{name or next(self._numbers)}"
        client.write(path, content(path, 0, FILE_BYTES))
        self._files[path] = FILE_BYTES

    def _flush(self, path: str, writer: FileWriter) -> None:
        writer.write(content(path, self._files[path], RECORD_BYTES))
        writer.flush()
        self._files[path] += RECORD_BYTES

    def _open_stream(self, position: int) -> ExitStack:
        """Opens files until one has the victim at this position, and gives that one a worker."""
        fs, path = self._connect().fs, f"{self._top}/stream{position}"
        for _ in range(200):
            with ExitStack() as stream:
                new = NewFile(FLAGS["CREATE"] | FLAGS["OVERWRITE"], 0o644, 0o666)
                writer = stream.enter_context(fs.create(path, new))
                self._files[path] = 0
                self._flush(path, writer)
                hosts = [node.id.ipAddr for node in writer._writing._targets.nodes]
                if hosts[position : position + 1] == [self._victim]:
                    row = "hflush" if position else "hflush-first"
                    self._add(row, 0.1, partial(self._flush, path, writer))
                    return stream.pop_all()
        raise AssertionError(f"no pipeline has {self._victim} at position {position}")

    def _check(self, client: Client, path: str) -> None:
        data, length = client.read(path), self._files[path]
        # A broken stream may have more data than was acknowledged.
        if (data[:length] if "/stream" in path else data) != content(path, 0, length):
            sys.stderr.write(f"{path} has other data\n")
            os._exit(1)

    def _verify(self, client: Client) -> None:
        found = client.children(f"{self._top}/directories")
        missing = self._directories - {child.path.rpartition("/")[2] for child in found}
        assert not missing, f"directories are missing: {missing}"
        for path in self._files:
            self._check(client, path)
        client.delete(self._top)
        _say("verified", len(self._files))


def _say(*words: object) -> None:
    os.write(1, f"{' '.join(map(str, words))}\n".encode())


if __name__ == "__main__":
    Rows(*sys.argv[1:]).run()
