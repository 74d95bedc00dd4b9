"""WebHDFS of a DataNode over real HTTP and a real data port; the NameNode is a stand-in."""

from __future__ import annotations

import asyncio
import json
import random
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web import WebHdfsSettings
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import FileNotFound
from hdfsd.base.ids import Address
from hdfsd.client.gateway.user_files import UserFiles
from hdfsd.daemons.web.server.upload_origins import UploadOrigins
from hdfsd.daemons.web.webhdfs.datanode import DataNodeWebHdfs
from hdfsd.datanode.data_port.local_blocks import LocalBlocks
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.io.http.server_and_client import RealHttpClient, RealHttpServer
from hdfsd.io.site import look_up_hosts
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs
from tests.unit.datanode.conftest import NAMESPACE, Node

BLOCK_BYTES = 1 << 20
FILE_ID = 16386


class NameNode:
    """Has one file, `/f`."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self.blocks: list[hdfs.ExtendedBlockProto] = []
        self.exists = self.complete = False
        self.requests: dict[str, Any] = {}
        self.called: defaultdict[str, asyncio.Event] = defaultdict(asyncio.Event)

    def forget_calls(self) -> None:
        self.requests.clear()
        self.called.clear()

    async def close(self) -> None:
        """There is no connection."""

    async def call(self, method: str, request: Message) -> Any:
        self.requests[method] = request
        response = getattr(self, f"on_{method}")(request)
        self.called[method].set()
        return response

    def _status(self) -> hdfs.HdfsFileStatusProto:
        status = hdfs.HdfsFileStatusProto(fileId=FILE_ID, blocksize=BLOCK_BYTES)
        status.block_replication = 1
        return status

    def on_create(self, request: Any) -> Any:
        self.exists, self.complete = True, False
        self.blocks.clear()
        response = client_namenode.CreateResponseProto()
        response.fs.CopyFrom(self._status())
        return response

    def on_append(self, request: Any) -> Any:
        if not self.exists:
            raise FileNotFound(f"Failed to append to non-existent file {request.src}")
        self.complete = False
        response = client_namenode.AppendResponseProto()
        response.stat.CopyFrom(self._status())
        return response

    def on_addBlock(self, request: Any) -> Any:
        if request.HasField("previous"):
            self.blocks[-1].CopyFrom(request.previous)
        block = hdfs.ExtendedBlockProto(
            poolId=NAMESPACE.block_pool_id, blockId=1000 + len(self.blocks), generationStamp=1
        )
        self.blocks.append(block)
        response = client_namenode.AddBlockResponseProto()
        response.block.CopyFrom(self._located(block, 0))
        return response

    def _located(self, block: hdfs.ExtendedBlockProto, offset: int) -> hdfs.LocatedBlockProto:
        located = hdfs.LocatedBlockProto(
            offset=offset,
            corrupt=False,
            locs=[self._node.target],
            storageIDs=[""],
            isCached=[False],
        )
        located.b.CopyFrom(block)
        located.storageTypes.append(hdfs.DISK)
        token = located.blockToken
        token.identifier = token.password = b""
        token.kind = token.service = ""
        return located

    def on_complete(self, request: Any) -> Any:
        if request.HasField("last"):
            self.blocks[-1].CopyFrom(request.last)
        self.complete = True
        return client_namenode.CompleteResponseProto(result=True)

    def on_getFileInfo(self, request: Any) -> Any:
        return client_namenode.GetFileInfoResponseProto(fs=self._status() if self.exists else None)

    def on_delete(self, request: Any) -> Any:
        self.exists = False
        return client_namenode.DeleteResponseProto(result=True)

    def on_getBlockLocations(self, request: Any) -> Any:
        if not self.exists:
            raise FileNotFound(f"File does not exist: {request.src}")
        response = client_namenode.GetBlockLocationsResponseProto()
        located, at = response.locations, 0
        for block in self.blocks:
            located.blocks.append(self._located(block, at))
            at += block.numBytes
        located.fileLength, located.underConstruction, located.isLastBlockComplete = at, False, True
        return response


class World:
    """A DataNode with its web server, and a client."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.namenode = NameNode(node)
        self.callers: list[Caller] = []
        self.activity = Activity()
        self.is_local = True
        self._client = RealHttpClient()
        self._threads = ThreadPoolExecutor(4)

    def open(self, caller: Caller, namenodes: Sequence[Address], token: object) -> UserFiles:
        """In place of client.gateway.user_sessions."""
        self.callers.append(caller)
        settings = ClientSettings.from_configuration(Configuration.parse([]))

        async def call_datanode(address: Address, method: str, request: Message) -> Any:
            raise AssertionError(method)

        peers = Peers(self.node.settings, self.node.datanode_id, activity=self.activity)
        local = LocalBlocks(self.node.store, peers) if self.is_local else None
        proxy: Any = self.namenode
        return UserFiles(proxy, call_datanode, settings, self._threads, "client", local)

    async def find(self, name: str) -> Sequence[Address]:
        """In place of client.gateway.known_namenodes."""
        return [Address("nn1", 8020)]

    async def run(self, story: Callable[[World], Awaitable[None]]) -> None:
        parts: Any = self
        settings = WebHdfsSettings.from_configuration(Configuration.parse([]))
        origins = UploadOrigins(settings, [], look_up_hosts)
        handler = DataNodeWebHdfs(parts, parts, settings, origins).handle
        self.listener = await RealHttpServer().serve(Address("127.0.0.1", 0), handler)
        try:
            await story(self)
        finally:
            await self._client.close()
            await self.listener.close()
            self._threads.shutdown()

    async def ask(
        self, method: str, target: str, body: bytes | None = None, **headers: str
    ) -> tuple[int, Any, bytes]:
        """Status, headers and body."""
        url = f"http://{self.listener.address}/webhdfs/v1{target}&user.name=ann"
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        reply = await self._client.request(
            method,
            url,
            headers=named,
            body=None if body is None else _in_pieces(body),
            connect_ms=5000,
            read_ms=20_000,
        )
        try:
            return reply.status, reply.headers, b"".join([part async for part in reply.chunks()])
        finally:
            await reply.close()

    async def cut(self, head: str, part: bytes) -> None:
        """Sends a request whose body ends too early, and waits until the server has noticed."""
        reader, writer = await asyncio.open_connection(
            self.listener.address.host, self.listener.address.port
        )
        writer.write(head.encode() + part)
        writer.write_eof()
        await reader.read()
        writer.close()


async def _in_pieces(body: bytes) -> AsyncIterator[bytes]:
    for at in range(0, len(body), 100_000):
        yield body[at : at + 100_000]


@pytest.fixture
def play(tmp_path: Path) -> Iterator[Callable[[Callable[[World], Awaitable[None]]], None]]:
    node = Node(tmp_path)

    def run(story: Callable[[World], Awaitable[None]]) -> None:
        asyncio.run(asyncio.wait_for(World(node).run(story), 60))

    yield run
    node.stop()


DATA = random.Random(1).randbytes(2 * BLOCK_BYTES + 12_345)


@pytest.mark.parametrize("is_local", [True, False])
@pytest.mark.parametrize("sized", [True, False])
def test_the_bytes_read_are_the_bytes_written(play: Any, sized: bool, is_local: bool) -> None:
    async def story(world: World) -> None:
        world.is_local = is_local
        length = {"Content_Length": str(len(DATA))} if sized else {}
        status, headers, _ = await world.ask("PUT", "/f?op=CREATE&permission=600", DATA, **length)
        assert (status, headers["location"]) == (201, "hdfs:///f")
        assert world.namenode.requests["create"].masked.perm == 0o600
        assert world.namenode.complete
        assert len(world.namenode.blocks) == 3
        assert {caller.user for caller in world.callers} == {"ann"}
        if is_local:
            assert world.activity.count("BytesWritten") == len(DATA)
        for query, expected in (
            ("", DATA),
            ("&offset=7&length=5", DATA[7:12]),
            (
                f"&offset={BLOCK_BYTES - 3}&length={BLOCK_BYTES + 9}",
                DATA[BLOCK_BYTES - 3 :][: BLOCK_BYTES + 9],
            ),
            (f"&offset={len(DATA) - 4}&length=100", DATA[-4:]),
            (f"&offset={len(DATA)}", b""),
            ("&length=0", b""),
        ):
            status, headers, content = await world.ask("GET", f"/f?op=OPEN{query}")
            assert status == 200
            assert headers["content-length"] == str(len(expected))
            assert content == expected
        status, headers, content = await world.ask("HEAD", "/f?op=OPEN")
        assert (status, headers["content-length"], content) == (200, str(len(DATA)), b"")

    play(story)


@pytest.mark.parametrize(
    "kind", ["Content-Length: 3000000", "Transfer-Encoding: chunked", "Content-Length: 5000"]
)
def test_a_body_that_ends_too_early_leaves_no_file(play: Any, kind: str) -> None:
    part = b"a" * 2_000_000 if "3000000" in kind else b"a" * 4000
    if "chunked" in kind:
        part = b"f4240\r\n" + b"a" * 1_000_000 + b"\r\nf4240\r\nabc"

    async def story(world: World) -> None:
        head = f"PUT /webhdfs/v1/f?op=CREATE HTTP/1.1\r\nHost: h\r\n{kind}\r\n\r\n"
        await world.cut(head, part)
        await world.namenode.called["delete"].wait()
        assert not world.namenode.complete
        deleted = world.namenode.requests["delete"].src
        assert deleted == f"/.reserved/.inodes/{FILE_ID}"

    play(story)


def test_an_append_that_ends_too_early_closes_the_file(play: Any) -> None:
    async def story(world: World) -> None:
        await world.ask("PUT", "/f?op=CREATE", b"before")
        world.namenode.forget_calls()
        head = "POST /webhdfs/v1/f?op=APPEND HTTP/1.1\r\nHost: h\r\nContent-Length: 9000\r\n\r\n"
        await world.cut(head, b"short")
        await world.namenode.called["complete"].wait()
        assert "addBlock" not in world.namenode.requests

        world.namenode.forget_calls()
        await world.cut(head.replace("9000", "9000000"), b"x" * 3_000_000)
        await world.namenode.called["complete"].wait()
        _, _, content = await world.ask("GET", "/f?op=OPEN")
        assert content == b"before" + b"x" * 3_000_000
        assert "delete" not in world.namenode.requests

    play(story)


@pytest.mark.parametrize(("flags", "syncs"), [("create", False), ("create,sync_block", True)])
def test_blocks_are_synced_if_the_client_wants_it(
    play: Any, monkeypatch: pytest.MonkeyPatch, flags: str, syncs: bool
) -> None:
    synced: list[str] = []
    monkeypatch.setattr(ReplicaFiles, "sync", lambda files: synced.append(files.path))

    async def story(world: World) -> None:
        status, _, _ = await world.ask("PUT", f"/f?op=CREATE&createflag={flags}", b"some")
        assert status == 201
        assert bool(synced) == syncs

    play(story)


def test_invalid_requests_get_an_error_response(play: Any) -> None:
    async def story(world: World) -> None:
        for method, target, status, kind in (
            ("GET", "/f?op=OPEN", 404, "FileNotFoundException"),
            ("POST", "/f?op=APPEND", 404, "FileNotFoundException"),
            ("GET", "/f?op=OPEN&offset=-1", 400, "IllegalArgumentException"),
            ("GET", "/f?op=LISTSTATUS", 400, "IllegalArgumentException"),
            ("PUT", "/f?op=CREATE&createflag=nonsense", 400, "IllegalArgumentException"),
        ):
            found, headers, content = await world.ask(method, target)
            error = json.loads(content)["RemoteException"]
            assert (found, error["exception"]) == (status, kind)
            assert headers["connection"] == "close"
        await world.ask("PUT", "/f?op=CREATE", b"some")
        status, _, content = await world.ask("GET", "/f?op=OPEN&offset=5")
        assert (status, json.loads(content)["RemoteException"]["exception"]) == (
            403,
            "EOFException",
        )

    play(story)


def test_an_options_request_lists_the_allowed_methods(play: Any) -> None:
    async def story(world: World) -> None:
        status, headers, _ = await world.ask("OPTIONS", "/f?op=CREATE")
        assert status == 200
        assert headers["access-control-allow-origin"] == "*"
        assert headers["access-control-allow-methods"] == "PUT"

    play(story)


def test_a_checksum_has_hadoops_form(play: Any) -> None:
    async def story(world: World) -> None:
        await world.ask("PUT", "/f?op=CREATE", b"hello-world\n")
        _, _, content = await world.ask("GET", "/f?op=GETFILECHECKSUM")
        assert json.loads(content)["FileChecksum"] == {
            "algorithm": "MD5-of-0MD5-of-512CRC32C",
            "bytes": "00000200000000000000000069badd17f5df4521ca236c039643591c00000000",
            "length": 28,
        }

    play(story)


@pytest.mark.slow
def test_corrupt_data_is_never_served(play: Any) -> None:
    async def story(world: World) -> None:
        await world.ask("PUT", "/f?op=CREATE", DATA)
        (path,) = world.node.files("**/blk_1001")
        with open(path, "r+b") as file:
            file.seek(500_000)
            file.write(b"wrong")
        with pytest.raises(Exception, match="cut"):
            await world.ask("GET", "/f?op=OPEN")
        assert world.node.listener.corrupted

    play(story)
