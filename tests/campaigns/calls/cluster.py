"""The four NameNodes of a seed, and the calls that go to the active one."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.sizes import OFF, ORDINARY, Sizes
from hdfsd.base.errors import RemoteFault
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.protocol.wire.messages import Message
from simulator.drawn_sizes import with_drawn_sizes
from simulator.ports.randomness import SimDice
from simulator.restart_checks import state_differences
from tests.campaigns.calls import views
from tests.campaigns.calls.datanodes import DataNodes
from tests.campaigns.calls.namenode import NameNode, Reply, Site
from tests.campaigns.calls.reads import Read
from tests.campaigns.calls.requests import Requests
from tests.support.usage_from_scratch import check_usage

_PAUSED_MAX = 3


class Cluster:
    """`active` serves, and `followers` replay late or restart from images. `plain` replays each
    edit at once with only the rules for single rows, and shows what is right."""

    def __init__(self, site: Site, settings: NameNodeSettings, image: bytes, dice: SimDice) -> None:
        self.site, self.dice, self._settings = site, dice, settings
        self.datanodes = DataNodes(dice)
        self.oddness = dice.pick((0.0, 0.02, 0.1, 0.3))
        self.users = dice.pick((("hdfs",), ("hdfs", "ann"), ("hdfs", "hdfs", "ann", "bob")))
        self._turn_chance = dice.pick((0.1, 0.5, 0.8))
        self.plain = NameNode(site, _plain(settings), image, dice.fork("plain"), extension=False)
        self.datanodes.join(self.plain)
        self.active, *self.followers = (self._start(image) for _ in range(3))
        self.focus = "/"
        """The directory in which calls look for their paths, if it exists."""
        self._reads: list[Read] = []
        self._waiting: list[asyncio.Future[Reply]] = []
        self._last_call: tuple[str, Message, str, int]
        self._first_views: dict[int, tuple[views.View, set[int]]] = {}
        """Each snapshot as it was first seen, and the ids of the files that could still grow."""

    def _start(self, image: bytes) -> NameNode:
        dice = self.dice.fork(f"namenode {self.dice.below(1 << 30)}")
        started = NameNode(
            self.site,
            with_drawn_sizes(self._settings, dice),
            image,
            dice,
            extension=dice.chance(0.7),
            is_guarded=dice.chance(0.3),
        )
        started.recall_calls()
        self.datanodes.join(started)
        return started

    @property
    def namenodes(self) -> list[NameNode]:
        return [self.active, self.plain, *self.followers]

    @property
    def requests(self) -> Requests:
        """Requests are made from the plain NameNode's tree, so that nothing else reads the others'
        pending totals or fills their caches."""
        self.follow()
        return Requests(self.plain.ns, self.dice, self.oddness, self.focus)

    # --- calls ---

    async def call(self, method: str, user: str = "", **given: Any) -> Message | None:
        """Makes a call and waits for it. Returns None if it is refused."""
        reply = await self._answered(self._send(method, self.requests.make(method, **given), user))
        return None if isinstance(reply, RemoteFault) else reply

    async def call_aside(self, method: str, user: str = "") -> asyncio.Future[Reply]:
        """Makes a call, which goes on beside later ones if it pauses."""
        self._waiting = [one for one in self._waiting if not one.done()]
        if len(self._waiting) >= _PAUSED_MAX:
            await self._answered(self._waiting[0])
        self._waiting.append(self._send(method, self.requests.make(method), user))
        return self._waiting[-1]

    def _send(self, method: str, request: Message, user: str) -> asyncio.Future[Reply]:
        self._last_call = method, request, user or self.user(), next(self.site.call_ids)
        reply = self.active.send(*self._last_call)
        self.follow()
        return reply

    def user(self) -> str:
        return self.dice.pick(self.users)

    async def retry(self, before: Callable[[Cluster], Awaitable[None]] | None) -> None:
        """Repeats the last call, perhaps after another event."""
        last_call = self._last_call
        if before is not None:
            await before(self)
        await self._answered(self.active.send(*last_call))

    async def read(self, method: str, request: Message, user: str) -> Read:
        """Sends a read to the active NameNode. Its reply is judged when it arrives."""
        while len(self._reads) >= _PAUSED_MAX:
            await self._answered(self._reads[0].reply)
        read = Read(method, request, user, self.plain)
        read.reply = self.active.send(method, request, user, next(self.site.call_ids))
        if read.reply.done():
            read.judge(read.reply.result())
        else:
            self._reads.append(read)
        self.follow()
        return read

    async def read_from_follower(self, method: str, request: Message, user: str) -> None:
        """Asks a follower that has replayed everything, but may not have cleaned up."""
        follower = self.dice.pick(self.followers)
        follower.replay()
        self._share_default_policy(follower)
        read = Read(method, request, user, self.plain)
        self._share_default_policy(self.active)
        reply = follower.answer(method, request, user)
        try:
            reply = await reply if inspect.isawaitable(reply) else reply
        except RemoteFault as fault:
            reply = fault
        read.judge(reply)

    async def _answered(self, reply: asyncio.Future[Reply]) -> Reply:
        turns = 0
        while not reply.done():
            turns += 1
            assert turns < 100_000, "a call gets no reply"
            await asyncio.sleep(0 if turns % 10 else 0.2)
            self.follow()
        self.follow()
        return reply.result()

    async def _finish_calls(self) -> None:
        for reply in [*self._waiting, *(read.reply for read in self._reads)]:
            await self._answered(reply)

    # --- progress ---

    def follow(self) -> None:
        """Raises what has failed, lets the plain NameNode catch up, and judges finished reads."""
        if self.site.failures:
            raise self.site.failures[0]
        while (txid := self.plain.state.applied_txid) < self.site.journal.last_txid:
            self.plain.replay(txid + 1)
            self.plain.clean_up()
            for read in self._reads:
                read.note_expected()
        for read in [read for read in self._reads if read.reply.done()]:
            self._reads.remove(read)
            read.judge(read.reply.result())

    async def advance(self) -> None:
        """Lets each NameNode do a random amount of its waiting work."""
        for namenode in (self.active, *self.followers):
            namenode.clean_up_a_little()
        while self.dice.chance(self._turn_chance):
            await asyncio.sleep(0)
            self.follow()

    async def wait(self, seconds: float) -> None:
        """Lets the timers of jobs expire. Paused calls end first, because nothing would note what
        the plain NameNode answers meanwhile."""
        if seconds:
            await self._finish_calls()
            await asyncio.sleep(seconds)

    def replay_some(self) -> None:
        follower = self.dice.pick(self.followers)
        behind = self.site.journal.last_txid - follower.state.applied_txid
        follower.replay(follower.state.applied_txid + self.dice.below(behind + 1))

    def restart(self) -> None:
        """Replaces a follower by one that loads the image of any NameNode."""
        self.followers[0] = self._start(self.dice.pick(self.namenodes).image())

    async def fail_over(self) -> None:
        self._reads.clear()
        self._waiting.clear()
        await self.active.step_down()
        at = self.dice.below(len(self.followers))
        self.active, self.followers[at] = self.followers[at], self.active
        self.followers[at].require_read_only()
        await self.active.activate()
        self.follow()
        self._share_default_policy(self.active)
        self.datanodes.send_heartbeats(self.active)

    def _share_default_policy(self, namenode: NameNode) -> None:
        """Lets the reference answer like this NameNode. As in Hadoop, each start enables the
        default erasure coding policy without an edit."""
        self.plain.ns.retained.ec_enabled_at_start = namenode.ns.retained.ec_enabled_at_start

    # --- checks ---

    def check(self) -> None:
        """Compares what the NameNodes show that have replayed everything."""
        self.follow()
        expected = views.views_of(self.plain.ns)
        self._require_unchanged_snapshots(expected)
        for namenode in self.namenodes:
            if namenode.state.applied_txid == self.site.journal.last_txid:
                if namenode is not self.plain:
                    views.require_same_views(namenode, expected)
                views.require_no_lost_block(namenode, expected)

    def _require_unchanged_snapshots(self, now: dict[int, views.View]) -> None:
        """Checks S1 for all but the changes that the site lets snapshots share. A new name gives
        the root of a snapshot a new time."""
        ns = self.plain.ns
        for snapshot_id in now.keys() - {CURRENT}:
            view = now[snapshot_id] | {b"": now[snapshot_id][b""]._replace(mtime_ms=0)}
            if snapshot_id not in self._first_views:
                self._first_views[snapshot_id] = view, views.growing_files(ns)
            first, growing = self._first_views[snapshot_id]
            views.require_equal(
                f"the snapshot {snapshot_id}",
                views.fixed_part(ns, view, growing),
                views.fixed_part(ns, first, growing),
            )

    async def let_snapshots_change(self) -> None:
        """Prepares the checks for an edit that takes something from snapshots."""
        await self._finish_calls()
        self._first_views.clear()

    async def finish(self) -> None:
        """Lets every NameNode finish its work, and requires that all agree."""
        await self._finish_calls()
        await self.active.step_down()
        self.follow()
        for namenode in self.namenodes:
            namenode.replay()
        self.check()
        restarted = self._start(self.dice.pick(self.namenodes).image())
        expected = views.views_of(self.plain.ns)
        for namenode in (*self.namenodes, restarted):
            namenode.clean_up()
            differences = state_differences(namenode.state, self.plain.state)
            assert not differences, differences
            views.require_nothing_leaked(namenode, expected)
            check_usage(namenode.ns)


def _plain(settings: NameNodeSettings) -> NameNodeSettings:
    steps = [name for name in Sizes.__slots__ if name.endswith("_step")]
    sizes = replace(ORDINARY.without_batches(), **dict.fromkeys(steps, OFF))
    limits = replace(settings.limits, summary_step=OFF, deletion_step=OFF)
    return replace(settings, limits=limits).with_sizes(sizes)
