"""Adapter. The rounds of a mirror. Each brings the target from one snapshot of the source to the
next.

1. The target must still equal its last snapshot. The source takes a new one.
2. `copying.replay` applies the difference between the source's two snapshots to the target.
3. The target takes a snapshot, `audit` compares it, and it gets the name of the source's.
4. Both sides delete the snapshots that are no longer needed.

The stored state names the step, and each step can be repeated. So a round that was interrupted at
any point continues with the same two snapshots.
"""

from __future__ import annotations

from dataclasses import replace

from hdfsd.copying.changes import EVERYTHING, Changes
from hdfsd.copying.places import Place, snapshots_of, status_at
from hdfsd.copying.replay import Replay, changes_between, with_hidden_moves
from hdfsd.copying.tally import Tally
from hdfsd.mirror.audit import ReplacementGuard
from hdfsd.mirror.open_files import open_files_in, take_snapshot
from hdfsd.mirror.state import NeedsOperator, Step
from hdfsd.mirror.target import CANDIDATE, Target, now_ms
from hdfsd.mirror.zone_keys import ZoneKeys


class Rounds:
    def __init__(self, source: Place, target: Target) -> None:
        self._source, self._target = source, target
        self._keys = ZoneKeys(target.place)

    def run_one(self) -> Tally | None:
        """Finishes the interrupted round, or else runs a new one. Returns what it has done, or None
        if nothing had changed. Raises NeedsOperator, or another HdfsdError for a fault that may
        be temporary."""
        target = self._target
        target.reload()
        target.commit()
        self._require_snapshots()
        is_continued = target.state.step is not Step.IDLE
        plan = self._plan(target.state.pending) if is_continued else self._begin()
        tally = self._copy(plan, is_continued=is_continued) if plan else None
        self._clean_up()
        return tally

    def _require_snapshots(self) -> None:
        state, target = self._target.state, self._target.place
        for side, names in ((self._source, {state.last, state.pending}), (target, {state.last})):
            if missing := names.difference(snapshots_of(side), [""]):
                remedy = (
                    "start a new mirror into a directory with another name"
                    if state.last in missing
                    else "--discard-changes gives up the unfinished round"
                )
                raise NeedsOperator(f"{side} lacks the mirror's snapshot {min(missing)}: {remedy}")

    def _begin(self) -> Changes:
        source, target = self._source, self._target
        if target.state.last:
            target.refuse(target.changes().lines())
            target.refuse(f"open {path}" for path in open_files_in(target.place))
        else:
            target.refuse(entry.name for entry in target.place.handle.entries())
        self._clean_up()
        began_ms = now_ms()
        name = target.state.next_name(began_ms)
        growing = take_snapshot(source, name)
        if plan := self._plan(name):
            target.records.save_open_files(name, growing)
            target.save(pending=name, step=Step.DETACH)
        else:
            # The plan is empty even if a file was opened for an append, so the list is renewed.
            target.records.save_open_files(target.state.last, growing)
            target.save(current_ms=began_ms, problem="")
        return plan

    def _plan(self, name: str) -> Changes:
        source, last = self._source, self._target.state.last
        if not last:
            return EVERYTHING
        before, copied = source.in_snapshot(last), self._target.place.in_snapshot(last)
        plan = changes_between(source, last, name)
        plan = with_hidden_moves(plan, before, source.in_snapshot(name))
        # By default, Hadoop lets an open file grow in a snapshot, and no report shows that growth.
        grown = {
            plan.later(path)
            for path in self._target.records.open_files(last)
            if _length(before / path) != _length(copied / path)
        }
        return replace(plan, modified=plan.modified | grown)

    def _copy(self, plan: Changes, *, is_continued: bool) -> Tally:
        target, name = self._target, self._target.state.pending
        source = target.stored(self._source).in_snapshot(name)
        growing = target.records.open_files(name)
        if target.state.is_raw:
            self._keys.require_for(plan, self._source.in_snapshot(name))
        if is_continued:
            target.refuse(target.audit(plan, source, growing=growing).foreign())
        top = target.stored(target.place)
        guard = ReplacementGuard(plan, source, top, target.state.last)
        with target.copying(target.state.job, guard.may_replace) as copy:
            replay = Replay(copy, plan, source, top)
            if target.state.step is Step.DETACH:
                replay.detach()
                target.save(step=Step.FILL)
            replay.attach()
            if is_continued:
                replay.tidy()
            replay.fill()
        target.finish(name, target.audit(plan, source, growing=growing))
        return copy.tally

    def _clean_up(self) -> None:
        target, state = self._target, self._target.state
        older = set(state.own(snapshots_of(self._source))) - {state.last}
        target.delete_snapshots(self._source, older)
        names = snapshots_of(target.place)
        expired = state.keep.expired(state.own(names))
        target.delete_snapshots(target.place, {CANDIDATE, *expired}.intersection(names))
        target.records.forget_all_but(state.last)


def _length(file: Place) -> int | None:
    return status.length if (status := status_at(file)) else None
