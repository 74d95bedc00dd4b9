"""Adapter. Balances one nameservice, an iteration at a time."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from dataclasses import dataclass

from hdfsd.base.errors import HadoopIllegalArgument, SafeModeFault
from hdfsd.base.java.formats import bytes_text
from hdfsd.tools.balancing.cluster_view import ClusterView, GroupId
from hdfsd.tools.balancing.engine import WAIT_MS, Engine, now_ms
from hdfsd.tools.balancing.exit_status import ExitStatus
from hdfsd.tools.balancing.iteration import Iteration
from hdfsd.tools.balancing.schedule import Outcome
from hdfsd.tools.balancing.settings import BalancerSettings
from hdfsd.tools.balancing.usage_plan import Goal, Plan, RecentMoves, forecast, plan

log = logging.getLogger(__name__)

POLLS_PER_HEARTBEAT = 6


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    goal: Goal
    idle_iterations_max: int = 5
    """The number of iterations without a move after which the balancer ends; negative for never."""
    runs_during_upgrade: bool = False


@dataclass(frozen=True, slots=True)
class Result:
    status: ExitStatus
    bytes_left: int = 0
    bytes_planned: int = 0


class Balancer:
    def __init__(
        self,
        engine: Engine,
        settings: BalancerSettings,
        options: Options,
        recent: RecentMoves,
    ) -> None:
        """Nameservices share `recent` unless each is balanced by its own block pool."""
        self.engine = engine
        self._settings = settings
        self._options = options
        self._recent = recent
        self._avoided: set[tuple[GroupId, GroupId]] = set()
        self.idle_iterations = 0
        self.last_plan = Plan(0, ())
        self.is_moving = False
        self._listing_due_ms = 0.0

    def iterate(self, show_progress: Callable[[int], None]) -> Result:
        """Runs one iteration, and often calls `show_progress` with the bytes that are still to
        move. Raises HdfsdError."""
        view, planned = self._next_plan()
        self.last_plan = planned
        if not planned.bytes_left:
            return Result(ExitStatus.SUCCESS)
        log.info("Need to move %s to make the cluster balanced.", bytes_text(planned.bytes_left))
        if not self._options.runs_during_upgrade and self.engine.nameservice.is_upgrading():
            return Result(ExitStatus.UNFINALIZED_UPGRADE, planned.bytes_left, -1)
        if not planned.transfers:
            return Result(ExitStatus.NO_MOVE_BLOCK, planned.bytes_left)
        blocks_before = self.engine.moved_blocks
        self.is_moving = True
        try:
            self._carry_out(view, planned, show_progress)
        finally:
            self.is_moving = False
        has_moved = self.engine.moved_blocks > blocks_before
        self.idle_iterations = 0 if has_moved else self.idle_iterations + 1
        if not has_moved and (staying := self.engine.schedule.recently_moved):
            log.info("No block was moved. %d stay because of dfs.balancer.movedWinWidth.", staying)
        is_stuck = not has_moved and 0 <= self._options.idle_iterations_max <= self.idle_iterations
        status = ExitStatus.NO_MOVE_PROGRESS if is_stuck else ExitStatus.IN_PROGRESS
        return Result(status, planned.bytes_left, sum(one.size_bytes for one in planned.transfers))

    def _next_plan(self) -> tuple[ClusterView, Plan]:
        """Plans with the balancer's own count of its moves. If that count leaves nothing to do, it
        waits until the DataNodes' reports agree, because the next run has only these."""
        goal, bytes_max = self._options.goal, self._settings.iteration_bytes_max
        while True:
            view = self.engine.nameservice.view(by_pool=goal.by_pool)
            groups = view.groups.values()
            reported = plan(groups, goal, bytes_max)
            self._recent.correct(groups, now_ms())
            planned = plan(groups, goal, bytes_max, self._avoided)
            if not planned.transfers and self._avoided:
                self._avoided.clear()
                planned = plan(groups, goal, bytes_max)
            if planned.bytes_left or not reported.bytes_left:
                return view, planned
            time.sleep(self.engine.settings.heartbeat_ms / POLLS_PER_HEARTBEAT / 1000)

    def _carry_out(
        self, view: ClusterView, planned: Plan, show_progress: Callable[[int], None]
    ) -> None:
        engine, settings = self.engine, self._settings
        expected = forecast(view.groups.values(), self._options.goal, settings.iteration_bytes_max)
        total_bytes = engine.moved_bytes + expected.size_bytes
        for one in planned.transfers:
            size = bytes_text(one.size_bytes)
            log.info("Decided to move %s bytes from %s to %s", size, one.source, one.target)
        iteration = Iteration(planned.transfers, engine.schedule, settings, now_ms())
        while True:
            iteration.schedule_moves(now_ms())
            if iteration.is_over:
                break
            for move, outcome in engine.step(self._list_blocks(view, iteration)):
                iteration.ended(move, outcome)
                if outcome is Outcome.MOVED:
                    self._recent.add(move, now_ms())
            show_progress(max(0, total_bytes - engine.moved_bytes))
        self._avoided |= iteration.fruitless_pairs()

    def _list_blocks(self, view: ClusterView, iteration: Iteration) -> int:
        """Lists blocks for a pair that needs some, if a call is due. Returns how long the caller
        may wait for moves."""
        if (pair := iteration.next_listing()) is None:
            return WAIT_MS
        if (pause_ms := self._listing_due_ms - now_ms()) > 0:
            return int(pause_ms) + 1
        if self._settings.listings_per_s_max > 0:
            self._listing_due_ms = now_ms() + 1000 / self._settings.listings_per_s_max
        try:
            listed = self.engine.nameservice.blocks_of(pair.source, self._settings)
        except (HadoopIllegalArgument, SafeModeFault) as error:
            # A NameNode that has restarted may not know the DataNode yet.
            log.warning("Can't list the blocks of %s: %s", pair.source, error)
            listed = []
        iteration.listed(pair, map(view.listed_block, listed))
        return 0
