"""A standby follows an unreliable journal, and replays parts of the segments that Hadoop wrote."""

from __future__ import annotations

import asyncio
import tarfile
from dataclasses import replace
from functools import cache
from typing import Any

from hdfsd.base.errors import ConnectFailed, CorruptData, NotBuilt, StandbyError
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import codec, segment
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.standby.replay import replay
from hdfsd.namenode.standby.roller import Roller
from hdfsd.namenode.standby.tailer import Tailer
from hdfsd.namenode.state.native_replay import replay_run
from simulator.drawn_sizes import draw_sizes, with_drawn_sizes
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.restart_checks import state_differences
from tests.campaigns.images.namespaces import GOLDEN, Sample
from tests.support.fakes.memory_journal import JournalContent
from tests.support.fakes.small_namenode import Ports, new_state
from tests.support.random_features import FeatureWalk

_QUIET_S = 20
"""The virtual time in which a standby must catch up and roll once the faults have ended."""


def check(_: Sample, dice: SimDice) -> None:
    for _ in range(4):
        _check_part_of_segment(dice)
    world = SimWorld(dice.seed)
    world.run(_Follower(Ports(world), dice).check())


@cache
def _segments() -> list[bytes]:
    """Returns finalized segments of all layouts."""
    found = [(GOLDEN / name).read_bytes() for name in ("edits_snapshots", "edits_striped")]
    with tarfile.open(GOLDEN / "hadoop-3.tar.xz") as packed:
        return found + [packed.extractfile(one).read() for one in packed if "edits_0" in one.name]


def _check_part_of_segment(dice: SimDice) -> None:
    data = dice.pick(_segments())
    layout, offset = segment.read_header(data, "edits")
    written = list(codec.iter_ops(data, layout, offset))
    first, last = sorted(dice.pick(written)[1] for _ in range(2))
    has_gap, applied = dice.chance(0.2), []
    steps = replay(
        data,
        layout,
        next_txid=written[0][1] - 1 if has_gap else first,
        where="edits",
        apply=lambda op, txid: applied.append((op, txid)) or dice.chance(0.1),
        apply_run=lambda edits: (edits.offset, 0),
        offset=offset,
        last_txid=last,
        sizes=draw_sizes(dice),
    )
    try:
        list(steps)
    except CorruptData as error:
        assert (has_gap, applied, "is missing" in error.cause) == (True, [], True)  # noqa: PT017
    else:
        assert not has_gap
        assert applied == [(op, txid) for op, txid in written if first <= txid <= last]


class _Follower:
    """A tailer and a roller. This object also answers for the NameNodes that the roller calls."""

    address = "nn2:8020"

    def __init__(self, ports: Ports, dice: SimDice) -> None:
        self._dice, self._content = dice, JournalContent()
        self._walk = FeatureWalk(dice.below(1 << 30))
        settings = with_drawn_sizes(self._walk.rig.settings, dice)
        self._state = state = new_state(settings)
        self._has_faults, self._rolled_txid, self._caught_up_txid = True, 0, 0
        self._tail = replace(
            settings.tail,
            period_ms=dice.pick((300, 1000)),
            backoff_max_ms=dice.pick((0, 4000)),
            txns_per_call_max=dice.pick((1, 7, 5000)),
            log_roll_period_ms=dice.pick((-1, 1500, 1500)),
        )
        self._tailer = Tailer(
            reader=self._content.open(),
            apply=self._apply,
            apply_run=dice.pick((None, lambda edits: replay_run(state, edits, 0))),
            applied_txid=lambda: state.applied_txid,
            clock=ports.clock,
            settings=self._tail,
            on_caught_up=self._caught_up,
            prepare=lambda: asyncio.sleep(0),
            between_steps=dice.pick((None, self._free)),
            sizes=settings.sizes,
        )
        peers: list[Any] = [self] * dice.pick((1, 2))
        self._roller = Roller(
            peers=peers, applied_txid=lambda: state.applied_txid, settings=self._tail
        )

    def _apply(self, op: EditOp, txid: TxId) -> bool:
        self._state.replay(op, txid, 0)
        return self._dice.chance(0.1)

    async def _free(self) -> None:
        next(self._state.free_waiting(), None)

    def _caught_up(self) -> None:
        self._caught_up_txid = self._state.applied_txid

    async def call(self, method: str, request: object, *, deadline_ms: int) -> None:
        if self._has_faults and self._dice.chance(0.5):
            raise self._dice.pick((ConnectFailed, StandbyError))("not now")
        assert self._state.applied_txid > self._rolled_txid, "a roll without new transactions"
        self._rolled_txid = self._state.applied_txid

    async def _write(self) -> None:
        dice, content, log = self._dice, self._content, self._walk.rig.log
        for _ in range(6):
            for _ in range(dice.below(15)):
                self._walk.step()
            content.add(*log.ops())
            log.frames.clear()
            content.unreachable = dice.chance(0.3)
            await asyncio.sleep(dice.between(0, 3))
        self._has_faults = content.unreachable = False

    async def check(self) -> None:
        content, state, active = self._content, self._state, self._walk.rig.state
        if self._dice.chance(0.2):
            content.newer_from = 1 + self._dice.below(active.applied_txid)
        tailing, rolling = (
            asyncio.ensure_future(one.run()) for one in (self._tailer, self._roller)
        )
        await self._write()
        await asyncio.sleep(_QUIET_S)
        tailing.cancel()
        rolling.cancel()
        errors = await asyncio.gather(tailing, rolling, return_exceptions=True)
        for error in errors:
            if isinstance(error, Exception) and not isinstance(error, NotBuilt):
                raise error
        assert self._rolled_txid == state.applied_txid * (self._tail.log_roll_period_ms >= 0)
        if content.newer_from is not None:  # P10
            assert isinstance(errors[0], NotBuilt)
            assert state.applied_txid == content.newer_from - 1
            return
        assert self._caught_up_txid == state.applied_txid == active.applied_txid
        for one in (active, state):
            list(one.free_snapshot_states())
        assert not (differences := state_differences(active, state)), differences
