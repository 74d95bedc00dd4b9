"""The storage policies of earlier releases."""

from __future__ import annotations

import pytest

from hdfsd.compat.storage_policy import policy_by_name
from hdfsd.namespace.state.storage_policy import ARCHIVE, DISK, SSD


@pytest.mark.parametrize(
    ("name", "replication", "types"),
    [
        ("HOT", 3, (DISK, DISK, DISK)),
        ("cold", 2, (ARCHIVE, ARCHIVE)),
        ("WARM", 3, (DISK, ARCHIVE, ARCHIVE)),
        ("One_SSD", 3, (SSD, DISK, DISK)),
        ("ONE_SSD", 1, (SSD,)),
        ("LAZY_PERSIST", 2, (DISK, DISK)),
        ("HOT", 0, ()),
    ],
)
def test_types_of_replicas(name: str, replication: int, types: tuple[int, ...]) -> None:
    policy = policy_by_name(name)
    assert policy is not None
    assert policy.choose_storage_types(replication) == types


def test_unknown_name() -> None:
    assert policy_by_name("LUKEWARM") is None


def test_text_is_that_of_hadoop() -> None:
    assert str(policy_by_name("HOT")) == (
        "BlockStoragePolicy{HOT:7, storageTypes=[DISK], creationFallbacks=[],"
        " replicationFallbacks=[ARCHIVE]}"
    )
