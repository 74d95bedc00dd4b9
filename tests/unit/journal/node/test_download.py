"""Downloads from a peer that is slow, silent or wrong, in virtual time (R3)."""

from __future__ import annotations

from collections.abc import AsyncIterator
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.segment import header
from hdfsd.journal.node.download import Downloader
from tests.support.edit_frames import frame, frames
from tests.support.fakes.simulated_quorum import Quorum, pause, simulated

WHOLE, PATH = header() + frames(3, 28), "/journal/copy"


async def download(
    quorum: Quorum,
    data: bytes = WHOLE,
    *,
    status: int = 200,
    surplus: int = 0,
    pause_s: float = 0,
    bandwidth: int = 0,
    is_wanted: bool = True,
    dead_connections: int = 0,
) -> bytes:
    """Returns the durable copy of a reply that arrives in pieces of 100 bytes."""

    async def chunks() -> AsyncIterator[bytes]:
        is_dead = http.request.await_count <= dead_connections
        for offset in range(0, len(data), 100):
            await pause(60 if is_dead and offset else pause_s)
            yield data[offset : offset + 100]

    headers = {"content-length": str(len(data) - surplus)}
    reply = SimpleNamespace(
        status=status, reason="", headers=headers, chunks=chunks, close=AsyncMock()
    )
    http, disk = SimpleNamespace(request=AsyncMock(return_value=reply)), quorum.client.disk
    disk.make_dirs("/journal")
    downloader = Downloader(
        disk=disk, http=http, clock=quorum.client.clock, timeout_ms=60_000, bandwidth=bandwidth
    )
    await downloader.fetch("url", PATH, TxId(3), TxId(28), lambda: is_wanted)
    return disk.platter.durable(PATH)


@simulated
async def test_only_the_requested_transactions_are_kept(quorum: Quorum) -> None:
    for options in (
        {"data": WHOLE + frame(29)[:-1]},
        {"pause_s": 2},
        {"pause_s": 0.3, "is_wanted": False},
    ):
        assert await download(quorum, **options) == WHOLE
    for options, text in [
        ({"data": WHOLE[:-1]}, r"3..27, not 3..28 \("),
        ({"data": WHOLE + frame(29)}, "3..29, not 3..28$"),
        ({"data": header() + frames(2, 28)}, "2..28, not"),
        ({"status": 404}, "HTTP 404"),
        ({"surplus": 1}, "exceeds"),
        ({"surplus": -1}, "ended after"),
        ({"pause_s": 2, "is_wanted": False}, "silent"),
    ]:
        with pytest.raises(IOFault, match=text):
            await download(quorum, **options)
        assert not quorum.client.disk.exists(PATH)


@simulated
async def test_a_download_from_a_machine_that_has_restarted_begins_again(quorum: Quorum) -> None:
    assert await download(quorum, dead_connections=1) == WHOLE
    assert quorum.world.loop.time() < 5


@simulated
async def test_the_bandwidth_is_kept_in_virtual_time(quorum: Quorum) -> None:
    for bandwidth in (1, 70, 1300):
        begun_s = quorum.world.loop.time()
        await download(quorum, bandwidth=bandwidth)
        assert quorum.world.loop.time() - begun_s == pytest.approx(len(WHOLE) / bandwidth, abs=0.02)


@simulated
async def test_a_segment_is_fetched_only_if_it_fits(quorum: Quorum) -> None:
    platter = quorum.client.disk.platter
    platter.capacity_bytes = platter.used_bytes + len(WHOLE) - 1
    with pytest.raises(IOFault, match="no space for"):
        await download(quorum)
    platter.capacity_bytes += 1
    assert await download(quorum) == WHOLE
