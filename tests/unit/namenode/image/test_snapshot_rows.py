"""Random images that lack records of changes load as Hadoop shows them, into a sound namespace."""

from __future__ import annotations

from itertools import combinations
from typing import Any

import pytest

from hdfsd.namenode.namespace.query import snapshot_diff, status
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.soak.seeds import fresh_seeds, soak_after
from tests.support.contradictions import (
    Records,
    View,
    check_goes_on,
    check_usage_report,
    loaded,
    saved,
    view_of,
)
from tests.support.random_snapshots import Walk
from tests.support.sizes import draw_default_sizes
from tests.support.steps import finished


def contradictory(walk: Walk) -> Records:
    for _ in range(8):
        walk.step_mkdir()
    for _ in range(50):
        walk.step()
        walk.dice.choice((*[walk.step_rename] * 5, walk.step_snapshot))()
    image = Records(saved(walk.ns))
    image.forget_changes(walk.dice)
    return image


def check_differences(ns: Namespace, view: View) -> None:
    """Each report of differences leads from the earlier paths to the later ones."""
    for row, record in ns.snapshots.snapshottable():
        finished(status.content_summary(ns, None, ns.path_of_row(row)))
        for old, new in combinations(record.snapshots, 2):
            steps = snapshot_diff.report(ns, None, ns.path_of_row(row), old.name, new.name)
            entries = finished(steps).diffReportEntries
            created, gone = (
                {b"/" + e.fullpath: e for e in entries if e.modificationLabel in labels}
                for labels in ("+", "-R")
            )

            def later(path: bytes, gone: dict[bytes, Any] = gone) -> bytes | None:
                if path in gone:
                    return b"/" + gone[path].targetPath if gone[path].targetPath else None
                parent, _, name = path.rpartition(b"/")
                above = later(parent) if parent else b""
                return None if above is None else above + b"/" + name

            before, after = (
                {path: one[0] for (n, path), one in view.items() if n == s.snapshot_id and path}
                for s in (old, new)
            )
            kept = {later(path): before[path] for path in before if later(path)}
            assert kept.items() <= after.items()
            parts = [path.rpartition(b"/") for path in created]
            tops = tuple((up and later(up)) + b"/" + name + b"/" for up, _, name in parts)
            assert all((path + b"/").startswith(tops) for path in after.keys() - kept.keys())


def check(seed: int) -> None:
    walk = Walk(seed)
    image, repairs = contradictory(walk), []
    ns = loaded(image.encoded(), repairs)
    ours, hadoops = view_of(ns), image.view()
    if any("inside itself" in one for one in repairs):
        assert ours.items() <= hadoops.items()
        assert {(k[0], ours[k]) for k in ours} == {(k[0], hadoops[k]) for k in hadoops}
    else:
        assert ours == hadoops
    check_usage_report(image.encoded(), ours)
    check_differences(ns, ours)
    check_goes_on(ns, walk.dice)


@pytest.mark.parametrize("seed", soak_after([102, 197, *range(15)], 6))
def test_random_contradictions(seed: int) -> None:
    check(seed)


@pytest.mark.soak
def test_many_random_contradictions() -> None:
    for seed in fresh_seeds(150):
        draw_default_sizes(seed)
        check(seed)
