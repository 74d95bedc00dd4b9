from __future__ import annotations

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
