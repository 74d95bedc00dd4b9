"""Driver. Finds the racks of DataNodes and clients with the topology script, in the background.

A DataNode's registration waits for its rack. A client's first call waits only briefly, and the
client is in the default rack until the answer arrives. Each of the two groups has at most one run
of the script at a time, so clients can't delay DataNodes.

Behaviour: Hadoop's DatanodeManager.resolveNetworkLocation.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from itertools import islice
from typing import Any

from hdfsd.base.errors import ConfigError, InvalidTopology, UnresolvedTopology
from hdfsd.base.futures import shielded
from hdfsd.base.ports.clock import Clock
from hdfsd.namenode.blocks.topology.racks import CLIENTS_MAX, DEFAULT_RACK, Racks, require_one_depth
from hdfsd.namenode.blocks.topology.sources import RackSource, ScriptFailed, WrongCount
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.messages import hdfs

log = logging.getLogger(__name__)

CLIENT_WAIT_S = 0.25
RETRY_S = 30.0
"""The time after a failure until the script is asked about the same host again."""

Answer = str | ScriptFailed
LookUp = Callable[[Caller], Awaitable[None] | None]


async def ask_script(source: RackSource, hosts: Sequence[str]) -> dict[str, Answer]:
    """Returns each host's rack, or the reason why the script has given none."""
    assert source.script is not None
    answers: dict[str, Answer] = {}
    for first in range(0, len(hosts), source.hosts_max):
        batch = hosts[first : first + source.hosts_max]
        try:
            answers.update(zip(batch, await source.script(batch), strict=True))
        except ScriptFailed as error:
            if len(batch) == 1 or not isinstance(error, WrongCount):
                return answers | dict.fromkeys(hosts[first:], error)
            # Hadoop asks for one host at a time in most cases, so many scripts read only one.
            for host in batch:
                answers |= await ask_script(source, [host])
    return answers


class _Queue:
    """The hosts that wait for the script. Those that arrive during a run share the next run."""

    def __init__(
        self,
        ask: Callable[[list[str]], Awaitable[Mapping[str, Answer]]],
        spawn: Callable[[Coroutine[Any, Any, None]], None],
    ) -> None:
        self._ask = ask
        self._spawn = spawn
        self._waiting: dict[str, asyncio.Future[Answer]] = {}
        self.hosts_max = 1

    def answer_for(self, host: str) -> asyncio.Future[Answer]:
        if not self._waiting:
            self._spawn(self._work())
        return self._waiting.setdefault(host, asyncio.get_running_loop().create_future())

    async def _work(self) -> None:
        while self._waiting:
            answers = await self._ask(list(islice(self._waiting, self.hosts_max)))
            for host, answer in answers.items():
                self._waiting.pop(host).set_result(answer)


class RackLookups:
    """The source of one NameNode's racks, and the lookups in progress."""

    def __init__(self, state: NameNodeState, clock: Clock) -> None:
        self._state = state
        self._clock = clock
        self._source = RackSource()
        self._datanodes = _Queue(self._ask, self._spawn)
        self._clients = _Queue(self._ask_for_clients, self._spawn)
        self._asked_ms: dict[str, int] = {}
        """The time of the last lookup of each client whose rack is still unknown."""
        self._tasks: set[asyncio.Task[None]] = set()
        self._is_retrying = False

    @property
    def _racks(self) -> Racks:
        return self._state.blocks.datanodes.racks

    # --- the source ---

    async def racks_from(self, source: RackSource) -> Mapping[str, str]:
        """Returns the racks that a source gives to the live DataNodes, and changes nothing. Raises
        ConfigError if a DataNode would lose its rack, if the racks differ in depth, or if a
        table is doubtful. An empty table may stay empty."""
        if source.doubts and (source.table or self._source.table or self._source.script):
            raise ConfigError("; ".join(source.doubts))
        nodes = self._state.blocks.datanodes.live()
        listed = dict(source.table)
        if source.script is not None:
            answers = await ask_script(source, list(dict.fromkeys(node.ip for node in nodes)))
            for ip, answer in answers.items():
                if isinstance(answer, str):
                    listed[ip] = answer
                elif ip not in self._racks.unresolved:
                    raise ConfigError(f"the rack of {ip} is unknown: {answer}")
        new = Racks(listed)
        racks = {str(n): new.of_datanode(n.ip, n.host, n.xfer_port) or DEFAULT_RACK for n in nodes}
        try:
            require_one_depth(listed | racks)
        except ValueError as error:
            raise ConfigError(str(error)) from None
        return listed

    def use(self, source: RackSource, listed: Mapping[str, str]) -> None:
        """Replaces the source and all cached racks, and moves the DataNodes to their racks."""
        self._source = source
        self._datanodes.hosts_max = self._clients.hosts_max = source.hosts_max
        self._asked_ms.clear()
        self._racks.replace(listed)
        if source.script is None:
            self._racks.unresolved.clear()
        self._relocate()

    def _relocate(self) -> None:
        for node in self._state.blocks.relocate(keeps_unknown=self._source.script is not None):
            log.info("DataNode %s is now in the rack %s", node, node.location)

    async def _ask(self, hosts: list[str]) -> Mapping[str, Answer]:
        while (source := self._source).script is not None:
            answers = await ask_script(source, hosts)
            if source is self._source:
                return answers
        return dict.fromkeys(hosts, ScriptFailed("no script is configured any more"))

    # --- DataNodes ---

    def needs_script(self, ip: str) -> bool:
        return self._source.script is not None and self._racks.of_datanode(ip, ip, 0) is None

    def require_fit(self, identity: hdfs.DatanodeIDProto, ip: str) -> None:
        """Raises InvalidTopology for a DataNode without a rack if the default rack has another
        depth than the others."""
        if self._racks.of_datanode(ip, identity.hostName, identity.xferPort) is None:
            self._racks.require_fit(f"{ip}:{identity.xferPort}", DEFAULT_RACK)

    async def find_datanode(self, ip: str) -> None:
        """Caches the rack of a DataNode that is about to register. Raises UnresolvedTopology or
        InvalidTopology if it may not."""
        answer = await shielded(self._datanodes.answer_for(ip))
        if self._source.script is None:
            return
        if isinstance(answer, str):
            self._learn(ip, answer)
            return
        log.error("the rack of DataNode %s is unknown: %s", ip, answer)
        if self._source.rejects_unresolved:
            raise UnresolvedTopology(f"Unresolved topology mapping for host {ip}: {answer}")
        self._racks.require_fit(ip, DEFAULT_RACK)
        self._racks.unresolved.add(ip)
        if not self._is_retrying:
            self._is_retrying = True
            self._spawn(self._retry_unresolved())

    def _learn(self, ip: str, rack: str) -> None:
        was_unresolved = ip in self._racks.unresolved
        self._racks.add_datanode(ip, rack)
        if was_unresolved:
            self._relocate()

    async def _retry_unresolved(self) -> None:
        while self._racks.unresolved:
            await asyncio.sleep(RETRY_S)
            unresolved = self._racks.unresolved
            if gone := unresolved - {node.ip for node in self._state.blocks.datanodes.live()}:
                unresolved -= gone
                self._relocate()
            for ip, answer in (await self._ask(sorted(unresolved))).items():
                try:
                    if not isinstance(answer, str):
                        raise answer
                    self._learn(ip, answer)
                except (ScriptFailed, InvalidTopology) as error:
                    log.error("the rack of DataNode %s is still unknown: %s", ip, error)
        self._is_retrying = False

    # --- clients ---

    def after(self, look_up: LookUp) -> LookUp:
        """Returns a stage of the dispatcher that runs `look_up` and finds the caller's rack."""

        def look_up_both(caller: Caller) -> Awaitable[None] | None:
            waiting = look_up(caller)
            if self._source.script is None or not self._begins_lookup(caller.address):
                return waiting
            return _wait_for(waiting, self._clients.answer_for(caller.address))

        return look_up_both

    def _begins_lookup(self, ip: str) -> bool:
        if not ip or self._racks.knows(ip):
            return False
        now_ms = self._clock.now_ms()
        if ip in self._asked_ms and now_ms - self._asked_ms[ip] < RETRY_S * 1000:
            return False
        if len(self._asked_ms) >= CLIENTS_MAX:
            self._asked_ms.clear()
        self._asked_ms[ip] = now_ms
        return True

    async def _ask_for_clients(self, hosts: list[str]) -> Mapping[str, Answer]:
        answers = await self._ask(hosts)
        for ip, answer in answers.items():
            if isinstance(answer, str):
                self._racks.add_client(ip, answer)
                self._asked_ms.pop(ip, None)
            else:
                log.warning("the rack of client %s is unknown: %s", ip, answer)
        return answers

    # --- tasks ---

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.get_running_loop().create_task(work)  # `close` owns the task.
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def close(self) -> None:
        """Cancels the lookups in progress."""
        tasks = list(self._tasks)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def _wait_for(earlier: Awaitable[None] | None, answer: asyncio.Future[Answer]) -> None:
    if earlier is not None:
        await earlier
    await asyncio.wait({answer}, timeout=CLIENT_WAIT_S)
