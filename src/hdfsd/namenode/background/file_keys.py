"""Driver. Keeps a stock of encrypted keys for new files in encryption zones, while this NameNode is
active. Enforces P14.

Handlers take keys without waiting. Only tasks of this module call the KMS, one for each zone key,
so a slow or dead KMS delays no call but the creations that find the stock empty (P7).
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from hdfsd.base.config.protection.key_provider import PROVIDER_KEY
from hdfsd.base.config.settings.namenode import ZoneSettings
from hdfsd.base.errors import HdfsdError, IOFault, RemoteFault
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.key_provider import EncryptedKey, KeyMetadata, KmsUnreachable
from hdfsd.namenode.namespace.checks.zones import current_zones
from hdfsd.namenode.state.state import NameNodeState

log = logging.getLogger(__name__)


class KeySource(Protocol):
    """The methods of ports.key_provider.KeyProvider that a NameNode uses. None of them reveals a
    key."""

    async def metadata(self, name: str) -> KeyMetadata | None: ...

    async def generate(self, name: str, count: int = 1) -> Sequence[EncryptedKey]: ...

    async def reencrypt(self, keys: Sequence[EncryptedKey]) -> Sequence[EncryptedKey]: ...


MakeProvider = Callable[[], KeySource]
"""A function that returns the configured KMS. It raises HdfsdError if its URI can't be used."""


@dataclass(slots=True)
class _Stock:
    keys: deque[tuple[int, EncryptedKey]] = field(default_factory=deque)
    """The keys with the times at which they expire, oldest first."""
    fetch: asyncio.Task[RemoteFault | None] | None = None
    """The last request to the KMS, whose result is its failure."""
    is_failing: bool = False


class FileKeys:
    def __init__(
        self,
        state: NameNodeState,
        clock: Clock,
        settings: ZoneSettings,
        make_provider: MakeProvider | None,
    ) -> None:
        self._state = state
        self._clock = clock
        self.settings = settings
        self._make_provider = make_provider
        self._provider: KeySource | None = None
        self._stocks: dict[str, _Stock] = {}
        self._low = max(1, int(settings.stock_max * settings.stock_low))

    @property
    def has_provider(self) -> bool:
        return self._make_provider is not None

    def provider(self) -> KeySource:
        """Returns the KMS. Raises IOFault if no usable one is configured."""
        if self._provider is None:
            if self._make_provider is None:
                raise IOFault(
                    f"No key provider is available for encryption zones: set {PROVIDER_KEY} on the"
                    " NameNodes"
                )
            try:
                self._provider = self._make_provider()
            except HdfsdError as error:
                raise IOFault(str(error)) from error
        return self._provider

    def take(self, name: str) -> EncryptedKey | None:
        """Returns an unused key, or None if `fill` is needed first."""
        stock = self._stock(name)
        if not stock.keys:
            return None
        _, key = stock.keys.popleft()
        if len(stock.keys) < self._low:
            self._fetch(name, stock, self.settings.stock_max - len(stock.keys))
        return key

    async def fill(self, name: str) -> None:
        """Waits for the KMS if the stock is empty, and raises its failure. The stock may be empty
        again when this returns."""
        stock = self._stock(name)
        if not stock.keys:
            fetch = self._fetch(name, stock, self._low)
            await asyncio.wait((fetch,))
            if not fetch.cancelled() and (failure := fetch.result()) is not None:
                raise RemoteFault.of(failure.wire_class, failure.message)

    def discard(self, name: str) -> None:
        """Forgets the keys, also those that are being fetched: they may have an old version."""
        stock = self._stocks.pop(name, None)
        if stock is not None and stock.fetch is not None:
            stock.fetch.cancel()

    async def run(self) -> None:
        """Fetches the first keys of all zones, and then waits until it is cancelled. The stocks end
        with it, because another NameNode may re-encrypt a zone before this one is active again."""
        try:
            await self._warm_up()
            await asyncio.Event().wait()
        finally:
            fetches = [stock.fetch for stock in self._stocks.values() if stock.fetch is not None]
            for name in list(self._stocks):
                self.discard(name)
            await asyncio.gather(*fetches, return_exceptions=True)

    async def _warm_up(self) -> None:
        ns = self._state.namespace
        names = dict.fromkeys(ns.zones[row].keyName for row in current_zones(ns))
        if names:
            await asyncio.sleep(self.settings.warm_up_delay_ms / 1000)
        retries = 0
        for name in names:
            while not await self._is_answered(name):
                if retries == self.settings.warm_up_retries_max:
                    return  # The first new file of each zone fetches its keys.
                retries += 1
                await asyncio.sleep(self.settings.warm_up_retry_ms / 1000)

    async def _is_answered(self, name: str) -> bool:
        try:
            await self.fill(name)
        except RemoteFault as failure:
            return not isinstance(failure, KmsUnreachable)
        return True

    def _stock(self, name: str) -> _Stock:
        stock = self._stocks.get(name) or self._stocks.setdefault(name, _Stock())
        while stock.keys and stock.keys[0][0] < self._clock.now_ms():
            stock.keys.popleft()
        return stock

    def _fetch(self, name: str, stock: _Stock, count: int) -> asyncio.Task[RemoteFault | None]:
        if stock.fetch is None or stock.fetch.done():
            work = self._generate(name, stock, count)
            stock.fetch = asyncio.get_running_loop().create_task(work, name="fetch file keys")
        return stock.fetch

    async def _generate(self, name: str, stock: _Stock, count: int) -> RemoteFault | None:
        try:
            keys = await self.provider().generate(name, count)
        except RemoteFault as failure:
            if not stock.is_failing:
                log.warning("can't fetch keys for new files with the key %r: %s", name, failure)
            stock.is_failing = True
            return failure
        stock.is_failing = False
        expiry_ms = self._clock.now_ms() + self.settings.stock_life_ms
        stock.keys.extend((expiry_ms, key) for key in keys)
        return None
