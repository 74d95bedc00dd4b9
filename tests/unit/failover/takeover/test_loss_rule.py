from __future__ import annotations

from itertools import product
from math import comb

import pytest

from hdfsd.failover.takeover import loss_rule
from hdfsd.failover.takeover.loss_rule import SURVEY_ATTEMPTS, PathSurvey

CLEAN = PathSurvey("clean", [False] + [True] * 39)
LOSSY = PathSurvey("lossy", [False, True] * 20)
MEDIOCRE = PathSurvey("mediocre", ([False] + [True] * 7) * 5)
FLAPPING = PathSurvey("flapping", ([False] * 10 + [True] * 10) * 2)
DEAD = PathSurvey("dead", [False] * 40)


@pytest.mark.parametrize(
    ("holder", "journals", "asks"),
    [
        (LOSSY, (LOSSY, CLEAN, CLEAN), True),
        (LOSSY, (LOSSY, CLEAN, MEDIOCRE), False),
        (LOSSY, (LOSSY, CLEAN, DEAD), False),
        *((other, (CLEAN,) * 3, False) for other in (CLEAN, MEDIOCRE, FLAPPING, DEAD)),
    ],
)
def test_a_standby_asks_only_if_its_own_link_is_clean(
    holder: PathSurvey, journals: tuple[PathSurvey, ...], asks: bool
) -> None:
    assert loss_rule.standby_is_better(holder, journals) == asks


@pytest.mark.parametrize("third", [CLEAN, LOSSY, MEDIOCRE, FLAPPING, DEAD])
def test_the_holder_agrees_only_if_most_of_its_paths_are_lossy(third: PathSurvey) -> None:
    assert loss_rule.holder_is_lossy((CLEAN, LOSSY, third)) == (third is LOSSY)


def test_an_equal_loss_on_all_paths_rarely_passes_for_the_fault_of_one_machine() -> None:
    """A handover among three machines needs one path that seems clean and three that seem lossy."""
    count = SURVEY_ATTEMPTS
    for share in (percent / 100 for percent in range(1, 100)):
        odds = [comb(count, n) * share**n * (1 - share) ** (count - n) for n in range(count + 1)]
        clean, lossy = sum(odds[: loss_rule.CLEAN_MAX + 1]), sum(odds[loss_rule.LOSSY_MIN :])
        assert 2 * clean * lossy**3 < 1e-5


def test_a_lossy_path_needs_enough_losses_in_enough_gaps() -> None:
    for more_losses, more_gaps in product((-1, 0, 1), repeat=2):
        losses, gaps = loss_rule.LOSSY_MIN + more_losses, loss_rule.GAPS_MIN + more_gaps
        path = PathSurvey("jn", [False, True] * gaps + [False] * (losses - gaps))
        assert path.is_lossy == (more_losses >= 0 and more_gaps >= 0)
        assert loss_rule.describe([path]).endswith(f"it lost {losses} to jn")


def test_more_evidence_than_needed_counts_too() -> None:
    assert loss_rule.standby_is_better(LOSSY, [PathSurvey("perfect", [True] * 40)] * 3)
    assert loss_rule.holder_is_lossy([LOSSY] * 3)


def test_a_controller_rests_after_a_handover() -> None:
    last, now_ms = loss_rule.LastHandover(), 65_535
    assert last.allows_another(0)
    last.record(now_ms)
    assert last.out_until_ms - now_ms == loss_rule.HANDOVER_MS
    allowed = [last.allows_another(now_ms + loss_rule.REST_MS + ms) for ms in (-1, 0, 1)]
    assert allowed == [False, True, True]
