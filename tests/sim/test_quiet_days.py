"""A short variant of the quiet month, and planted bugs that it must find."""

from __future__ import annotations

from unittest.mock import AsyncMock

import pytest

from hdfsd.base.config.sizes import Sizes
from hdfsd.journal.node.syncer import JournalSyncer
from hdfsd.namenode.edits.committer import Committer
from tests.sim.planted import Plant
from tests.sim.quiet_days import QuietCluster

pytestmark = pytest.mark.sim


def pass_short_days(patch: pytest.MonkeyPatch) -> None:
    QuietCluster(patch, "quiet", retained=100, day_hours=8, sizes=Sizes(listed_names_step=50)).run(
        2
    )


def never_purge_the_journals(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Committer, "purge", AsyncMock())


def compare_all_segments_in_each_sync(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(JournalSyncer, "_first_to_compare", lambda *_: 0)


def test_a_quiet_cluster_stays_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    pass_short_days(monkeypatch)


@pytest.mark.parametrize(
    ("plant", "failure"),
    [
        (never_purge_the_journals, "segments:"),
        pytest.param(compare_all_segments_in_each_sync, "manifests:", marks=pytest.mark.soak),
    ],
)
@pytest.mark.planted
def test_a_planted_bug_is_found(
    monkeypatch: pytest.MonkeyPatch, plant: Plant, failure: str
) -> None:
    plant(monkeypatch)
    with pytest.raises(AssertionError, match=failure):
        pass_short_days(monkeypatch)
