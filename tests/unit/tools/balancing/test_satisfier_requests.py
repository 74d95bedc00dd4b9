"""When the satisfier looks at a request again, and when it ends one."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.balancing.satisfier_requests import Requests, SatisfierSettings

SETTINGS = SatisfierSettings(requests_max=2, retries_max=2, retry_ms=100)


def with_requests(*inode_ids: int) -> Requests:
    requests = Requests(SETTINGS, report_delay_ms=10)
    for inode_id in inode_ids:
        requests.add(inode_id)
    return requests


def test_defaults_are_hadoops() -> None:
    read = SatisfierSettings.from_configuration(Configuration.parse([], {}))
    assert read == SatisfierSettings(requests_max=1000, retries_max=3, retry_ms=60_000)


def test_a_request_without_work_ends_at_once_and_makes_room() -> None:
    requests = with_requests(1, 2)
    assert requests.after_pass([1], (), False, 0) == [1]
    assert (requests.due(0), requests.has_room) == ([1, 2], False)
    requests.remove(1)
    assert (requests.due(0), requests.has_room) == ([2], True)


def test_moves_are_confirmed_by_exactly_one_more_pass() -> None:
    requests = with_requests(1)
    assert requests.after_pass([1], (), True, 0) == []
    assert (requests.due(9), requests.due(10)) == ([], [1])
    assert requests.after_pass([1], (), True, 10) == [1]


def test_a_failing_request_ends_after_its_retries() -> None:
    requests = with_requests(1)
    for now_ms in (0, 100):
        assert requests.after_pass([1], {1}, True, now_ms) == []
        assert (requests.due(now_ms + 99), requests.due(now_ms + 100)) == ([], [1])
    assert requests.after_pass([1], {1}, True, 200) == [1]
