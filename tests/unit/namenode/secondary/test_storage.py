"""The checkpoint directories."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable

import pytest

from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.ids import TxId
from hdfsd.namenode.secondary.signature import Segment
from hdfsd.namenode.secondary.storage import CheckpointStorage
from simulator.ports.world import SimWorld
from tests.support.fakes.small_namenode import INFO, Ports

SEGMENT = Segment(TxId(1), TxId(4))


async def body(*pieces: bytes) -> AsyncIterator[bytes]:
    for piece in pieces:
        yield piece


def play(story: Callable[[Ports, CheckpointStorage], Awaitable[None]]) -> None:
    world = SimWorld("checkpoint directories")

    async def run() -> None:
        ports = Ports(world)
        await story(ports, storage_of(ports))

    world.run(run())


def storage_of(ports: Ports) -> CheckpointStorage:
    return CheckpointStorage(
        disk=ports.disk, clock=ports.clock, image_dirs=["/a", "/b"], edits_dirs=["/b", "/e"]
    )


async def receive(storage: CheckpointStorage, txid: int) -> None:
    await storage.receive_image(TxId(txid), body(b"image"), size=5, md5_hex=None)


def test_version_is_written_where_an_image_is() -> None:
    async def story(ports: Ports, storage: CheckpointStorage) -> None:
        await storage.open()
        assert storage.namespace is None
        await storage.write_versions(INFO)
        assert not ports.disk.exists("/a/current/VERSION")
        assert ports.disk.exists("/e/current/VERSION"), "it is for edits only"
        await receive(storage, 7)
        await storage.write_versions(INFO)
        storage.unlock()
        again = storage_of(ports)
        await again.open()
        assert again.namespace == INFO
        assert again.newest_image_txid() == 7

    play(story)


def test_a_new_directory_joins_the_others() -> None:
    async def story(ports: Ports, storage: CheckpointStorage) -> None:
        await storage.open()
        await receive(storage, 7)
        await storage.write_versions(INFO)
        storage.unlock()
        await ports.disk.remove_tree("/b")
        again = storage_of(ports)
        await again.open()
        assert again.namespace == INFO
        assert ports.disk.list("/b/current") == []
        await receive(again, 9)
        await again.write_versions(INFO)
        assert ports.disk.exists("/b/current/VERSION")

    play(story)


def test_format_sets_everything_aside() -> None:
    async def story(ports: Ports, storage: CheckpointStorage) -> None:
        await storage.open()
        await receive(storage, 7)
        await storage.write_versions(INFO)
        storage.unlock()
        again = storage_of(ports)
        await again.open(erase=True)
        assert ports.disk.exists("/a/before-format/fsimage_0000000000000000007")
        assert again.namespace is None
        assert again.images() == []

    play(story)


def test_a_directory_in_use_is_refused() -> None:
    async def story(ports: Ports, storage: CheckpointStorage) -> None:
        await storage.open()
        with pytest.raises(StorageError, match="/a is in use"):
            await storage_of(ports).open()

    play(story)


def test_a_segment_is_stored_in_each_directory_or_nowhere() -> None:
    async def story(ports: Ports, storage: CheckpointStorage) -> None:
        await storage.open()
        with pytest.raises(CorruptData, match="9 bytes were announced"):
            await storage.receive_segment(SEGMENT, body(b"ed", b"its"), size=9)
        assert ports.disk.list("/b/current") == ports.disk.list("/e/current") == []
        assert storage.segment_path(SEGMENT) is None
        await storage.receive_segment(SEGMENT, body(b"ed", b"its"), size=5)
        name = "edits_0000000000000000001-0000000000000000004"
        assert ports.disk.list("/b/current") == ports.disk.list("/e/current") == [name]
        assert storage.segment_path(SEGMENT) == f"/b/current/{name}"
        await storage.discard([SEGMENT])
        assert storage.segment_path(SEGMENT) is None

    play(story)


def test_a_failed_directory_is_used_again_when_it_works(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(ports: Ports, storage: CheckpointStorage) -> None:
        await storage.open()
        free_bytes, failing = ports.disk.free_bytes, {"/a"}

        def free_or_fail(path: str) -> int:
            if path in failing:
                raise OSError(30, "Read-only file system", path)
            return free_bytes(path)

        monkeypatch.setattr(ports.disk, "free_bytes", free_or_fail)
        await storage.prepare()
        assert storage.image_dirs == ["/b"]
        assert "Read-only" in storage.failed_dirs["/a"]
        failing.clear()
        await storage.prepare()
        assert storage.image_dirs == ["/a", "/b"]
        failing |= {"/b", "/e"}
        with pytest.raises(
            StorageError, match=r"every directory of dfs\.namenode\.checkpoint\.edi"
        ):
            await storage.prepare()
        failing.add("/a")
        with pytest.raises(StorageError, match="every checkpoint directory has failed"):
            await storage.prepare()

    play(story)
