from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.ids import TxId
from hdfsd.namenode.edits import lagging_edits
from hdfsd.namenode.edits.lagging_edits import LaggingEdits
from hdfsd.namenode.edits.local_edits import EditsLost


class Directories:
    """Edits directories whose rolls wait until `is_fast` is set."""

    def __init__(self) -> None:
        self.done: list[object] = []
        self.is_fast = asyncio.Event()
        self.error: EditsLost | None = None

    async def start_segment(self, first_txid: TxId, layout_version: int) -> None:
        await self.is_fast.wait()
        if self.error is not None:
            raise self.error
        self.done.append(("start", first_txid))

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        await self.is_fast.wait()
        self.done.append(("finalize", last_txid))

    async def write(self, data: bytes) -> None:
        self.done.append(data)

    def write_behind(self, data: bytes, sync_delay_ms: int) -> None:
        self.done.append(data)


def test_a_roll_on_a_fast_disk_is_complete_when_it_returns() -> None:
    async def scenario() -> None:
        local = Directories()
        local.is_fast.set()
        edits = LaggingEdits(local, 600_000)
        await edits.start_segment(TxId(1), -1)
        edits.write_behind(b"a", 100)
        assert local.done == [("start", 1), b"a"]

    asyncio.run(scenario())


def test_a_slow_disk_gets_all_steps_later_and_in_order() -> None:
    async def scenario() -> None:
        local = Directories()
        edits = LaggingEdits(local, 1)
        for txid, data in ((TxId(1), b"a"), (TxId(2), b"b")):
            await edits.start_segment(txid, -1)
            edits.write_behind(data, 100)
            await edits.finalize_segment(txid, txid)
        assert local.done == []
        local.is_fast.set()
        await edits.caught_up()
        assert local.done == [
            *(("start", 1), b"a", ("finalize", 1)),
            *(("start", 2), b"b", ("finalize", 2)),
        ]

    asyncio.run(scenario())


def test_a_failure_in_the_background_fails_the_next_write() -> None:
    async def scenario() -> None:
        local = Directories()
        edits = LaggingEdits(local, 1)
        await edits.start_segment(TxId(1), -1)
        local.error = EditsLost("0 edits directories are left")
        local.is_fast.set()
        with pytest.raises(EditsLost):
            await edits.caught_up()
        with pytest.raises(EditsLost, match="0 edits directories"):
            edits.write_behind(b"a", 100)

    asyncio.run(scenario())


def test_the_backlog_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lagging_edits, "BACKLOG_BYTES_MAX", 1 << 20)

    async def scenario() -> None:
        edits = LaggingEdits(Directories(), 1)
        await edits.start_segment(TxId(1), -1)
        edits.write_behind(bytes(1 << 20), 100)
        with pytest.raises(EditsLost, match="more than 1 MiB behind"):
            edits.write_behind(b"a", 100)
        await edits.abandon()

    asyncio.run(scenario())
