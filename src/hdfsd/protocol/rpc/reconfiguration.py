"""Driver. Changes settings of a running daemon (Hadoop's ReconfigurableBase), and answers its
generic refresh call.

The daemon says which keys it can change, and how. Other keys need a restart.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError, IOFault, NotBuilt, StorageError
from hdfsd.base.ports.clock import Clock
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.extension_ids import UNKNOWN_EXTENSION
from hdfsd.protocol.wire.messages import generic_refresh, reconfiguration

log = logging.getLogger("hdfsd.rpc.reconfiguration")

Apply = Callable[[Configuration], Awaitable[None] | None]
"""A function that applies a key of the new configuration. It raises ConfigError, NotBuilt or
StorageError."""
Authorize = Callable[[Caller, str], Awaitable[None] | None]
"""A function that takes the caller and Hadoop's name of the operation. It refuses by raising
AccessControl."""


@dataclass(frozen=True, slots=True)
class Change:
    key: str
    old: str
    new: str
    error: str
    """The reason why the change was refused; empty if the new value applies."""


class Reconfiguration:
    """The reconfiguration of a daemon. One task runs at a time, and its result stays until the next
    task starts."""

    def __init__(
        self, read: Callable[[], Configuration], keys: Mapping[str, Apply], clock: Clock
    ) -> None:
        """`read` reads the configuration that applies now, and later the changed one. It blocks,
        and raises ConfigError."""
        current = read()
        self.keys = keys
        self.started_ms = 0
        """The wall time at which the last task started; 0 if there was none."""
        self.ended_ms = 0
        """The wall time at which the last task ended; 0 while it runs."""
        self.changes: list[Change] = []
        self._values = {key: current.get(key) or "" for key in keys}
        self._read = read
        self._clock = clock
        self._task: asyncio.Task[None] | None = None

    def start(self) -> None:
        """Starts a reconfiguration in the background. Raises IOFault while another task runs."""
        if self._task is not None and not self._task.done():
            raise IOFault("Another reconfiguration task is running.")
        self.started_ms, self.ended_ms, self.changes = self._clock.wall_ms(), 0, []
        loop = asyncio.get_running_loop()
        self._task = loop.create_task(self._run(), name="reconfiguration")

    async def _run(self) -> None:
        try:
            found = await asyncio.to_thread(self._read)
        except (ConfigError, NotBuilt) as error:
            log.error("can't read the configuration again: %s", error)
            self.changes = [Change("configuration", "", "", str(error))]
        else:
            for key, apply in self.keys.items():
                await self._take_over(key, apply, found)
        self.ended_ms = self._clock.wall_ms()

    async def _take_over(self, key: str, apply: Apply, found: Configuration) -> None:
        old, new = self._values[key], found.get(key) or ""
        if new == old:
            return
        reason = ""
        try:
            taken = apply(found)
            if taken is not None:
                await taken
        except (ConfigError, NotBuilt, StorageError) as error:
            reason = str(error)
            log.error("%s is not changed from %r to %r: %s", key, old, new, reason)
        else:
            self._values[key] = new
            log.info("changed %s from %r to %r", key, old, new)
        self.changes.append(Change(key, old, new, reason))


class ReconfigurationHandlers:
    """The handlers of org.apache.hadoop.hdfs.protocol.ReconfigurationProtocol;
    ClientDatanodeProtocol has the same methods."""

    _reconfiguration: Reconfiguration
    _authorize: Authorize

    async def start_reconfiguration(
        self, request: reconfiguration.StartReconfigurationRequestProto, call: Call
    ) -> reconfiguration.StartReconfigurationResponseProto:
        await self._check(call, "startNamenodeReconfiguration")
        self._reconfiguration.start()
        return reconfiguration.StartReconfigurationResponseProto()

    async def get_reconfiguration_status(
        self, request: reconfiguration.GetReconfigurationStatusRequestProto, call: Call
    ) -> reconfiguration.GetReconfigurationStatusResponseProto:
        await self._check(call, "getNamenodeReconfigurationStatus")
        task = self._reconfiguration
        answer = reconfiguration.GetReconfigurationStatusResponseProto(startTime=task.started_ms)
        if task.ended_ms:
            answer.endTime = task.ended_ms
            for one in task.changes:
                answer.changes.add(
                    name=one.key,
                    oldValue=one.old,
                    newValue=one.new,
                    errorMessage=one.error or None,
                )
        return answer

    async def list_reconfigurable_properties(
        self, request: reconfiguration.ListReconfigurablePropertiesRequestProto, call: Call
    ) -> reconfiguration.ListReconfigurablePropertiesResponseProto:
        await self._check(call, "listNamenodeReconfigurableProperties")
        names = sorted(self._reconfiguration.keys)
        return reconfiguration.ListReconfigurablePropertiesResponseProto(name=names)

    async def _check(self, call: Call, operation: str) -> None:
        allowed = self._authorize(call.caller, operation)
        if allowed is not None:
            await allowed


async def answer_extension_call(
    request: generic_refresh.GenericRefreshRequestProto,
    known: str,
    make_text: Callable[[], Awaitable[str]],
) -> generic_refresh.GenericRefreshResponseCollectionProto:
    """Replies with the text from `make_text` to the identifier `known`, with an error to others."""
    if request.identifier == known:
        code, text = 0, await make_text()
    else:
        code, text = UNKNOWN_EXTENSION, f"unknown identifier; this daemon only answers {known}"
    answer = generic_refresh.GenericRefreshResponseProto(
        exitStatus=code, userMessage=text, senderName="hdfsd"
    )
    return generic_refresh.GenericRefreshResponseCollectionProto(responses=[answer])
