"""Driver. Carries out the re-encryptions of zones, one at a time, while this NameNode is active
(namespace.mutate.reencryption)."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Generator, Sequence
from contextlib import suppress

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.key_provider import EncryptedKey, KmsUnreachable
from hdfsd.base.priorities import Priority
from hdfsd.namenode.background.file_keys import FileKeys
from hdfsd.namenode.namespace.mutate.reencryption import OldKey, Walk, next_zone
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.state.background_work import run_in_steps
from hdfsd.namenode.state.state import NameNodeState

log = logging.getLogger(__name__)

POLL_S = 0.5


class Reencrypter:
    def __init__(self, state: NameNodeState, clock: Clock, keys: FileKeys) -> None:
        self._state = state
        self._clock = clock
        self._keys = keys
        self._settings = keys.settings
        self._submitted = asyncio.Event()
        self.zone_id: int | None = None
        """The inode id of the zone that is being re-encrypted."""

    def wake(self) -> None:
        """Announces a change of a zone's re-encryption."""
        self._submitted.set()

    async def run(self) -> None:
        """Runs until cancelled."""
        while True:
            self._submitted.clear()
            ns = self._state.namespace
            root = next_zone(ns)
            if root == NO_ROW:
                await self._sleep()
            elif not self._may_write:
                await asyncio.sleep(POLL_S)
            else:
                path, walk = ns.path_of_row(root), Walk(ns, root)
                self.zone_id = walk.zone_id
                try:
                    await self._reencrypt(walk, path)
                except RemoteFault as error:
                    self.zone_id = None
                    log.warning("the re-encryption of %s will be tried again: %s", path, error)
                    await self._sleep()
                finally:
                    self.zone_id = None

    async def _sleep(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(self._settings.reencrypt_retry_ms / 1000):
                await self._submitted.wait()

    @property
    def _may_write(self) -> bool:
        return self._state.is_serving and self._state.log is not None

    def _may_continue(self, walk: Walk) -> bool:
        return self._may_write and walk.is_wanted

    async def _reencrypt(self, walk: Walk, path: str) -> None:
        """Returns when the zone is done, or when the walk must end early. Another walk then
        continues from the recorded progress, if the re-encryption is still wanted."""
        log.info("re-encrypting the zone %s", path)
        while not walk.is_at_end:
            old = await self._throttled(self._collect(walk), self._settings.walk_share)
            if old is None:
                return
            if old:
                stored = self._store(walk, old, await self._ask_kms(old, path))
                if not await self._throttled(stored, self._settings.update_share):
                    return
                await self._wait_for_journal()
        if self._may_continue(walk):
            self._state.commit(walk.finish(self._clock.wall_ms()), self._clock.now_ms())
            log.info("the re-encryption of the zone %s is complete", path)

    def _collect(self, walk: Walk) -> Generator[None, None, list[OldKey] | None]:
        """Returns the next batch, or None if the walk must end."""
        old: list[OldKey] = []
        while (room := self._settings.batch_files - len(old)) and not walk.is_at_end:
            if not self._may_continue(walk):
                return None
            old += walk.advance(min(room, self._state.namespace.sizes.reencrypted_inodes_step))
            yield
        return old

    async def _ask_kms(self, old: Sequence[OldKey], path: str) -> Sequence[EncryptedKey] | None:
        """Returns the new keys, or None if the KMS refuses. Raises RemoteFault if there is no
        answer."""
        provider = self._keys.provider()
        try:
            return await provider.reencrypt([file.key for file in old])
        except KmsUnreachable:
            raise
        except RemoteFault as error:
            log.warning("can't re-encrypt the keys of %d files in %s: %s", len(old), path, error)
            return None

    def _store(
        self, walk: Walk, old: Sequence[OldKey], new: Sequence[EncryptedKey] | None
    ) -> Generator[None, None, bool]:
        """Returns whether the whole batch was stored."""
        step = self._state.namespace.sizes.reencrypted_files_step
        for first in range(0, len(old), step):
            if not self._may_continue(walk):
                return False
            part = slice(first, first + step)
            ops = walk.replace(old[part], None if new is None else new[part])
            self._state.commit(ops, self._clock.now_ms())
            yield
        return True

    async def _wait_for_journal(self) -> None:
        """Keeps the re-encryption from filling the buffer of edits."""
        edits = self._state.log
        last_txid = edits.last_txid if edits is not None else 0
        while edits is not None and edits.durable_txid < last_txid:  # noqa: ASYNC110 - no event
            await asyncio.sleep(0.01)

    async def _throttled[T](self, work: Generator[None, None, T], share: float) -> T:
        """Runs work in steps, and then pauses so that it has taken only its share of the time."""
        began_ms = self._clock.now_ms()
        value = await run_in_steps(work, self._state, Priority.HOUSEKEEPING)
        await asyncio.sleep((self._clock.now_ms() - began_ms) * (1 / share - 1) / 1000)
        return value
