"""Adapter. Clusters in memory behind `hdfs://`, whose clients a test can cut off at any change.

The client's requests go straight to a NameNode's real handlers, so permissions, leases, snapshots
and their reports are the product's. A dictionary of blocks replaces the DataNodes. There is no
encryption and no erasure coding.
"""

from __future__ import annotations

import asyncio
import inspect
import os
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from itertools import count
from typing import Any, Self

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError, IOFault, LinkError
from hdfsd.base.ids import Block
from hdfsd.client.file_reader import WHOLE, Span
from hdfsd.client.fs.filesystems import APPEND, NEW_BLOCK, HdfsFileSystem
from hdfsd.client.new_file import NewFile
from hdfsd.protocol.wire.messages import Message, client_namenode
from hdfsd.tools.copying.places import Clients, Place
from hdfsd.tools.mirror.lock import Lock
from tests.support.fakes.small_namenode import HandlerRig, block_of, call, extended

SUPERUSER = "hdfs"


class MemoryCluster(HandlerRig):
    def __init__(self, keys: dict[str, Any]) -> None:
        super().__init__(ha=False, **keys)
        self.add_nodes("dn")
        self.data: dict[int, bytes] = {}
        """The bytes of each block, by its id."""
        self.writers: dict[int, _Writer] = {}
        """The last writer of each file, by the file's id."""


class MemoryClusters:
    """A cluster for each host name, made on first use. `east`, `east:8020` and `east.example` are
    addresses of one cluster."""

    def __init__(self, clients: Clients, keys: dict[str, str]) -> None:
        self.clients, self._keys = clients, keys
        self.user = SUPERUSER
        """The user who makes all calls."""
        self.changes = 0
        """The number of calls that have changed a namespace."""
        self.before_call: Callable[[str, str, Any], None] = lambda authority, method, request: None
        """A hook that may raise an error, or act as another client."""
        self.is_lost: Callable[[str], bool] = lambda uri: False
        """A hook that names the files whose blocks can't be read."""
        self.lock = threading.RLock()
        self._clusters: dict[str, MemoryCluster] = {}
        self._cut_at: int | None = None
        self._call_ids = count(1)

    def place(self, uri: str) -> Place:
        return self.clients.place(uri)

    def cluster(self, authority: str) -> MemoryCluster:
        name = authority.partition(":")[0].partition(".")[0]
        with self.lock:
            if name not in self._clusters:
                self._clusters[name] = MemoryCluster(self._keys)
            return self._clusters[name]

    @contextmanager
    def cut_after(self, changes: int) -> Iterator[None]:
        """Lets the block make so many changes. All later calls raise LinkError, so the clusters
        are left as after a kill. Errors that follow from the cut are suppressed."""
        self._cut_at = self.changes + changes
        try:
            yield
        except HdfsdError:
            if self.changes < self._cut_at:
                raise
        finally:
            self._cut_at = None

    def serve(self, authority: str, method: str, request: Message) -> Any:
        with self.lock:
            if self._cut_at is not None and self.changes >= self._cut_at:
                raise LinkError("the test has cut the client off")
            self.before_call(authority, method, request)
            cluster, call_id = self.cluster(authority), next(self._call_ids)
            cluster.clock.jumped_ms = call_id
            made, txid = call(method, self.user, call_id=call_id), cluster.log.last_txid
            answer = getattr(cluster.client, made.method.handler)(request, made)
            if inspect.iscoroutine(answer):
                answer = asyncio.run(answer)
            for _ in cluster.state.free_waiting():
                pass
            self.changes += cluster.log.last_txid != txid
            return answer


class _Writer:
    """A stand-in for FileWriter that stores each write as one block, which readers see at once."""

    def __init__(
        self, world: MemoryClusters, client: HdfsFileSystem, path: str, file_id: int
    ) -> None:
        self._world, self._call = world, client.call_active
        self._cluster = world.cluster(client._authority)
        self._cluster.writers[file_id] = self
        self._file: dict[str, Any] = {
            "src": path,
            "clientName": client.client_name,
            "fileId": file_id,
        }
        self._is_abandoned = False
        self.last: Block | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if not self._is_abandoned:
            self.complete()

    def write(self, data: bytes) -> None:
        if data:
            previous = extended(self.last) if self.last else None
            request = client_namenode.AddBlockRequestProto(previous=previous, **self._file)
            with self._world.lock:
                self.last = block_of(self._call("addBlock", request).block, len(data))
                self._cluster.data[self.last.block_id] = bytes(data)
                self._cluster.received(self.last, "dn")

    def abandon(self) -> None:
        self._is_abandoned = True

    def complete(self) -> None:
        last = extended(self.last) if self.last else None
        request = client_namenode.CompleteRequestProto(last=last, **self._file)
        assert self._call("complete", request).result


@contextmanager
def memory_clusters(keys: dict[str, str] | None = None) -> Iterator[MemoryClusters]:
    """Connects every HdfsFileSystem of this process to new clusters while the block runs."""
    values = {"fs.defaultFS": "hdfs://east", "dfs.replication": "1", **(keys or {})}
    world = MemoryClusters(Clients(Configuration.parse([], values)), keys or {})

    def writer(client: HdfsFileSystem, path: str, new: NewFile, created: Any) -> _Writer:
        return _Writer(world, client, path, created.fs.fileId)

    def reopen(client: HdfsFileSystem, path: str, **_: bool) -> _Writer:
        request = client_namenode.AppendRequestProto(
            src=path, clientName=client.client_name, flag=APPEND | NEW_BLOCK
        )
        answer = client.call_active("append", request)
        writer = _Writer(world, client, path, answer.stat.fileId)
        writer.last = block_of(answer.block) if answer.HasField("block") else None
        return writer

    def recover_lease(client: HdfsFileSystem, path: str) -> None:
        world.cluster(client._authority).writers[client.status(path).file_id].complete()

    def content(client: HdfsFileSystem, path: str) -> bytes:
        located, stored = client._located(path), world.cluster(client._authority).data
        blocks = [*located.blocks, *([located.lastBlock] if located.HasField("lastBlock") else [])]
        data = b"".join({one.b.blockId: stored[one.b.blockId] for one in blocks}.values())
        return data if located.underConstruction else data[: located.fileLength]

    def read(client: HdfsFileSystem, path: str, span: Span = WHOLE) -> Iterator[bytes]:
        if data := content(client, path)[span.start :]:
            if world.is_lost(client.uri + path):
                raise IOFault(f"Could not obtain block of {path}")
            yield data

    def name_lock(lock: Lock, file: Place, init: Callable[..., None] = Lock.__init__) -> None:
        """A mirror's lock holds for the whole machine, where other processes use the same URIs."""
        init(lock, file)
        lock._name += f"-{os.getpid()}"

    methods: dict[str, Callable[..., object]] = {
        "_send": lambda client, name, request, **_: world.serve(client._authority, name, request),
        "_writer": writer,
        "reopen": reopen,
        "recover_lease": recover_lease,
        "read": read,
        "length": lambda client, path: len(content(client, path)),
        "checksum": lambda client, path: None,
        "composite_crc": lambda client, path, length: None,
        "key_provider_uri": lambda client: None,
    }
    with pytest.MonkeyPatch.context() as patches, closing(world.clients):
        for name, method in methods.items():
            patches.setattr(HdfsFileSystem, name, method)
        patches.setattr(Lock, "__init__", name_lock)
        yield world
