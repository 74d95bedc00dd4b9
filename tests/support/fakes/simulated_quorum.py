"""Driver. JournalNodes in virtual time, on which a test makes chosen calls fail or wait.

A JournalNode is named by a digit, and a group of them by a string such as "13".
"""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import cache, partial, wraps
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import JournalAddress
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.errors import IOFault
from hdfsd.base.ids import Address, TxId
from hdfsd.base.ports.journal import JournalReader, JournalWriter
from hdfsd.daemons.web.daemons.journalnode_pages import JournalNodePages
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.frames import FrameScanner
from hdfsd.journal.node.journal import HostedJournal
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.server import JournalNodeServer
from hdfsd.journal.node.service import JournalService
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.protocol.rpc.server import DEFERRED, Call
from simulator.journals import CURRENT_DIR, HTTP_PORT, INFO, JOURNAL_ID, RPC_PORT
from simulator.ports.disk import Platter
from simulator.ports.world import Process, SimWorld
from simulator.worlds.every_call import CALM_DISK, CALM_NETWORK
from tests.support.edit_frames import frames

SETTINGS = QuorumSettings.from_configuration(Configuration.parse([], {}))
REFUSE, SILENT = IOFault("the test refuses this call"), 1e6
STORY_S = 1000
Fault = Exception | float | Callable[[], object]
"""The error of a call, its delay in seconds, or a function that runs before it."""


def nodes(digits: str) -> tuple[Address, ...]:
    return tuple(Address(f"jn{digit}", RPC_PORT) for digit in digits)


@cache
def _settings(digit: str) -> JournalNodeSettings:
    keys = {
        "dfs.journalnode.edits.dir": "/journal",
        "dfs.journalnode.rpc-address": f"jn{digit}:{RPC_PORT}",
        "dfs.journalnode.http-address": f"jn{digit}:{HTTP_PORT}",
        "dfs.journalnode.enable.sync": "false",
        "hdfsd.metadata.scan.period": "0",
    }
    return JournalNodeSettings.from_configuration(Configuration.parse([], keys))


class Quorum:
    def __init__(self) -> None:
        self.world = SimWorld("quorum", network_faults=CALM_NETWORK, disk_faults=CALM_DISK)
        self.machines = {digit: self.world.add_machine(f"jn{digit}") for digit in "123456"}
        self.client = Process(self.world.add_machine("nn"), "client", 0)
        self.address = JournalAddress(JOURNAL_ID, nodes("123"))
        """The address in the site file of every process that starts from now on."""
        self.faults: dict[tuple[str, str], Fault] = {}
        self.calls: list[tuple[str, str, Any]] = []
        """The JournalNode, the method and the request of each call that has arrived."""
        self._nodes: dict[str, JournalNode] = {}

    async def start(self, digits: str, **settings: Any) -> None:
        """Starts or restarts JournalNodes."""
        self.kill(digits)
        for digit in digits:
            own = replace(_settings(digit), journals=(self.address,), **settings)
            self.machines[digit].power_on()
            self.machines[digit].start("journalnode", partial(self._serve, digit, own))
        await pause()

    async def resize(self, digits: str) -> None:
        """Replaces the journal by an empty one on these JournalNodes."""
        self.address = replace(self.address, nodes=nodes(digits))
        await self.start(digits)
        await self.journal().format(INFO, force=True)

    def kill(self, digits: str) -> None:
        for digit in digits:
            for process in list(self.machines[digit].processes):
                process.kill()

    def power_off(self, digits: str) -> None:
        """Silences machines. Unlike after `kill`, their peers get no error."""
        for digit in digits:
            self.world.loop.call_soon(
                self.machines[digit].power_off, context=self.world.loop.world.context
            )

    def disturb(self, digits: str, method: str, fault: Fault = REFUSE) -> None:
        self.faults.update({(digit, method): fault for digit in digits})

    def arrivals(self, digit: str, method: str, error: Exception | None = None) -> list[float]:
        """Returns a list that gets the time of each such call, in seconds from now. The calls fail
        with `error`, if there is one."""
        times_s: list[float] = []
        begun_s = self.world.loop.time()

        def record() -> None:
            times_s.append(self.world.loop.time() - begun_s)
            if error is not None:
                raise error.with_traceback(None)

        self.disturb(digit, method, record)
        return times_s

    def receivers(self, method: str) -> str:
        return "".join(sorted(digit for digit, called, _ in self.calls if called == method))

    def journal(self, **settings: Any) -> QuorumJournal:
        channels = JournalChannels(
            self.address.nodes,
            JOURNAL_ID,
            INFO,
            network=self.client.network,
            clock=self.client.clock,
            dice=self.client.dice,
            user="hdfs",
            settings=replace(SETTINGS, **settings),
            names=self.address,
        )
        return QuorumJournal(channels, self.client.http_client)

    async def writer(self, *ends: int, **settings: Any) -> QuorumJournal:
        """Takes over and writes a segment up to each txid of `ends`. The last one stays open."""
        journal = self.journal(**settings)
        first = await journal.recover() + 1
        await journal.start_segment(TxId(first))
        for end in ends:
            await write(journal, end)
            if end != ends[-1]:
                first = await roll(journal, first)
        await pause()
        return journal

    def hosted(self, digit: str) -> HostedJournal:
        return self._nodes[digit].journal(JOURNAL_ID)

    def platter(self, digit: str) -> Platter:
        return self.machines[digit].platter

    def finalized(self, digit: str) -> bytes:
        """Returns the edits in finalized segments that would survive a power failure."""
        platter, found = self.platter(digit), b""
        for name in sorted(platter.directory(CURRENT_DIR).entries):
            if (segment := files.parse_segment(name)) and not segment.in_progress:
                run = FrameScanner(name).feed(platter.durable(f"{CURRENT_DIR}/{name}"))
                found += run.data if run else b""
        return found

    async def _serve(self, digit: str, settings: JournalNodeSettings, process: Process) -> None:
        server = JournalNodeServer(
            settings,
            process,
            make_handler=lambda node: JournalNodePages(node, process.clock).handle,
            arrives_at=lambda host, _: self.world.fabric.resolve(host) is process.machine.host,
            make_service=partial(self._service, digit),
        )
        self._nodes[digit] = server.node
        server.node.identity, server.node.preallocation_bytes = f"node {digit}", 1024
        await server.startup()
        await server.run()

    def _service(self, digit: str, node: JournalNode) -> JournalService:
        service = JournalService(node)
        for method in vars(JournalService):
            if not method.startswith("_"):
                setattr(service, method, partial(self._handle, digit, getattr(service, method)))
        return service

    def _handle(self, digit: str, handler: Callable[..., Any], request: Any, call: Call) -> Any:
        async def late(delay_s: float) -> None:
            await asyncio.sleep(delay_s)
            answer = handler(request, call)
            if answer is not DEFERRED:
                call.reply(await answer if inspect.isawaitable(answer) else answer)

        self.calls.append((digit, handler.__name__, request))
        fault = self.faults.get((digit, handler.__name__))
        if isinstance(fault, Exception):
            raise fault.with_traceback(None)
        if callable(fault):
            fault()
        elif fault:
            asyncio.ensure_future(late(fault))
            return DEFERRED
        return handler(request, call)


def simulated(story: Callable[..., Awaitable[None]]) -> Callable[..., None]:
    """Turns a coroutine into a test. Its first argument has three formatted JournalNodes."""

    async def play(quorum: Quorum, arguments: dict[str, Any]) -> None:
        async with asyncio.timeout(STORY_S):
            await quorum.start("123")
            await quorum.journal().format(INFO)
            await story(quorum, **arguments)

    @wraps(story)
    def test(**arguments: Any) -> None:
        quorum = Quorum()
        quorum.world.run(play(quorum, arguments))

    parameters = list(inspect.signature(story).parameters.values())
    test.__signature__ = inspect.Signature(parameters[1:])  # type: ignore[attr-defined]
    return test


async def pause(seconds: float = 0.05) -> None:
    """Lets virtual time pass. The default suffices for the requests that are under way."""
    await asyncio.sleep(seconds)


@contextmanager
def takes(seconds: float, within_s: float = 0.03) -> Iterator[None]:
    """Checks the virtual time of a block. The default tolerance covers a few round trips."""
    loop = asyncio.get_running_loop()
    begun_s = loop.time()
    yield
    took_s = loop.time() - begun_s
    assert abs(took_s - seconds) <= within_s, f"the block took {took_s} s instead of {seconds} s"


async def write(journal: JournalWriter, last: int) -> None:
    first = journal.committed_txid + 1
    await journal.write(TxId(first), last - first + 1, frames(first, last))


async def roll(journal: JournalWriter, first: int) -> int:
    """Finalizes the segment that begins at `first`, and returns the first txid of the next one."""
    last = journal.committed_txid
    await journal.finalize_segment(TxId(first), last)
    await journal.start_segment(TxId(last + 1))
    return last + 1


async def read_all(journal: JournalReader, since: int = 1, max_txns: int = 5000) -> bytes:
    data = b""
    while (chunk := await journal.edits(TxId(since), max_txns)).count:
        assert (chunk.first_txid, chunk.layout_version) == (since, INFO.storage.layout_version)
        assert chunk.count <= max_txns
        data, since = data + chunk.data, chunk.last_txid + 1
    return data
