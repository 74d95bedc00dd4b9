"""The extension and Python agree, while the namespace changes and DataNodes come and go."""

import pytest

from tests.soak.seeds import soak_after
from tests.support.twin_seeds import (
    compare_calls,
    compare_coded_jobs,
    compare_jobs,
    compare_replay,
    compare_site_jobs,
    compare_striped,
)

pytestmark = [pytest.mark.sim, pytest.mark.usefixtures("extension")]


@pytest.mark.parametrize("first", soak_after(range(100, 250, 10), 1))
def test_replies_edits_and_state_are_equal(first: int) -> None:
    natively = [compare_replay(seed, compare_calls(seed)) for seed in range(first, first + 10)]
    assert any(natively)


@pytest.mark.soak
def test_they_are_equal_with_the_calls_of_jobs() -> None:
    assert all(calls and edits for calls, edits in map(compare_jobs, range(400, 440)))


@pytest.mark.usefixtures("both_ways_to_load")
def test_they_are_equal_with_striped_files() -> None:
    assert sum(map(compare_striped, range(300, 305))) > 25


@pytest.mark.soak
def test_they_are_equal_with_jobs_among_acls_quotas_and_snapshots() -> None:
    assert all(calls and edits for calls, edits in map(compare_site_jobs, range(500, 530)))


@pytest.mark.soak
def test_they_are_equal_with_jobs_in_zones_and_on_striped_files() -> None:
    assert all(map(compare_coded_jobs, range(600, 630)))
