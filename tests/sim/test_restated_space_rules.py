"""A new rule for counting or freeing one inode can't be missed by its twins (base.twins)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from unittest.mock import patch

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.query.status import content_summary
from hdfsd.namenode.namespace.state import removal, usage
from hdfsd.namenode.namespace.state.effects import BlocksRemoved
from hdfsd.namenode.namespace.state.tables.inode import ROOT, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state import state
from tests.support.random_features import FeatureWalk
from tests.support.random_snapshots import OWNER
from tests.support.restated_rules import unreached
from tests.support.steps import finished
from tests.support.usage_from_scratch import check_usage
from tests.support.usage_images import Planted, check_totals, image_of, usage_of
from tests.support.varied_files import VariedWalk

pytestmark = pytest.mark.sim

SEEDS_MAX = 24
CHECK_EVERY = 60
SINGLY = replace(ORDINARY.without_batches(), unused_directories_step=1)
IN_BATCHES = replace(
    SINGLY, columns_from=1, wide_level_from=1, freeing_batch_from=1, counting_batch_from=1
)

ONE_SIDED = {
    # Only a damaged namespace takes the other way.
    "if len(finished) < len(directories):",
    "if last_open and lengths:",
    "assert before is not None",
    # The other way needs a tree that changes while it is counted. No twin sees such a change.
    "if copy == row and ns.is_deleted(row):  # The version has passed to an older snapshot.",
    "if ns.detached or not ns.snapshots.is_clean:",
    "while ns.snapshots.exists(newest_id) and (part := next(parts, None)):",
    "places = [] if row == NO_ROW else ns.snapshots.earlier_rows(row)",
    "if older_id != NO_SNAPSHOT:",
    "(single if is_renamed or ns.ids[row] in self._changing else batch).append(row)",
    "is_valid = ns.ids[row] == inode_id and row in snapshots.renamed_to",
    "if found != NO_ROW and inode_id not in self._known:",
}
"""The conditions that the comparisons can't take both ways. A changed line is no longer listed."""


class WalkWithLinks(VariedWalk):
    def step_link(self) -> None:
        if (directory := self.draw(files=False, directories=True)) is not None:
            self.ids += 1
            self.apply(ops.SymlinkOp(self.ids, f"{directory}/link{self.ids}", "/", 0, 0, OWNER))


def edits_with_renames(seed: int) -> list[ops.EditOp]:
    walk = WalkWithLinks(seed)
    for number in range(100):
        walk.step()
        if number % 10 == 0:
            walk.step_link()
    return walk.ops


def edits_with_open_files(seed: int) -> list[ops.EditOp]:
    with patch.object(state, "apply", wraps=apply) as applied:
        walk = FeatureWalk(seed)
        for _ in range(250):
            walk.step()
    return [call.args[1] for call in applied.call_args_list]


def rare_edits() -> list[ops.EditOp]:
    """Returns a history that few seeds have: snapshots show a tree at four places."""
    planted = Planted()
    with patch.object(planted, "apply", wraps=planted.apply) as applied:
        planted.write("/a/0/d/closed", 1, 2)
        planted.write("/a/0/d/open", 1, is_open=True)
        planted.write("/a/0/d/longer", 1, 2, is_open=True)
        for number in range(4):
            planted.snapshot("/a", f"s{number}")
            planted.rename(f"/a/{number}", f"/a/{number + 1}")
    return [op for call in applied.call_args_list for op in call.args]


def edits_of(seed: int) -> list[ops.EditOp]:
    if not seed:
        return rare_edits()
    return (edits_with_renames, edits_with_open_files)[seed % 2](seed // 2)


def snapshots_of(ns: Namespace) -> list[tuple[str, str]]:
    return [
        (ns.path_of_row(row), one.name)
        for row, directory in ns.snapshots.directories.items()
        for one in directory.snapshots
    ]


def phases(ns: Namespace, edits: list[ops.EditOp]) -> Iterator[list[ops.EditOp]]:
    """Yields the edits in parts, and then edits that delete the trees and their snapshots."""
    for start in range(0, len(edits), CHECK_EVERY):
        yield edits[start : start + CHECK_EVERY]
    children = ns.children.rows
    rows = [row for top in children.get(ROOT, ()) for row in children.get(top, ())]
    yield [ops.DeleteOp(ns.path_of_row(row), 0) for row in rows]
    deletions: list[ops.EditOp] = [ops.DeleteSnapshotOp(*one, 0) for one in snapshots_of(ns)]
    yield deletions[1::2]
    yield deletions[::2]


def replay(edits: list[ops.EditOp], sizes: Sizes) -> Iterator[tuple[Namespace, list[int]]]:
    """Yields the namespace after each phase, with the ids of the blocks that it has freed."""
    ns = Namespace(Limits(sizes=sizes), Permission("alice", "staff", 0o755), 0)
    for phase in phases(ns, edits):
        effects = [effect for op in phase for effect in apply(ns, op)]
        while removal.is_waiting(ns):
            effects += free_next(ns)
        removed = [one for one in effects if isinstance(one, BlocksRemoved)]
        yield ns, sorted(block_id for one in removed for block_id in one.blocks)


def observations(edits: list[ops.EditOp], sizes: Sizes) -> Iterator[object]:
    for ns, freed in replay(edits, sizes):
        check_usage(ns)
        yield freed, usage.below(ns, ROOT), ns.inode_count, ns.extra_rows, ns.blocks.total
        yield image_of(ns)
        tops = map(ns.path_of_row, ns.children.rows.get(ROOT, ()))
        newest = [f"{root}/.snapshot/{name}" for root, name in snapshots_of(ns)[-2:]]
        for path in ("/", *tops, *newest):
            yield path, finished(content_summary(ns, None, path))


def compare_batches(seed: int) -> None:
    edits = edits_of(seed)
    assert [*observations(edits, IN_BATCHES)] == [*observations(edits, SINGLY)], f"seed {seed}"


def compare_images(seed: int) -> None:
    sizes = SINGLY if seed % 3 else replace(SINGLY, counting_batch=1)
    for ns, _ in replay(edits_of(seed), sizes):
        check_totals(usage_of(image_of(ns)), ns)


def test_batches_are_compared_on_every_branch_of_the_rules_for_one_inode() -> None:
    findings = unreached("namespace", compare_batches, SEEDS_MAX, ONE_SIDED)
    assert not findings, "\n".join(findings)


def test_the_usage_of_images_is_compared_on_every_branch_of_a_content_summary() -> None:
    findings = unreached("image.usage", compare_images, SEEDS_MAX, ONE_SIDED)
    assert not findings, "\n".join(findings)
