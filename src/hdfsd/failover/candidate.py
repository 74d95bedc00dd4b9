"""Driver. Carries out the decisions of `failover.elector` at the lock service.

The service stores the lock, and the breadcrumb, which names the NameNode that was active last.
Requests run one at a time, and a request is cancelled when its answer is no longer needed. Closing
a session is never cancelled, because that releases the lock.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from typing import Any, Protocol

from hdfsd.base.errors import HdfsdError, LinkError
from hdfsd.base.ports.coordination import (
    Coordination,
    ElectionLost,
    LockView,
    RebuildableLock,
    RehearsingLock,
    SeizableLock,
    SessionState,
)
from hdfsd.failover.causes import OWN_BREADCRUMB
from hdfsd.failover.elector import (
    REST_MS,
    ElectionAction,
    ElectionEffect,
    ElectionEvent,
    ElectionState,
    ElectionStep,
    Elector,
    EventKind,
    EventResult,
)
from hdfsd.failover.precedence import Precedence
from hdfsd.failover.target import LOST_BREADCRUMB

log = logging.getLogger(__name__)

REBUILD_MS = 3000
"""How long a standby's controller waits before it recreates an election that the lock service has
lost. This lets the active NameNode's controller do so first."""
SAME_NAMENODE = (
    "it is this controller's session from before a restart, or that of a second controller with"
    " the same dfs.ha.namenode.id, which must be stopped"
)


class ElectionOperations(Protocol):
    """The operations of the controller that the election needs."""

    def names_local_namenode(self, data: bytes) -> bool:
        """Returns whether a lock names the local NameNode, whichever session holds it."""
        ...

    async def fence(self, data: bytes) -> str:
        """Fences the node that a breadcrumb names, and returns how. Raises HdfsdError."""
        ...

    async def fence_former_holder(self, data: bytes) -> str:
        """Fences the NameNode that held the lock with the content `data`, if it may still be
        active. Returns how it was fenced. Raises HdfsdError."""
        ...

    async def promote(self) -> None:
        """Makes the local NameNode active. Raises HdfsdError."""
        ...

    async def demote(self) -> None:
        """Makes the local NameNode standby; a failure is only logged."""
        ...


class ElectionFailed(HdfsdError):
    """The error that the election can't continue, which stops the controller."""


_SESSION_EVENTS: Mapping[SessionState, EventKind] = {
    SessionState.CONNECTED: EventKind.CONNECTED,
    SessionState.SUSPENDED: EventKind.SUSPENDED,
    SessionState.EXPIRED: EventKind.EXPIRED,
}

_FAILURES: Mapping[ElectionAction, tuple[EventKind, EventKind]] = {
    ElectionAction.OPEN: (EventKind.NOT_OPENED, EventKind.REFUSED),
    ElectionAction.YIELD: (EventKind.NO_ANSWER, EventKind.REFUSED),
    ElectionAction.TRY_LOCK: (EventKind.NO_ANSWER, EventKind.REFUSED),
    ElectionAction.SEIZE_LOCK: (EventKind.NO_ANSWER, EventKind.REFUSED),
    ElectionAction.WATCH_LOCK: (EventKind.NO_ANSWER, EventKind.REFUSED),
    ElectionAction.READ_BREADCRUMB: (EventKind.NO_ANSWER, EventKind.REFUSED),
    ElectionAction.FENCE: (EventKind.NOT_FENCED, EventKind.NOT_FENCED),
    ElectionAction.WRITE_BREADCRUMB: (EventKind.NO_ANSWER, EventKind.REFUSED),
    ElectionAction.PROMOTE: (EventKind.NOT_PROMOTED, EventKind.NOT_PROMOTED),
    ElectionAction.DELETE_BREADCRUMB: (EventKind.RESIGNED, EventKind.RESIGNED),
}
"""The two events with which a failed effect is reported to the elector: the first for a LinkError,
and the second for any other HdfsdError."""


class Candidate:
    """The local NameNode's part in the election."""

    def __init__(
        self,
        coordination: Coordination,
        operations: ElectionOperations,
        on_step: Callable[[ElectionStep], None] = lambda _: None,
        *,
        yield_ms: int = 0,
        precedence: Precedence | None = None,
        has_epochs: bool = True,
    ) -> None:
        """Creates a candidate that leaves a free lock to other candidates for `yield_ms`, and then
        for as long as `precedence` requires. If the journal has no epochs to refuse an old writer,
        the candidate also fences the last holder of the lock that it saw, because a damaged or
        restored lock service may have lost the breadcrumb."""
        self._has_epochs = has_epochs
        self._unfenced = b""
        """If the journal has no epochs, this keeps the lock's last holder, which must be fenced.
        It is cleared once this candidate has written a breadcrumb."""
        self._yield_ms = yield_ms
        self._precedence = precedence
        self._may_yield = True
        self.elector = Elector(yields=yield_ms > 0)
        self.rival = b""
        """The content of the lock when another NameNode was last seen to hold it."""
        self._on_step = on_step
        self._coordination = coordination
        self._operations = operations
        self._tasks: asyncio.TaskGroup | None = None
        self._request: asyncio.Task[None] | None = None
        self._closing: asyncio.Task[None] | None = None
        self._out = asyncio.Event()
        self._failed: asyncio.Future[None] | None = None
        self._requests: Mapping[
            ElectionAction, Callable[[ElectionEffect], Awaitable[ElectionEvent]]
        ] = {
            ElectionAction.OPEN: self._open,
            ElectionAction.TRY_LOCK: self._try_lock,
            ElectionAction.SEIZE_LOCK: self._seize_lock,
            ElectionAction.WATCH_LOCK: self._watch_lock,
            ElectionAction.READ_BREADCRUMB: self._read_breadcrumb,
            ElectionAction.FENCE: self._fence,
            ElectionAction.WRITE_BREADCRUMB: self._write_breadcrumb,
            ElectionAction.PROMOTE: self._promote,
            ElectionAction.DELETE_BREADCRUMB: self._delete_breadcrumb,
            ElectionAction.REST: self._rest,
            ElectionAction.YIELD: self._yield,
        }

    async def run(self) -> None:
        """Runs the election until cancelled. Raises ElectionFailed when it can't continue."""
        self._failed = asyncio.get_running_loop().create_future()
        self._out.set()
        try:
            async with asyncio.TaskGroup() as tasks:
                self._tasks = tasks
                await self._failed
        except* ElectionFailed as refused:
            raise refused.exceptions[0] from None
        finally:
            self._tasks = None
            await self._coordination.close()

    def set_yielding(self, enabled: bool) -> None:
        """Chooses between leaving a free lock to others as usual and taking it at once."""
        self._may_yield = enabled
        self._update_yielding()

    def _update_yielding(self) -> None:
        is_unready = self._precedence is not None and bool(self._precedence.obstacle)
        self.elector.yields = self._may_yield and (self._yield_ms > 0 or is_unready)

    @property
    def state(self) -> ElectionState:
        return self.elector.state

    def join(self, data: bytes) -> None:
        """Joins the election; `data` is the content of the lock and the breadcrumb."""
        before = self.state
        self._apply(before, ElectionEvent(EventKind.JOIN), self.elector.join(data))

    def quit(self, *, need_fence: bool) -> None:
        """Leaves the election; the breadcrumb stays if the NameNode may still be active."""
        kind = EventKind.QUIT_FENCED if need_fence else EventKind.QUIT
        self._handle(ElectionEvent(kind))

    def report_holder(self, evidence: str) -> None:
        """Takes the lock from `rival` if there is evidence that its machine is lost and this
        candidate is a standby. Without evidence, an attempt to do so is abandoned."""
        if (event := self.elector.about_holder(evidence)) is not None:
            self._handle(event)

    async def left(self) -> None:
        """Waits until this candidate has left the election and released the lock."""
        await self._out.wait()

    async def lock_holder(self) -> LockView | None:
        """Returns the current holder of the lock. Raises LinkError."""
        return await self._coordination.read_lock()

    async def rehearse(self) -> None:
        """Raises HdfsdError if the lock service would refuse the writes of a takeover."""
        if isinstance(self._coordination, RehearsingLock):
            await self._coordination.rehearse()

    def _handle(self, event: ElectionEvent) -> None:
        # Events are ignored before the election runs, and once it has failed or is being cancelled.
        if self._failed is not None and not self._failed.done():
            before = self.state
            self._update_yielding()
            self._apply(before, event, self.elector.step(event))

    def _apply(self, before: ElectionState, event: ElectionEvent, outcome: EventResult) -> None:
        if outcome.reason:
            log.info("election: %s", outcome.reason)
            kind, after = event.kind, self.state
            self._on_step(ElectionStep(before, kind, after, event.detail, outcome.reason))
        for effect in outcome.effects:
            self._execute(effect, outcome.reason)
        self._update_out()

    def _update_out(self) -> None:
        closed = self._closing is None or self._closing.done()
        if self.state in (ElectionState.OUT, ElectionState.FAILED) and closed:
            self._out.set()
        else:
            self._out.clear()

    def _execute(self, effect: ElectionEffect, reason: str) -> None:
        action = effect.action
        if action is ElectionAction.CLOSE:
            self._cancel_request()
            self._closing = self._start(self._close())
            self._closing.add_done_callback(lambda _: self._update_out())
        elif action is ElectionAction.FORGET:
            self._cancel_request()
        elif action is ElectionAction.DEMOTE:
            self._start(self._operations.demote())
        elif action is ElectionAction.FAIL:
            if self._failed is not None and not self._failed.done():
                self._failed.set_exception(ElectionFailed(reason))
        elif action is ElectionAction.PROMOTE:
            # This request is never cancelled: otherwise a later request to become standby could
            # overtake the request to become active.
            self._start(self._run_request(effect))
        else:
            self._cancel_request()
            self._request = self._start(self._run_request(effect))

    def _start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        assert self._tasks is not None, "the election has not started"
        return self._tasks.create_task(work)

    def _cancel_request(self) -> None:
        if self._request is not None:
            self._request.cancel()
            self._request = None

    async def _close(self) -> None:
        await self._coordination.close()

    async def _run_request(self, effect: ElectionEffect) -> None:
        try:
            event = await self._requests[effect.action](effect)
        except HdfsdError as error:
            lost, refused = _FAILURES[effect.action]
            kind = lost if isinstance(error, LinkError) else refused
            event = ElectionEvent(kind, effect.ticket, str(error))
        if self._request is asyncio.current_task():
            self._request = None
        self._handle(event)

    async def _open(self, effect: ElectionEffect) -> ElectionEvent:
        if self._closing is not None:
            await asyncio.wait({self._closing})

        def on_session(state: SessionState) -> None:
            self._handle(ElectionEvent(_SESSION_EVENTS[state], effect.ticket))

        await self._coordination.open(on_session)
        return ElectionEvent(EventKind.OPENED, effect.ticket)

    async def _try_lock(self, effect: ElectionEffect) -> ElectionEvent:
        while True:
            try:
                won = await self._coordination.try_lock(self.elector.data)
                break
            except ElectionLost as error:
                log.warning("%s: it is rebuilt, and the winner fences all other NameNodes", error)
            await self._rebuild()
        return ElectionEvent(EventKind.LOCK_WON if won else EventKind.LOCK_TAKEN, effect.ticket)

    async def _rebuild(self) -> None:
        assert isinstance(self._coordination, RebuildableLock), "only such locks report a loss"
        if not self.elector.is_active:
            await asyncio.sleep(REBUILD_MS / 1000)
        await self._coordination.rebuild(LOST_BREADCRUMB)

    async def _seize_lock(self, effect: ElectionEffect) -> ElectionEvent:
        assert isinstance(self._coordination, SeizableLock), "only such locks are watched"
        won = await self._coordination.seize_lock(self.rival, self.elector.data)
        return ElectionEvent(EventKind.LOCK_WON if won else EventKind.LOCK_TAKEN, effect.ticket)

    async def _watch_lock(self, effect: ElectionEffect) -> ElectionEvent:
        def on_change() -> None:
            self._handle(ElectionEvent(EventKind.LOCK_CHANGED, effect.ticket))

        view = await self._coordination.read_lock(on_change)
        if view is None:
            if self._precedence is not None:
                await self._precedence.confirm()
            return ElectionEvent(EventKind.LOCK_FREE, effect.ticket)
        if view.mine:
            return ElectionEvent(EventKind.LOCK_OURS, effect.ticket)
        if self._operations.names_local_namenode(view.data):
            return ElectionEvent(EventKind.LOCK_SAME_NAMENODE, effect.ticket, SAME_NAMENODE)
        self.rival = view.data
        self._unfenced = b"" if self._has_epochs else view.data
        return ElectionEvent(EventKind.LOCK_OTHERS, effect.ticket)

    async def _read_breadcrumb(self, effect: ElectionEffect) -> ElectionEvent:
        # This candidate may have lost the lock since it won it, and must then not overwrite the new
        # holder's breadcrumb. So the breadcrumb is read first, and the lock is checked after it. If
        # the lock is lost later still, the write fails because the breadcrumb's version has
        # changed.
        found = await self._coordination.read_breadcrumb()
        lock = await self._coordination.read_lock()
        if lock is None or not lock.mine:
            return ElectionEvent(EventKind.LOCK_CHANGED, effect.ticket)
        if not self._unfenced and (found is None or self.elector.is_own(found.data)):
            detail = "" if found is None else OWN_BREADCRUMB
            kind = EventKind.NO_OLD_ACTIVE
            return ElectionEvent(kind, effect.ticket, detail=detail, breadcrumb=found)
        return ElectionEvent(EventKind.OLD_ACTIVE, effect.ticket, breadcrumb=found)

    async def _fence(self, effect: ElectionEffect) -> ElectionEvent:
        named, ways = None if self.elector.old is None else self.elector.old.data, []
        if named is not None and not self.elector.is_own(named):
            ways.append(await self._operations.fence(named))
        if self._unfenced and named not in (self._unfenced, LOST_BREADCRUMB):
            ways.append(await self._operations.fence_former_holder(self._unfenced))
        return ElectionEvent(EventKind.FENCED, effect.ticket, ", and ".join(ways))

    async def _write_breadcrumb(self, effect: ElectionEffect) -> ElectionEvent:
        old = self.elector.old
        await self._coordination.write_breadcrumb(
            self.elector.data, None if old is None else old.version
        )
        self._unfenced = b""
        return ElectionEvent(EventKind.CLAIMED, effect.ticket)

    async def _promote(self, effect: ElectionEffect) -> ElectionEvent:
        await self._operations.promote()
        return ElectionEvent(EventKind.PROMOTED, effect.ticket)

    async def _delete_breadcrumb(self, effect: ElectionEffect) -> ElectionEvent:
        found = await self._coordination.read_breadcrumb()
        if found is None or not self.elector.is_own(found.data):
            return ElectionEvent(EventKind.RESIGNED, effect.ticket, "the breadcrumb is not ours")
        await self._coordination.delete_breadcrumb(found.version)
        return ElectionEvent(EventKind.RESIGNED, effect.ticket)

    async def _rest(self, effect: ElectionEffect) -> ElectionEvent:
        await asyncio.sleep(REST_MS / 1000)
        return ElectionEvent(EventKind.RESTED, effect.ticket)

    async def _yield(self, effect: ElectionEffect) -> ElectionEvent:
        await asyncio.sleep(self._yield_ms / 1000)
        if self._precedence is None:
            return ElectionEvent(EventKind.YIELDED, effect.ticket)
        reason = await self._precedence.wait_for_turn(self._is_lock_free)
        if reason is None:
            return ElectionEvent(EventKind.LOCK_TAKEN, effect.ticket)
        return ElectionEvent(EventKind.YIELDED, effect.ticket, reason)

    async def _is_lock_free(self) -> bool:
        """Returns whether no other session has the lock."""
        view = await self._coordination.read_lock()
        return view is None or view.mine
