"""Driver. Reads of the namespace that do not come by RPC, such as those of the page /fsck.

The same rules apply as to a client's reads: they need an HA state that answers them, and what is
not durable yet is not shown. Enforces P2, P6, F5.
"""

from __future__ import annotations

import asyncio

from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.wire.messages import Message, client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS

READ = PROTOCOLS[CLIENT_PROTOCOL].methods["getFileInfo"]


class DirectReads:
    def __init__(self, policy: CallPolicy) -> None:
        self._policy = policy

    async def admit(self, caller: Caller) -> None:
        """Call this before the first read. Raises AuthorizationFailed if the caller may not act for
        the user, and RetriableError if the user must back off or its groups can't be looked up."""
        if (waiting := self._policy.impersonation.authorize(caller)) is not None:
            await waiting
        if self._policy.wait_for_turn is not None:
            await self._policy.wait_for_turn(caller, READ)
        look_up = self._policy.stages.look_up
        if look_up is not None and (waiting := look_up(caller)) is not None:
            await waiting
        if (audit := self._policy.stages.audit) is not None:
            await audit.wait_for_room()

    async def catch_up(self) -> None:
        """Call this before reading the namespace. Raises StandbyError on an observer that can't
        get all acknowledged changes."""
        catch_up = self._policy.stages.catch_up
        if catch_up is not None and (waiting := catch_up(READ)) is not None:
            await waiting

    def audit(
        self, caller: Caller, protocol: str, command: str, path: str, *, allowed: bool
    ) -> None:
        """Writes a read to the audit log, if there is one."""
        if (audit := self._policy.stages.audit) is not None:
            audit.record(caller, protocol, command, path, allowed)

    def count(self, caller: Caller, method: str, nanos: int, *, failed: bool) -> None:
        """Counts a read among the calls to the RPC server that clients use."""
        for server in self._policy.servers[:1]:
            server.counts.add(caller.user, method, nanos, failed=failed)

    def check_state(self) -> None:
        """Call this after every pause. Raises StandbyError if this NameNode answers no reads."""
        if (check_state := self._policy.stages.check_state) is not None:
            check_state(READ)

    async def settle(self) -> None:
        """Returns when what was read can be shown. Raises the error that prevents it."""
        answer, hold = _Answer(), self._policy.stages.hold
        if hold is not None and hold(answer, _NOTHING):
            await answer.released


_NOTHING = client_namenode.GetFileInfoResponseProto()


class _Answer:
    """A stand-in for the reply to a call (rpc.policy.HeldCall)."""

    def __init__(self) -> None:
        self.method = READ
        self.callers = 1
        self.released: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    def reply(self, message: Message) -> None:
        if not self.released.done():
            self.released.set_result(None)

    def fail(self, error: Exception) -> None:
        if not self.released.done():
            self.released.set_exception(error)
