"""Which attempts of a call share their work, and for how long an outcome is kept."""

from __future__ import annotations

from typing import Any, cast

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.rpc.connection import Caller, Request
from hdfsd.protocol.rpc.long_calls.joins import KEPT_MS, Joins
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS

OUTCOME = IOFault("the outcome")


def attempt(
    user: str = "alice", name: str = "delete", path: bytes = b"/", client: bytes = bytes(16)
) -> Call:
    method, request = PROTOCOLS[CLIENT_PROTOCOL].methods[name], Request(7, client, 0, 0, b"", path)
    return Call(cast(Any, None), Caller(user, None, "", 0), method, request)


def test_the_outcome_goes_to_the_waiting_retry_and_is_then_forgotten() -> None:
    joins, first, retry = Joins(), attempt(), attempt()
    joins.begin(first)
    job = joins.join(retry)
    assert job is not None
    job.retry = retry
    assert joins.end(first, OUTCOME, 0, is_delivered=False) is retry
    assert joins.end(retry, OUTCOME, 0, is_delivered=True) is None
    assert not joins.jobs


@pytest.mark.parametrize("is_late", [False, True])
def test_an_outcome_that_reached_nobody_is_kept_for_one_retry(is_late: bool) -> None:
    joins, first = Joins(), attempt()
    joins.begin(first)
    joins.expire(10 * KEPT_MS)
    joins.end(first, OUTCOME, 10 * KEPT_MS, is_delivered=False)
    joins.expire(11 * KEPT_MS + is_late)
    job = joins.join(attempt())
    assert (job and job.outcome) is (None if is_late else OUTCOME)
    assert not joins.jobs


@pytest.mark.parametrize(
    "other", [attempt(user="bob"), attempt(name="mkdirs"), attempt(path=b"/other")]
)
def test_another_call_with_the_same_ids_neither_joins_nor_ends_the_job(other: Call) -> None:
    joins = Joins()
    joins.begin(attempt())
    assert joins.join(other) is None
    joins.begin(other)
    joins.end(other, OUTCOME, 0, is_delivered=False)
    assert [job.outcome for job in joins.jobs.values()] == [None]


def test_a_client_without_an_id_has_no_jobs() -> None:
    joins = Joins()
    joins.begin(attempt(client=b""))
    assert not joins.jobs
