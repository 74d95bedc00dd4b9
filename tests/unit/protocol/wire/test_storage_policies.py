"""storage_policies: the types that each policy wants, its fallbacks and its surplus."""

from __future__ import annotations

import pytest

from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.storage_policies import (
    ARCHIVE,
    DISK,
    NVDIMM,
    ONE_SSD,
    POLICY_BY_NAME,
    SSD,
    TYPE_NAMES,
    WARM,
    type_difference,
)


def test_types_have_the_numbers_of_the_protocol() -> None:
    assert {name: number for number, name in TYPE_NAMES.items()} == dict(
        hdfs.StorageTypeProto.items()
    )


@pytest.mark.parametrize(
    ("name", "replication", "types"),
    [
        ("HOT", 0, ()),
        ("COLD", 2, (ARCHIVE, ARCHIVE)),
        ("WARM", 3, (DISK, ARCHIVE, ARCHIVE)),
        ("ONE_SSD", 1, (SSD,)),
        ("ONE_SSD", 3, (SSD, DISK, DISK)),
        ("ALL_NVDIMM", 2, (NVDIMM, NVDIMM)),
        ("LAZY_PERSIST", 2, (DISK, DISK)),
    ],
)
def test_wanted_types(name: str, replication: int, types: tuple[int, ...]) -> None:
    assert POLICY_BY_NAME[name].wanted_types(replication) == types


@pytest.mark.parametrize(
    ("name", "existing", "unavailable", "new_block", "missing"),
    [
        ("HOT", [], {DISK}, True, []),
        ("HOT", [DISK], {DISK}, False, [ARCHIVE, ARCHIVE]),
        ("HOT", [DISK, ARCHIVE], {DISK}, False, [ARCHIVE]),
        ("HOT", [DISK, SSD], set(), False, [DISK, DISK]),
        ("COLD", [ARCHIVE], {ARCHIVE}, False, []),
        ("WARM", [ARCHIVE], set(), False, [DISK, ARCHIVE]),
        ("WARM", [], {ARCHIVE}, True, [DISK, DISK, DISK]),
        ("ONE_SSD", [], {DISK}, True, [SSD, SSD, SSD]),
        ("ALL_SSD", [SSD], {SSD}, True, [DISK, DISK]),
        ("ALL_SSD", [], {SSD, DISK}, True, []),
    ],
)
def test_missing_types_of_three_replicas(
    name: str, existing: list[int], unavailable: set[int], new_block: bool, missing: list[int]
) -> None:
    policy = POLICY_BY_NAME[name]
    assert policy.missing_types(3, existing, unavailable, new_block=new_block) == missing


def test_surplus_types() -> None:
    assert WARM.surplus_types(3, [DISK, ARCHIVE, DISK, ARCHIVE]) == [DISK]
    assert ONE_SSD.surplus_types(2, [DISK, DISK, DISK]) == [DISK, DISK]
    assert ONE_SSD.surplus_types(3, [DISK]) == []


def test_difference_counts_replicas() -> None:
    assert type_difference((SSD, DISK, DISK), (ARCHIVE, DISK, ARCHIVE)) == (
        [SSD, DISK],
        [ARCHIVE, ARCHIVE],
    )
