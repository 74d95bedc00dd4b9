"""A checkpointer saves images and uploads them to peers that refuse, vanish and break off (F4)."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import parse_qs, urlsplit

from hdfsd.base.errors import ConnectFailed, OutcomeUnknown, StorageError
from hdfsd.base.ids import Address, TxId
from hdfsd.namenode.standby import image_upload as http
from hdfsd.namenode.standby.checkpointer import Checkpointer
from hdfsd.namenode.standby.checkpoints import SETTLED
from hdfsd.namenode.standby.image_upload import SavedImage
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from tests.campaigns.images.namespaces import Sample
from tests.support.fakes.small_namenode import INFO, Ports, settings

PERIOD_S = 60
_SETTINGS = replace(settings(ha=True).checkpoint, period_ms=1000 * PERIOD_S, check_period_ms=5000)


def check(sample: Sample, dice: SimDice) -> None:
    world = SimWorld(dice.seed)
    world.run(_Story(Ports(world), sample.image, dice).check())


@dataclass
class _Reply:
    status: int
    text: str = ""
    headers: dict[str, str] = field(default_factory=dict)
    reason = "Reason"

    async def chunks(self) -> AsyncIterator[bytes]:
        yield self.text.encode()

    async def close(self) -> None: ...


@dataclass
class _Peer:
    parts: dict[int, bytes] = field(default_factory=dict)
    """What interrupted uploads have left, by the image's transaction."""
    settled: set[int] = field(default_factory=set)
    """The images that the peer has taken or rejected."""


class _Story:
    """Runs the checkpointer, and is its HTTP client."""

    def __init__(self, ports: Ports, image: bytes, dice: SimDice) -> None:
        self._ports, self._image, self._dice = ports, image, dice
        self._peers = {f"nn{number}": _Peer() for number in range(dice.pick((1, 2, 3)))}
        self._has_faults, self._uploads = True, 0
        self._applied_txid = self._image_txid = TxId(0)
        self._saved_ms = ports.clock.now_ms()
        self._settings = replace(
            _SETTINGS,
            txns=dice.pick((5, 30)),
            uploads_in_parallel=dice.chance(0.5),
            transfer_chunk_bytes=len(image) // dice.pick((1, 4)) + 1,
            transfer_bandwidth=len(image) // dice.pick((1, 8)) * dice.pick((0, 1)),
        )
        client: Any = self
        self._checkpointer = Checkpointer(
            clock=ports.clock,
            disk=ports.disk,
            http=client,
            peers=[Address(name, 9870) for name in self._peers],
            storage=lambda: INFO.storage,
            settings=self._settings,
            applied_txid=lambda: self._applied_txid,
            image_txid=lambda: self._image_txid,
            image_age_ms=0,
            save=self._save,
        )

    def _content(self, txid: int) -> bytes:
        return b"%d" % txid + self._image

    async def _save(self) -> SavedImage:
        txid, now_ms = self._applied_txid, self._ports.clock.now_ms()
        is_old = now_ms - self._saved_ms >= self._settings.period_ms
        assert txid - self._image_txid >= (1 if is_old else self._settings.txns), "a needless save"
        if self._has_faults and self._dice.chance(0.2):
            raise StorageError("the disk is full")
        self._image_txid, self._saved_ms = txid, now_ms
        await self._ports.disk.write_atomic(path := f"/name/{txid}", self._content(txid))
        return SavedImage(txid, path, hashlib.md5(self._content(txid)).hexdigest())

    async def request(
        self, method: str, url: str, *, headers: Mapping[str, str], body: Any, **_: int
    ) -> _Reply:
        self._uploads += 1
        try:
            assert self._uploads == 1 or self._settings.uploads_in_parallel
            txid = int(parse_qs(urlsplit(url).query)["txid"][0])
            return await self._receive(self._peers[urlsplit(url).hostname], txid, headers, body)
        finally:
            self._uploads -= 1
            await body.aclose()

    async def _receive(
        self, peer: _Peer, txid: int, headers: Mapping[str, str], body: AsyncIterator[bytes]
    ) -> _Reply:
        assert txid not in peer.settled, "an image is offered again"
        match self._dice.below(8) if self._has_faults else None:
            case 0:
                raise ConnectFailed("the peer is down")
            case 1:
                return _Reply(409, f"<th>MESSAGE:</th><td>another is {http.IN_PROCESS}</td>")
            case 2:
                return _Reply(500, "x" * self._dice.pick((0, http.PAGE_BYTES_MAX)))
            case 3:
                peer.settled.add(txid)
                return _Reply(self._dice.pick((409, 417)), "a recent image exists")
        kept = peer.parts.get(txid, b"")
        if kept and http.RESUME_HEADER in headers:
            return _Reply(http.RESUME_STATUS, "", {http.OFFSET_HEADER.lower(): str(len(kept))})
        peer.parts[txid] = kept[: int(headers.get(http.OFFSET_HEADER, 0))]
        async for chunk in body:
            if self._has_faults and self._dice.chance(0.2):
                raise OutcomeUnknown("the connection was lost")
            peer.parts[txid] += chunk
        assert peer.parts.pop(txid) == self._content(txid)
        peer.settled.add(txid)
        return _Reply(200)

    async def _run(self) -> None:
        """Lets transactions arrive under faults. The last image is saved after a quiet period, so
        every peer must be offered it."""
        running = asyncio.ensure_future(self._checkpointer.run())
        for _ in range(10):
            self._applied_txid += self._dice.below(12)
            await asyncio.sleep(self._dice.between(0, 30))
        self._has_faults = False
        for _ in range(2):
            await asyncio.sleep(5 * PERIOD_S)
            self._applied_txid += 1
        await asyncio.sleep(2 * PERIOD_S)
        running.cancel()
        await asyncio.wait([running])
        if not running.cancelled():
            running.result()

    async def check(self) -> None:
        self._ports.disk.make_dirs("/name")
        if self._dice.chance(0.3):
            self._applied_txid, self._has_faults = TxId(100), False
            image, self._has_faults = await self._save(), True
            await self._checkpointer.deliver(image)
        else:
            await self._run()
        assert self._image_txid == self._applied_txid
        assert all(self._image_txid in peer.settled for peer in self._peers.values())
        assert all(one.outcome in SETTLED for one in self._checkpointer.receivers)
