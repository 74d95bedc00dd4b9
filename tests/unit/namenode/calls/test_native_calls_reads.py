from collections import Counter

import pytest

from tests.support.random_calls import READING
from tests.support.twin_reads import MARKS, compare_histories, compare_reads

pytestmark = pytest.mark.usefixtures("extension")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seeds", "answers_min"),
    [(range(6), 50), pytest.param(range(6, 80), 40, marks=pytest.mark.soak)],
)
def test_reads_with_all_features_are_those_of_python(seeds: range, answers_min: int) -> None:
    seen = sum(map(compare_reads, seeds), Counter())
    in_snapshots = [f"{method} in a snapshot" for method in READING]
    assert set(seen) == {*READING, *in_snapshots, *MARKS, "deleted", "refusal"}
    # A seed that draws tiny steps leaves nearly all summaries to Python.
    assert min(seen[method] for method in READING) > answers_min * len(seeds)


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(8), pytest.param(range(8, 150), marks=pytest.mark.soak)])
def test_reads_after_renames_and_deletions_are_those_of_python(seeds: range) -> None:
    seen = sum(map(compare_histories, seeds), Counter())
    assert min(seen["deleted"], seen["getContentSummary in a snapshot"]) > len(seeds)
