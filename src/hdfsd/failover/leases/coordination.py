"""Driver. The election's lock and breadcrumb (ports.coordination) in a store of leases.

The store knows no sessions. A session is a random name and a task that reads the record, renews the
lease while the session holds it, and watches for changes. The session expires when it finds that it
has lost the lock. Requests run one at a time, because the observer needs their answers in order.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable, Collection, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace

from hdfsd.base.errors import ConnectFailed, HdfsdError, LinkError, OutcomeUnknown, StorageError
from hdfsd.base.ids import Address
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.coordination import Breadcrumb, LockView, SessionState
from hdfsd.base.ports.lease_store import LeaseStore, Record, Stored
from hdfsd.base.ports.randomness import Dice
from hdfsd.failover.leases.observer import READS_PER_LEASE, LeaseObserver

log = logging.getLogger(__name__)

RETRY_S = 0.25
"""The pause after a request or a watch that failed."""
CLOSE_S = 1.0
"""How long `close` tries to release the lock, which otherwise expires."""
SWAPS_MAX = 5


@dataclass(slots=True)
class _Session:
    name: str
    on_session: Callable[[SessionState], None]
    state: SessionState = SessionState.CONNECTED
    has_contended: bool = False
    """Whether a write that names this session as the holder was ever sent."""
    wants_lock: bool = False
    """Whether the last write that was sent names this session as the holder."""
    holder: str | None = None
    """The session that held the lock at the last answer."""
    on_change: Callable[[], None] | None = None
    renewal_due_ms: int = 0


class LeaseCoordination:
    def __init__(
        self, store: LeaseStore, clock: Clock, dice: Dice, *, node: str, duration_ms: int
    ) -> None:
        """Creates the lock service. `node` begins the names of sessions, which operators see."""
        self._store = store
        self._clock = clock
        self._dice = dice
        self._node = node
        self._duration_ms = duration_ms
        self._observer = LeaseObserver(duration_ms)
        self._one_request = asyncio.Lock()
        self._session: _Session | None = None
        self._keeper: asyncio.Task[None] | None = None
        self._has_taken_part = False
        """Whether this controller has ever watched the lock, which every controller in the election
        does."""

    async def open(self, on_session: Callable[[SessionState], None]) -> None:
        """Opens a session, and keeps trying for the duration of a lease. Raises ConnectFailed, or
        StorageError if the store refuses this controller."""
        await self.close()
        session = _Session(f"{self._node}_{self._dice.token(8).hex()}", on_session)
        end_ms = self._clock.now_ms() + self._duration_ms
        while True:
            try:
                async with self._turn():
                    await self._read(session)
                break
            except LinkError as error:
                if self._clock.now_ms() >= end_ms:
                    raise ConnectFailed(str(error)) from error
                await asyncio.sleep(RETRY_S)
        self._session = session
        self._keeper = asyncio.get_running_loop().create_task(self._keep(session))
        on_session(SessionState.CONNECTED)

    async def close(self) -> None:
        session, self._session = self._session, None
        keeper, self._keeper = self._keeper, None
        try:
            if keeper is not None:
                keeper.cancel()
                await asyncio.wait({keeper})
            if session is not None and session.has_contended:
                async with asyncio.timeout(CLOSE_S):
                    await self._change(session, lambda: self._observer.unlocked(session.name))
        except (HdfsdError, TimeoutError) as error:
            log.info("the lock was not released, so it will expire: %r", error)
        finally:
            await self._store.close()

    async def parent_exists(self) -> bool:
        await self._look()
        return self._observer.record is not None

    async def format(self, *, keep: bool = False) -> None:
        await self._change(self._current(), lambda: self._observer.formatted(keep=keep))

    async def try_lock(self, data: bytes) -> bool:
        session = self._current()
        await self._change(session, lambda: self._observer.locked(session.name, data))
        if self._observer.record is None:
            raise StorageError(f"{self._store} does not exist: create it with hdfsd zkfc -formatZK")
        return self._observer.is_held_by(session.name)

    @property
    def servers(self) -> Sequence[Address]:
        return self._store.servers

    def avoid(self, servers: Collection[Address]) -> None:
        self._store.avoid(servers)

    async def seize_lock(self, holder: bytes, data: bytes) -> bool:
        session = self._current()
        await self._change(session, lambda: self._observer.seized(session.name, holder, data))
        return self._observer.is_held_by(session.name)

    async def rehearse(self) -> None:
        await self._store.rehearse()

    async def read_lock(self, on_change: Callable[[], None] | None = None) -> LockView | None:
        session = await self._look()
        if on_change is not None:
            session.on_change, self._has_taken_part = on_change, True
        holder = self._observer.holder(session.name)
        return None if holder is None else LockView(holder.data, holder.session == session.name)

    async def unlock(self) -> None:
        session = self._current()
        await self._change(session, lambda: self._observer.unlocked(session.name))

    async def read_breadcrumb(self) -> Breadcrumb | None:
        await self._look()
        return self._observer.breadcrumb()

    async def write_breadcrumb(self, data: bytes | None, version: int | None) -> None:
        session, observer = self._current(), self._observer
        await self._change(session, lambda: observer.with_breadcrumb(session.name, data, version))

    async def delete_breadcrumb(self, version: int) -> None:
        await self.write_breadcrumb(None, version)

    # Requests

    def _current(self) -> _Session:
        if self._session is None or self._session.state is SessionState.EXPIRED:
            raise ConnectFailed(f"no session with {self._store} is open")
        return self._session

    @asynccontextmanager
    async def _turn(self) -> AsyncIterator[None]:
        """Waits for earlier requests. Once this controller has taken part in the election, a
        refusal counts as an outage: an API server that is starting refuses everybody briefly."""
        async with self._one_request:
            try:
                yield
            except StorageError as error:
                if self._has_taken_part:
                    raise ConnectFailed(str(error)) from error
                raise

    async def _look(self) -> _Session:
        session = self._current()
        async with self._turn():
            await self._read(session)
        return session

    async def _read(self, session: _Session) -> Stored:
        return self._observe(session, await self._store.read())

    async def _change(self, session: _Session, decide: Callable[[], Record | None]) -> None:
        """Reads the record, and replaces it with the result of `decide` unless that is None. Starts
        again if another write has come in between."""
        stamp = self._dice.token(8).hex()
        async with self._turn():
            for _ in range(SWAPS_MAX):
                old = await self._read(session)
                if old.record is not None and old.record.stamp == stamp:
                    return  # The write had succeeded, and only its first answer was lost.
                record = decide()
                if record is None:
                    return
                session.wants_lock = record.holder is not None
                session.has_contended |= session.wants_lock
                new = await self._store.swap(old, replace(record, stamp=stamp), self._duration_ms)
                if new is not None:
                    self._observe(session, new)
                    return
        raise OutcomeUnknown(f"{self._store} keeps changing")

    def _observe(self, session: _Session, stored: Stored) -> Stored:
        """Passes an answer to the observer, and reports its consequences to the session's owner."""
        observer, was_restored = self._observer, self._observer.is_restored
        observer.observe(stored, self._clock.now_ms())
        if observer.is_restored and not was_restored:
            log.warning("%s was deleted or restored: its last known state stays valid", self._store)
        holder = observer.holder(session.name)
        before, session.holder = session.holder, holder.session if holder else None
        if session.holder != before:
            if before == session.name and session.wants_lock:
                self._report(session, SessionState.EXPIRED)
            on_change, session.on_change = session.on_change, None
            if on_change is not None:
                self._call_owner(session, on_change)
        return stored

    def _report(self, session: _Session, state: SessionState) -> None:
        if session.state not in (state, SessionState.EXPIRED):
            session.state = state
            self._call_owner(session, lambda: session.on_session(state))

    def _call_owner(self, session: _Session, callback: Callable[[], None]) -> None:
        """Calls back later, because the owner may react by cancelling the running request."""
        asyncio.get_running_loop().call_soon(
            lambda: callback() if self._session is session else None
        )

    # The session's task

    async def _keep(self, session: _Session) -> None:
        succeeded_ms = self._clock.now_ms()
        while session.state is not SessionState.EXPIRED:
            try:
                stored = await self._read_and_renew(session)
            except HdfsdError as error:
                if self._clock.now_ms() - succeeded_ms > self._duration_ms / 2:
                    if session.state is SessionState.CONNECTED:
                        log.warning("%s", error)
                    self._report(session, SessionState.SUSPENDED)
                await asyncio.sleep(RETRY_S)
                continue
            succeeded_ms = self._clock.now_ms()
            self._report(session, SessionState.CONNECTED)
            pause_ms = self._observer.pause_ms()
            if self._observer.is_held_by(session.name):
                pause_ms = min(pause_ms, session.renewal_due_ms - succeeded_ms)
            await self._pause(stored, pause_ms)

    async def _read_and_renew(self, session: _Session) -> Stored:
        observer = self._observer
        if observer.repaired(session.name) is not None:
            await self._change(session, lambda: observer.repaired(session.name))
        async with self._turn():
            stored, now_ms = await self._read(session), self._clock.now_ms()
            if not observer.is_held_by(session.name) or session.state is SessionState.EXPIRED:
                return stored
            if observer.is_restored:
                session.renewal_due_ms = now_ms  # The next round repairs the record at once.
            elif now_ms >= session.renewal_due_ms:
                renewed = await self._store.renew(stored)
                if renewed is None:
                    raise OutcomeUnknown(f"{self._store} changed during a renewal")
                session.renewal_due_ms = now_ms + self._duration_ms // READS_PER_LEASE
                return self._observe(session, renewed)
            return stored

    async def _pause(self, stored: Stored, pause_ms: int) -> None:
        """Waits until the record changes or the time has passed."""
        if pause_ms <= 0:
            return
        try:
            async with asyncio.timeout(pause_ms / 1000):
                try:
                    await self._store.wait_for_change(stored)
                except HdfsdError as error:
                    log.debug("%s can't be watched: %s", self._store, error)
                    await asyncio.sleep(RETRY_S)
        except TimeoutError:
            pass
