"""Driver. Bookies and a ZooKeeper in memory, which fail at chosen calls.

Every call of a client counts. `faults` says what happens to the one with a number: its request or
its answer is lost, its request arrives only at `deliver`, its bookie dies, or the caller does.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.base.errors import OutcomeUnknown
from hdfsd.base.ids import NamespaceInfo, StorageInfo
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.ports.znodes import Create, Delete, Replace, Step, Znode
from hdfsd.journal.bookkeeper.bookies import BookieError, LedgerFenced
from hdfsd.journal.bookkeeper.entries import NO_ENTRY, Seal
from hdfsd.journal.bookkeeper.journal import BookKeeperJournal

INFO = NamespaceInfo(StorageInfo(-67, 77, 1234, "CID-x"), "BP-1-127.0.0.1-1234")
ROOT, PATH = "/ledgers", "/edits"
LAYOUT = b"2\norg.apache.bookkeeper.meta.HierarchicalLedgerManagerFactory:1"
LATENCY_S = 0.001


class Fault(Enum):
    LOST_REQUEST = "the request is lost"
    LOST_ANSWER = "the answer is lost"
    LATE_REQUEST = "the request arrives much later"
    DEAD_BOOKIE = "the bookie dies"
    DEAD_CALLER = "the caller dies before the call"
    CALLER_DIES = "the caller dies after the call"


@dataclass(slots=True)
class Bookie:
    entries: dict[tuple[int, int], bytes] = field(default_factory=dict)
    fenced: set[int] = field(default_factory=set)
    alive: bool = True
    silent: bool = False
    """Its machine is without power: whoever asks it waits for a time-out."""


class World:
    """What all clients share."""

    def __init__(self, bookies: int) -> None:
        self.znodes: dict[str, Znode] = {f"{ROOT}/LAYOUT": Znode(LAYOUT, 0)}
        self.bookies = {f"bookie{n}:3181": Bookie() for n in range(bookies)}
        self.numbers = 0
        self.calls: list[str] = []
        self.faults: dict[int, Fault] = {}
        self.late: list[Callable[[], object]] = []
        self.kill: Callable[[], None] = lambda: None
        """Ends the caller whose call has that fault."""

    def register(self, bookie: str, info: bytes) -> None:
        """Creates the znode of a bookie, which has its address."""
        self.znodes[f"{ROOT}/available/{bookie}"] = Znode(info, 0)

    def deliver(self) -> None:
        """Late requests arrive."""
        late, self.late = self.late, []
        for request in late:
            request()

    def fault_of(self, call: str) -> Fault | None:
        self.calls.append(call)
        return self.faults.get(len(self.calls))

    def journal(
        self, name: str, clock: Any, dice: Dice, *quorums: int, **settings: str
    ) -> BookKeeperJournal:
        """`quorums`: ensemble, write and ack quorum."""
        keys = ("ensemble-size", "quorum-size", "ack.quorum-size")
        values = dict(zip(keys, map(str, quorums), strict=True)) | settings
        prefix = "dfs.namenode.bookkeeperjournal"
        conf = Configuration.parse([], {f"{prefix}.{key}": v for key, v in values.items()})
        return BookKeeperJournal(
            PATH,
            INFO,
            znodes=MemoryZnodes(self),
            bookies=MemoryBookies(self, dice),
            seal=Seal(""),
            clock=clock,
            dice=dice,
            settings=BookKeeperSettings.from_configuration(conf),
            name=name,
        )


class MemoryBookies:
    """Implements bookkeeper.bookies.Bookies for one client."""

    def __init__(self, world: World, dice: Dice) -> None:
        self._world = world
        self._dice = dice

    async def registered(self) -> Sequence[str]:
        return list(self._world.bookies)  # A dead one stays registered for a while.

    async def reach(self, bookie: str) -> None:
        if self._world.bookies[bookie].silent:
            await asyncio.sleep(1)
            raise BookieError("no connection in 1000 ms")
        if not self._world.bookies[bookie].alive:
            raise BookieError("connection refused")

    def add(
        self, bookie: str, ledger_id: int, entry_id: int, packet: bytes, *, recovering: bool
    ) -> asyncio.Future[None]:
        def add(at: Bookie) -> None:
            if ledger_id in at.fenced and not recovering:
                raise LedgerFenced("the ledger is fenced")
            at.entries[ledger_id, entry_id] = packet

        return self._ask(f"add {entry_id} to {bookie}", bookie, add)

    def read(
        self, bookie: str, ledger_id: int, entry_id: int, *, fencing: bool = False
    ) -> asyncio.Future[bytes | None]:
        def read(at: Bookie) -> bytes | None:
            if fencing:
                at.fenced.add(ledger_id)
            if entry_id != NO_ENTRY:
                return at.entries.get((ledger_id, entry_id))
            held = [entry for ledger, entry in at.entries if ledger == ledger_id]
            return at.entries[ledger_id, max(held)] if held else None

        return self._ask(f"read {entry_id} from {bookie}", bookie, read)

    async def close(self) -> None:
        pass

    def _ask(self, call: str, bookie: str, action: Callable[[Bookie], Any]) -> asyncio.Future[Any]:
        world, at = self._world, self._world.bookies[bookie]
        loop = asyncio.get_running_loop()
        answer: asyncio.Future[Any] = loop.create_future()
        fault = world.fault_of(call)
        if at.silent:
            loop.call_later(5, _settle, answer, BookieError("no answer in 5000 ms"))
            return answer
        if fault is Fault.DEAD_CALLER:
            world.kill()
            return answer
        if fault is Fault.DEAD_BOOKIE:
            at.alive = False
        outcome: Any = BookieError("the connection was lost")
        if fault is Fault.LATE_REQUEST:
            world.late.append(lambda: _outcome(action, at))
        elif at.alive and fault is not Fault.LOST_REQUEST:
            outcome = _outcome(action, at)
        if fault is Fault.CALLER_DIES:
            world.kill()
            return answer
        if fault is Fault.LOST_ANSWER:
            outcome = BookieError("the connection was lost")
        loop.call_later(self._dice.fraction() * LATENCY_S, _settle, answer, outcome)
        return answer


def _outcome(action: Callable[[Bookie], Any], at: Bookie) -> Any:
    try:
        return action(at)
    except BookieError as error:
        return error


def _settle(answer: asyncio.Future[Any], outcome: Any) -> None:
    if answer.done():
        return
    if isinstance(outcome, Exception):
        answer.set_exception(outcome)
    else:
        answer.set_result(outcome)


class MemoryZnodes:
    """Implements ports.znodes.Znodes for one client."""

    def __init__(self, world: World) -> None:
        self._world = world

    async def get(self, path: str) -> Znode | None:
        await asyncio.sleep(LATENCY_S)
        return self._world.znodes.get(path)

    async def children(self, path: str) -> Sequence[str]:
        await asyncio.sleep(LATENCY_S)
        below = [other for other in self._world.znodes if other.startswith(f"{path}/")]
        return sorted({other[len(path) + 1 :].partition("/")[0] for other in below})

    async def ensure(self, path: str) -> None:
        self._world.znodes.setdefault(path, Znode(b"", 0))

    async def number(self, prefix: str) -> int:
        self._world.numbers += 1
        return self._world.numbers

    async def commit(self, steps: Sequence[Step]) -> bool:
        world = self._world
        fault = world.fault_of(f"commit {[step.path for step in steps]}")
        if fault is Fault.DEAD_CALLER:
            world.kill()
            await asyncio.Event().wait()
        lost = fault in (Fault.LOST_REQUEST, Fault.LATE_REQUEST)
        if fault is Fault.LATE_REQUEST:
            world.late.append(lambda: self._commit(steps))
        done = not lost and self._commit(steps)
        if fault is Fault.CALLER_DIES:
            world.kill()
            await asyncio.Event().wait()
        await asyncio.sleep(LATENCY_S)
        if lost or fault is Fault.LOST_ANSWER:
            raise OutcomeUnknown("the connection was lost")
        return done

    async def close(self) -> None:
        pass

    def _commit(self, steps: Sequence[Step]) -> bool:
        changed: dict[str, Znode | None] = dict(self._world.znodes)
        for step in steps:
            found = changed.get(step.path)
            if isinstance(step, Create) and found is None:
                changed[step.path] = Znode(step.data, 0)
            elif isinstance(step, Replace) and found is not None and found.version == step.version:
                changed[step.path] = Znode(step.data, found.version + 1)
            elif isinstance(step, Delete) and found is not None:
                changed[step.path] = None
            else:
                return False
        self._world.znodes = {path: znode for path, znode in changed.items() if znode is not None}
        return True
