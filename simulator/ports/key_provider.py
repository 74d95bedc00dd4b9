"""Adapter. A simulated KMS, which may be slow, may not answer, and may refuse."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Callable, Sequence
from dataclasses import replace

from hdfsd.base.errors import IOFault, RemoteFault
from hdfsd.base.ports.key_provider import EncryptedKey, KeyMetadata


class SimKeyProvider:
    """The calls that a NameNode makes. A reply is made when its request arrives, so a slow one may
    have an outdated version."""

    def __init__(self, *names: str) -> None:
        self.versions = dict.fromkeys(names, 1)
        """The number of versions of each key."""
        self.delay_s: Callable[[], float] = lambda: 0.001
        self.failure: Callable[[], RemoteFault | None] = lambda: None
        self.calls = 0
        self._generated = 0

    def roll(self, name: str) -> None:
        self.versions[name] += 1

    def file_key(self, key: EncryptedKey) -> bytes:
        """Decrypts a key."""
        return _masked(key.material, key.version_name)

    async def metadata(self, name: str) -> KeyMetadata | None:
        count = self.versions.get(name)
        await self._reply()
        return None if count is None else KeyMetadata(created_ms=0, versions=count)

    async def generate(self, name: str, count: int = 1) -> Sequence[EncryptedKey]:
        version, first = self._current(name), self._generated
        self._generated += count
        secrets = [number.to_bytes(16) for number in range(first, first + count)]
        await self._reply()
        return [EncryptedKey(name, version, each, _masked(each, version)) for each in secrets]

    async def reencrypt(self, keys: Sequence[EncryptedKey]) -> Sequence[EncryptedKey]:
        version = self._current(keys[0].name)
        await self._reply()
        return [
            replace(key, version_name=version, material=_masked(self.file_key(key), version))
            for key in keys
        ]

    def _current(self, name: str) -> str:
        if name not in self.versions:
            raise IOFault(f"No KeyVersion exists for key '{name}'")
        return f"{name}@{self.versions[name] - 1}"

    async def _reply(self) -> None:
        self.calls += 1
        await asyncio.sleep(self.delay_s())
        if (failure := self.failure()) is not None:
            raise failure


def _masked(material: bytes, version_name: str) -> bytes:
    mask = hashlib.sha256(version_name.encode()).digest()
    return bytes(one ^ other for one, other in zip(material, mask, strict=False))
