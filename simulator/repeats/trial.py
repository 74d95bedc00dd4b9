"""Driver. One trial: a change, its undoing by a rival, a failover, and the change's repetition.

Nobody else touches the trial's directory. So the repetition must get the first outcome and leave
what the rival sees unchanged, and a first success must be visible (P4). The first attempt may be
interrupted by a fault, and it may find that the rival has made the same change already.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, Protocol

from hdfsd.base.errors import HdfsdError, RemoteFault
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.file_writer import FileWriter
from hdfsd.protocol.rpc.frames import TOO_LATE
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import BlockClient
from simulator.checkers import Violation
from simulator.ports.randomness import SimDice
from simulator.repeats.caller import RETRY_S, Caller, NumberedCall
from simulator.workload import MODE

WRITER = "writer"
BLOCK_BYTES = 1024
View = Callable[[], Awaitable[object]]
"""A function that returns what a change alters."""


class Disturber(Protocol):
    def interrupt(self) -> None:
        """Causes a fault in the next moments, while a call is under way."""

    async def disturb(self) -> None:
        """Causes a failover or a restart, or nothing."""


class NoData(Exception):
    """Faults have kept the rival from writing a file, so the trial can't go on."""


@dataclass(slots=True)
class Trial:
    """The calls of one story, in its own `directory`."""

    number: int
    method: str
    directory: str
    caller: Caller
    rival: Caller
    writer: BlockClient
    faults: Disturber
    dice: SimDice
    call: NumberedCall | None = None
    first: Any = None
    """The first outcome of `call`, or None if only its effect was seen."""
    view: View | None = None

    @property
    def file(self) -> str:
        return f"{self.directory}/f"

    # --- the rival ---

    async def ask(self, method: str, **fields: Any) -> Any:
        """Makes a call of the rival, which must succeed."""
        outcome = await self.rival.outcome(self.rival.new_call(method, **fields))
        if isinstance(outcome, RemoteFault):
            raise Violation(f"P4: the rival's {method} in trial {self.number} fails: {outcome}")
        return outcome

    def seen_by(self, method: str, **fields: Any) -> View:
        return lambda: self.ask(method, **fields)

    async def listing(self) -> object:
        """Returns the directory's entries. This is the usual view."""
        reply = await self.ask("getListing", src=self.directory, startAfter=b"", needLocation=False)
        return reply.dirList

    async def closed_listing(self) -> object:
        """Waits until a truncation has ended, which needs no further request (P12)."""
        while not (await self.ask("isFileClosed", src=self.file)).result:  # noqa: ASYNC110
            await asyncio.sleep(RETRY_S)
        return await self.listing()

    async def create(self, path: str, *, closes: bool = True) -> None:
        await self.ask("create", **creation(path))
        if closes:
            await self.ask("complete", src=path, clientName=WRITER)

    async def append(self, path: str, length: int) -> None:
        """Appends bytes to a closed file. Raises NoData."""

        def write() -> None:
            client = self.writer
            opened = client.insist(
                "append", pb.AppendRequestProto(src=path, clientName=client.name)
            )
            file = WritableFile.of(path, opened.stat)
            writer = FileWriter(client.namenode, client.datanodes(), file)
            try:
                if opened.HasField("block"):
                    writer.continue_after(opened.block, new_block=False)
                writer.write(bytes(length))
                writer.complete()
            finally:
                writer.disconnect()

        try:
            await self.writer.threads.start(write)
        except HdfsdError as error:
            raise NoData(str(error)) from error

    # --- the call under test ---

    async def change(self, method: str, view: View | None = None, **fields: Any) -> None:
        """Makes the change of a story that does not need its reply."""
        self.view = view = view or self.listing
        self.call = call = self.caller.new_call(method, **fields)
        before = await view()
        if self.dice.chance(0.25):
            await self.ask(method, **fields)
            call.retry_count = 1  # Only the refusal of a retry is logged.
            self.first = await self.caller.outcome(call)
            return
        if self.dice.chance(0.5):
            self.faults.interrupt()
            self.first = await self.caller.attempt(call)
            if self.first is None and await view() != before:
                return
        self.first = self.first or await self.caller.outcome(call)
        if isinstance(self.first, RemoteFault) or await view() == before:
            raise Violation(f"P4: {self._name} has no effect, and ends with {_text(self.first)}")

    async def reply_to(self, method: str, view: View | None = None, **fields: Any) -> Any:
        """Makes the change of a story, and returns its outcome."""
        self.view = view or self.listing
        self.call = self.caller.new_call(method, **fields)
        if self.dice.chance(0.5):
            self.faults.interrupt()
        self.first = await self.caller.outcome(self.call)
        return self.first

    async def repeat(self, *, may_fail: bool) -> None:
        """Repeats the call. With `may_fail`, an error may replace the first reply."""
        assert self.call is not None
        assert self.view is not None
        before, is_late = await self.view(), self.dice.chance(0.3)
        await self.faults.disturb()
        again = await self.caller.attempt(self.call, self.call.retry_count - 1) if is_late else None
        if again is None or (isinstance(again, RemoteFault) and again.message == TOO_LATE):
            again = await self.caller.outcome(self.call)
        if (after := await self.view()) != before:
            what = f"{_text(before)} has become {_text(after)}"
            raise Violation(f"P4: {self._name} has taken effect twice: {what}")
        if may_fail and isinstance(again, RemoteFault):
            return
        is_same = str(again) == str(self.first)
        if isinstance(again, RemoteFault) if self.first is None else not is_same:
            what = f"{_text(again)} instead of {_text(self.first)}"
            raise Violation(f"P4: the repetition of {self._name} ends with {what}")

    @property
    def _name(self) -> str:
        assert self.call is not None
        return f"{self.call.method.name} in trial {self.number}"


def creation(path: str) -> dict[str, Any]:
    return {
        "src": path,
        "masked": MODE,
        "clientName": WRITER,
        "createFlag": pb.CREATE,
        "createParent": True,
        "replication": 1,
        "blockSize": BLOCK_BYTES,
    }


def _text(value: object) -> str:
    return f"[{' '.join(str(value).split())[:400]}]"
