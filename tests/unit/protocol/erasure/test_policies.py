"""Policies in messages, and the cluster that they need."""

from __future__ import annotations

import pytest

from hdfsd.protocol.erasure.layout import BUILT_IN, Layout, layout_of
from hdfsd.protocol.erasure.policies import completed, described, policy_text, verify_topology
from hdfsd.protocol.wire.messages import hdfs


def test_a_built_in_policy_is_completed_from_its_id() -> None:
    policy = completed(hdfs.ErasureCodingPolicyProto(id=3, state=hdfs.DISABLED))
    assert policy.state == hdfs.DISABLED
    assert policy_text(policy) == (
        "ErasureCodingPolicy=[Name=RS-LEGACY-6-3-1024k, Schema=[ECSchema=[Codec=rs-legacy,"
        " numDataUnits=6, numParityUnits=3]], CellSize=1048576, Id=3]"
    )


def test_a_user_defined_policy_has_its_schema() -> None:
    layout = Layout("rs", 3, 2, 4096)
    policy = completed(described(64, layout, [("a", "b")]))
    assert layout_of(policy) == layout
    assert "numParityUnits=2, a=b]], CellSize=4096, Id=64]" in policy_text(policy)


@pytest.mark.parametrize(
    ("ids", "datanodes", "racks", "is_supported", "text"),
    [
        ((), 0, 0, True, "No erasure coding policy is given."),
        ((1, 4), 9, 3, True, "The cluster setup can support EC policies: RS-6-3-1024k, XOR-2-1"),
        ((4, 1), 8, 1, False, "9 DataNodes are required for the erasure coding policies: XOR"),
        ((5,), 14, 3, False, "4 racks are required for the erasure coding policies: RS-10-4"),
    ],
)
def test_the_topology(
    ids: tuple[int, ...], datanodes: int, racks: int, is_supported: bool, text: str
) -> None:
    result = verify_topology(
        {BUILT_IN[each].name: BUILT_IN[each] for each in ids}, datanodes, racks
    )
    assert (result.isSupported, result.resultMessage[: len(text)]) == (is_supported, text)
