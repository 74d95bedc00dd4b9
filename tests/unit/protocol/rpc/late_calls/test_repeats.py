"""A call that arrives after its own retry is recognised; other calls are not mistaken for one."""

import pytest

from hdfsd.protocol.rpc.connection import Request
from hdfsd.protocol.rpc.late_calls import repeats
from hdfsd.protocol.rpc.late_calls.repeats import Repeats

ALICE, BOB = b"alice".ljust(16), b"bob".ljust(16)


def call(call_id: int, retry_count: int, client_id: bytes = ALICE) -> Request:
    return Request(call_id, client_id, retry_count, None, b"", b"")


def test_a_call_that_was_retried_is_late() -> None:
    asked = Repeats()
    assert not asked.is_late(call(1, 0))
    assert not asked, "first tries are not kept"
    assert not asked.is_late(call(2, 1))
    assert asked.is_late(call(2, 0))
    assert not asked.is_late(call(2, 1)), "a server may hear of one try twice"
    assert not asked.is_late(call(2, 3))
    assert asked.is_late(call(2, 1))
    assert not asked.is_late(call(1, 0))
    assert not asked.is_late(call(2, 0, BOB))


def test_clients_that_do_not_count_retries_are_never_late() -> None:
    asked = Repeats()
    asked.is_late(call(2, 1))
    assert not asked.is_late(call(2, -1))
    assert not asked.is_late(call(7, -1)), "another client's call"
    assert not asked.is_late(call(7, -1, BOB))


def test_an_id_that_many_clients_share_identifies_none() -> None:
    asked = Repeats()
    for shared in (b"", b"client"):
        asked.is_late(call(2, 1, shared))
        assert not asked.is_late(call(2, 0, shared))


def test_only_so_many_are_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(repeats, "REPEATED_MAX", 2)
    asked = Repeats()
    for call_id in (1, 2, 3):
        asked.is_late(call(call_id, 1))
    assert [asked.is_late(call(call_id, 0)) for call_id in (1, 2, 3)] == [False, True, True]
