"""Reading edits from the NameNode's own directories while it writes them."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import TxId
from hdfsd.base.ports.journal import EditsChunk
from hdfsd.journal.editlog import codec
from hdfsd.namenode.edits import local_reader
from hdfsd.namenode.edits.local_reader import LocalReader
from tests.support.fakes.small_namenode import LivingNameNode, durable, mkdirs, on_virtual_time


def txids(chunk: EditsChunk) -> list[int]:
    return [txid for _, txid in codec.iter_ops(chunk.data, chunk.layout_version)]


@pytest.mark.parametrize("read_bytes", [200, 1 << 20])
def test_reads_of_any_size_return_all_edits(
    read_bytes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(local_reader, "READ_BYTES", read_bytes)

    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        for number in range(20):
            mkdirs(made, f"/{number}")
            if number in (5, 12):
                await made.lifecycle.images.roll_edits()
        await durable(made)
        last = made.state.applied_txid
        for size in (1, 3, 100):
            reader = LocalReader(made.ports.disk, made.storage)
            found: list[int] = []
            while (chunk := await reader.edits(TxId(len(found) + 1), size)).count:
                assert txids(chunk) == list(range(chunk.first_txid, chunk.last_txid + 1))
                assert chunk.count <= size
                found += txids(chunk)
            assert found == list(range(1, last + 1))
        # A position that nothing led to.
        assert txids(await reader.edits(TxId(10), 2)) == [10, 11]

    on_virtual_time(story, ha=False)


def test_a_deleted_segment_is_reported() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        await made.lifecycle.images.roll_edits()
        reader = LocalReader(made.ports.disk, made.storage)
        oldest = (await reader.manifest(TxId(1)))[0]
        name = f"edits_{1:019d}-{oldest.last_txid:019d}"
        await made.ports.disk.remove(f"/name/current/{name}")
        with pytest.raises(CorruptData, match="no segment holds transaction 1"):
            await reader.edits(TxId(1))
        assert await reader.manifest(TxId(1), in_progress_ok=True) == []
        left = await reader.manifest(TxId(oldest.last_txid + 1), in_progress_ok=True)
        assert left[0].in_progress

    on_virtual_time(story, ha=False)


def test_one_listing_serves_all_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        for _ in range(10):
            await made.lifecycle.images.roll_edits()
        monkeypatch.setattr(made.ports.disk, "list", listings := Mock(wraps=made.ports.disk.list))
        reader = LocalReader(made.ports.disk, made.storage)
        for first in range(1, 21, 2):
            assert txids(await reader.edits(TxId(first))) == [first, first + 1]
        assert listings.call_count == 1

    on_virtual_time(story, ha=False)
