"""Connections that have not authenticated take nothing from those that have."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.datanode.data_port.admission import UNPROVEN_MIN, Admission


def test_the_oldest_unproven_connection_gives_way() -> None:
    admission: Admission[int] = Admission(2)
    assert [admission.arrive(n) for n in range(UNPROVEN_MIN)] == [None] * UNPROVEN_MIN
    admission.admit(0)
    assert [admission.arrive(n) for n in (100, 101, 102)] == [None, 1, 2]
    assert list(admission.admitted) == [0]


def test_only_admitted_connections_count_as_transfers() -> None:
    admission: Admission[int] = Admission(1)
    for number in range(3):
        admission.arrive(number)
    admission.admit(2)
    with pytest.raises(IOFault, match="Xceiver count 1 exceeds the limit"):
        admission.admit(1)
    admission.leave(2)
    admission.leave(0)
    admission.admit(1)
    assert not admission.unproven
