"""Which calls an ended term refuses."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import RetriableError
from hdfsd.protocol.rpc.late_calls.terms import Terms
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, HA_SERVICE_PROTOCOL, PROTOCOLS

CLIENT = PROTOCOLS[CLIENT_PROTOCOL].methods


def test_a_connection_belongs_to_the_term_in_which_it_was_opened() -> None:
    terms = Terms()
    first = terms.at(-5)
    assert not first.has_ended
    terms.end(10)
    terms.end(20)
    assert first.has_ended
    assert [terms.at(ns).has_ended for ns in (5, 19, 20, None)] == [True, True, False, False]


@pytest.mark.parametrize("name", ["truncate", "delete", "setSafeMode"])
def test_an_old_change_is_refused_once_the_namenode_is_active_again(name: str) -> None:
    is_active = False
    terms = Terms(lambda: is_active)
    terms.end(10)
    terms.at(5).check(CLIENT[name])
    is_active = True
    terms.current.check(CLIENT[name])
    with pytest.raises(RetriableError, match="new connection"):
        terms.at(5).check(CLIENT[name])


def test_reads_and_calls_of_daemons_are_exempt() -> None:
    terms = Terms()
    terms.end(10)
    health = PROTOCOLS[HA_SERVICE_PROTOCOL].methods["monitorHealth"]
    assert not any(map(terms.at(5).bars, (CLIENT["getFileInfo"], CLIENT["msync"], health)))
