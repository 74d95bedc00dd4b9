"""Driver. A simulated lock service (ports.coordination): sessions, an ephemeral lock, a breadcrumb.

It simulates the faults that an election must survive: slow requests; a lost connection to the
service (requests wait, and then their outcome is unknown, because they may have been executed); a
session that expires because its owner was silent, or for no visible reason; an owner that learns of
the expiry late, when another client already holds the lock; watches that fire late; a killed owner,
whose lock stays until its session times out; a lock that is deleted by hand; a service that is
down for all clients and comes back with all its sessions; and one that forgets the election.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field

from hdfsd.base.errors import ConnectFailed, OutcomeUnknown
from hdfsd.base.ids import Address
from hdfsd.base.ports.coordination import Breadcrumb, ElectionLost, LockView, SessionState
from simulator.ports.loop import Lane
from simulator.ports.network import SimHost
from simulator.ports.world import Process, SimWorld

TICKS_PER_SESSION = 5
"""How often per session time-out the service checks its sessions."""


@dataclass(eq=False, slots=True)
class _Session:
    host: SimHost
    lane: Lane
    on_session: Callable[[SessionState], None]
    heard_s: float
    alive: bool = True
    lock_deleted: bool = False
    """Whether the session's lock was deleted by hand."""
    abandoned: bool = False
    """Whether the owner no longer uses the session, which then lasts until its time-out."""
    connections: int = 0
    """How often the service has dropped the session's connection, and the requests on it."""
    reported: SessionState = SessionState.CONNECTED
    """The last state that was reported to the owner."""
    fired_watches: list[Callable[[], None]] = field(default_factory=list)
    """The watches that have fired and are delivered when the owner can be reached."""


@dataclass(frozen=True, slots=True)
class Claim:
    """A breadcrumb that is about to be written."""

    machine: str
    holds_lock: bool
    """Whether the writer's session holds the lock; a lock that was deleted by hand counts as
    held."""


class LockService:
    """The lock service. Its method `watch` must run in the background."""

    def __init__(self, world: SimWorld, name: str, *, session_ms: int) -> None:
        self.loop = world.loop
        self.fabric = world.fabric
        self.host = world.fabric.add_host(name)
        self.session_ms = session_ms
        self.formatted = False
        self.is_lost = False
        """Whether the service has forgotten the election, and no controller has rebuilt it."""
        self.holder: _Session | None = None
        self.data = b""
        self.breadcrumb: Breadcrumb | None = None
        self.held_since_s = 0.0
        """When the holder took the lock."""
        self.on_claim: Callable[[Claim], None] = _ignore
        self.on_seizure: Callable[[], None] = lambda: None
        self._is_down = False
        self._sessions: dict[_Session, None] = {}
        self._watches: list[tuple[_Session, Callable[[], None]]] = []

    async def watch(self) -> None:
        """Expires silent sessions, until cancelled."""
        while True:
            await asyncio.sleep(self.session_ms / 1000 / TICKS_PER_SESSION)
            for session in list(self._sessions):
                self._look(session)

    def expire(self, number: int) -> None:
        """Ends a session from outside, as a stalled or restarted service does."""
        sessions = [s for s in self._sessions if s.alive and not s.abandoned]
        if sessions:
            session = sessions[number % len(sessions)]
            self.loop.note(f"the session of {session.lane.name} expires")
            self.end(session)

    def delete_lock(self) -> None:
        """Deletes the lock as if by hand; the session of its holder continues."""
        if self.holder is not None:
            self.holder.lock_deleted = True
            self.release()

    def lose_election(self, *, keeps_sessions: bool) -> None:
        """Forgets the parent node, the lock and the breadcrumb, as ZooKeeper does when a server
        with a damaged snapshot becomes the leader. That change ends all connections and watches."""
        self.loop.note("the lock service forgets the election")
        if self.holder is not None:
            self.holder.lock_deleted = True
        self.is_lost, self.holder, self.breadcrumb = True, None, None
        self._watches.clear()
        for session in self._sessions:
            session.connections += 1
            if session.reported is SessionState.CONNECTED and not session.abandoned:
                self._report_state(session, SessionState.SUSPENDED)
            session.alive &= keeps_sessions

    def rebuild(self, breadcrumb: bytes) -> None:
        if self.is_lost:
            self.loop.note("the election is rebuilt")
            self.is_lost, self.breadcrumb = False, Breadcrumb(breadcrumb, 0)

    def stop(self) -> None:
        """Stops the service: no request is answered, and no session ends."""
        self.loop.note("the lock service is gone")
        self._is_down = True

    def restart(self) -> None:
        """Restarts the service; all sessions get their full time-out, as after a new election in
        ZooKeeper."""
        self.loop.note("the lock service is back")
        self._is_down = False
        for session in self._sessions:
            session.heard_s = self.loop.time()

    def reaches(self, host: SimHost) -> bool:
        blocked = self.fabric.blocked
        return not (self._is_down or blocked(host, self.host) or blocked(self.host, host))

    @property
    def holding_machine(self) -> str:
        """The machine of the lock's holder; "" if the lock is free."""
        return "" if self.holder is None else self.holder.host.name

    def begin(self, process: Process, on_session: Callable[[SessionState], None]) -> _Session:
        session = _Session(process.machine.host, process.lane, on_session, self.loop.time())
        self._sessions[session] = None
        return session

    def end(self, session: _Session) -> None:
        """Ends a session and releases its lock."""
        session.alive = False
        if self.holder is session:
            self.release()

    def forget(self, session: _Session) -> None:
        self.end(session)
        self._sessions.pop(session, None)
        self._watches = [watch for watch in self._watches if watch[0] is not session]

    def take(self, session: _Session, data: bytes) -> bool:
        if self.is_lost:
            raise ElectionLost("the lock service has lost the election")
        if self.holder is None:
            self.holder, self.data = session, data
            self.held_since_s = self.loop.time()
            self.loop.note(f"{session.lane.name} has the lock")
            self._fire()
        return self.holder is session

    def seize(self, session: _Session, data: bytes, version: int) -> bool:
        """Replaces the lock if the breadcrumb has this version, as ZooKeeper's transaction does."""
        crumb, holder = self.breadcrumb, self.holder
        if crumb is None or holder is None or crumb.version != version:
            return False
        self.loop.note(f"{session.lane.name} seizes the lock from {holder.lane.name}")
        self.on_seizure()
        self.breadcrumb, self.holder = Breadcrumb(crumb.data, version + 1), None
        return self.take(session, data)

    def release(self) -> None:
        self.holder = None
        self.loop.note("the lock is free")
        self._fire()

    def claim(self, session: _Session, data: bytes, version: int | None) -> bool:
        """Writes the breadcrumb, unless its version has changed."""
        there = None if self.breadcrumb is None else self.breadcrumb.version
        if there != version or self.is_lost:
            return False
        self.on_claim(Claim(session.host.name, self.holder is session or session.lock_deleted))
        self.breadcrumb = Breadcrumb(data, 0 if version is None else version + 1)
        self.loop.note(f"{session.lane.name} writes its breadcrumb")
        return True

    def add_watch(self, session: _Session, on_change: Callable[[], None]) -> None:
        self._watches.append((session, on_change))

    def _fire(self) -> None:
        fired, self._watches = self._watches, []
        for session, on_change in fired:
            session.fired_watches.append(on_change)
            self.fabric.later(self.fabric.latency_s(), self._deliver_watches, session)

    def _deliver_watches(self, session: _Session) -> None:
        if session.abandoned:
            return
        if session.reported is SessionState.CONNECTED and self.reaches(session.host):
            for on_change in session.fired_watches:
                self.loop.call_soon(on_change, context=session.lane.context)
            session.fired_watches.clear()

    def _look(self, session: _Session) -> None:
        silent_ms = (self.loop.time() - session.heard_s) * 1000
        if session.abandoned or not session.lane.alive:
            if silent_ms > self.session_ms and not self._is_down:
                self.forget(session)
            return
        reached = self.reaches(session.host)
        if reached and not session.lane.paused:
            if session.alive:
                session.heard_s = self.loop.time()
                self._report_state(session, SessionState.CONNECTED)
                self._deliver_watches(session)
            else:
                self._report_state(session, SessionState.EXPIRED)
            return
        if silent_ms > self.session_ms * 2 / 3 and session.reported is SessionState.CONNECTED:
            self._report_state(session, SessionState.SUSPENDED)
        if silent_ms > self.session_ms and session.alive and not self._is_down:
            self.loop.note(f"the session of {session.lane.name} has timed out")
            self.end(session)

    def _report_state(self, session: _Session, state: SessionState) -> None:
        """Reports a change of the session; a paused owner gets it when it resumes."""
        if session.reported is not state:
            session.reported = state
            self.loop.call_soon(session.on_session, state, context=session.lane.context)


class SimCoordination:
    """The service as seen by one process."""

    def __init__(self, service: LockService, process: Process) -> None:
        self._service = service
        self._process = process
        self._session: _Session | None = None

    async def open(self, on_session: Callable[[SessionState], None]) -> None:
        await self._travel("open")
        self._session = self._service.begin(self._process, on_session)
        await asyncio.sleep(self._service.fabric.latency_s())

    async def parent_exists(self) -> bool:
        return await self._ask("exists", lambda session: self._service.formatted)

    async def format(self, *, keep: bool = False) -> None:
        def act(session: _Session) -> None:
            self._service.formatted = True
            if not keep:
                self._service.breadcrumb = None

        await self._ask("format", act)

    async def try_lock(self, data: bytes) -> bool:
        return await self._ask("create", lambda session: self._service.take(session, data))

    async def rebuild(self, breadcrumb: bytes) -> None:
        await self._ask("rebuild", lambda session: self._service.rebuild(breadcrumb))

    @property
    def servers(self) -> Sequence[Address]:
        return ()

    def avoid(self, servers: Collection[Address]) -> None:
        """Does nothing, because the simulated service has no servers to choose from."""

    async def seize_lock(self, holder: bytes, data: bytes) -> bool:
        crumb, view = await self.read_breadcrumb(), await self.read_lock()
        if crumb is None or view is None or not crumb.data == view.data == holder:
            return view is not None and view.mine
        service = self._service
        return await self._ask("seize", lambda session: service.seize(session, data, crumb.version))

    async def read_lock(self, on_change: Callable[[], None] | None = None) -> LockView | None:
        service = self._service

        def act(session: _Session) -> LockView | None:
            if on_change is not None:
                service.add_watch(session, on_change)
            if service.holder is None:
                return None
            return LockView(service.data, mine=service.holder is session)

        return await self._ask("read", act)

    async def unlock(self) -> None:
        def act(session: _Session) -> None:
            if self._service.holder is session:
                self._service.release()

        await self._ask("delete", act)

    async def read_breadcrumb(self) -> Breadcrumb | None:
        return await self._ask("read", lambda session: self._service.breadcrumb)

    async def write_breadcrumb(self, data: bytes, version: int | None) -> None:
        service = self._service
        if not await self._ask("write", lambda session: service.claim(session, data, version)):
            raise OutcomeUnknown("another version of the breadcrumb is there")

    async def delete_breadcrumb(self, version: int) -> None:
        service = self._service

        def act(session: _Session) -> None:
            if service.breadcrumb is not None and service.breadcrumb.version == version:
                service.breadcrumb = None

        await self._ask("delete", act)

    async def close(self) -> None:
        """Ends the session. If the service can't be reached, the session ends by its time-out."""
        session, self._session = self._session, None
        if session is None:
            return
        session.abandoned = True
        if self._service.reaches(session.host):
            await asyncio.sleep(self._service.fabric.latency_s())
            self._service.forget(session)

    async def _ask[T](self, what: str, act: Callable[[_Session], T]) -> T:
        session = self._session
        if session is None:
            raise ConnectFailed(f"{what}: there is no session")
        connections = session.connections
        await self._travel(what)
        if session.connections != connections:
            raise ConnectFailed(f"{what}: the connection was lost")
        if not session.alive:
            raise ConnectFailed(f"{what}: the session has expired")
        result = act(session)
        await asyncio.sleep(self._service.fabric.latency_s())
        if not self._service.reaches(session.host):
            await asyncio.sleep(self._service.session_ms / 1000)
            raise OutcomeUnknown(f"{what}: no answer")
        return result

    async def _travel(self, what: str) -> None:
        """Waits until the service can be reached; raises ConnectFailed if that takes too long."""
        service = self._service
        for _ in range(TICKS_PER_SESSION):
            await asyncio.sleep(service.fabric.latency_s())
            if service.reaches(self._process.machine.host):
                return
            await asyncio.sleep(service.session_ms / 1000 / TICKS_PER_SESSION)
        raise ConnectFailed(f"{what}: the lock service can't be reached")


def _ignore(claim: Claim) -> None: ...
