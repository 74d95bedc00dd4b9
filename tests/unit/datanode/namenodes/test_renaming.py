"""The nameservices that continue after -refreshNamenodes."""

from __future__ import annotations

from hdfsd.base.ids import Address
from hdfsd.datanode.namenodes.renaming import former_names

A, B, C = (Address(host, 8020) for host in "abc")


def test_a_name_continues_with_other_namenodes() -> None:
    assert former_names({"x": [A], "y": [B]}, {"x": [C], "z": [C]}) == {"x": "x"}


def test_a_renamed_nameservice_continues_once() -> None:
    assert former_names({"": [A]}, {"x": [B], "y": [C, A], "z": [A]}) == {"y": ""}


def test_a_name_that_stays_is_not_taken_by_another() -> None:
    assert former_names({"x": [A]}, {"y": [A], "x": [A]}) == {"x": "x"}
