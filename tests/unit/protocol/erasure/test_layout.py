import pytest

from hdfsd.base.errors import IllegalArgument
from hdfsd.protocol.erasure.layout import Layout, group_id, layout_of, unit_index
from hdfsd.protocol.wire.messages import hdfs

SMALL = Layout("rs", 3, 2, 4096)


@pytest.mark.parametrize(
    ("group_bytes", "lengths"),
    [
        (100, [100, 0, 0, 100, 100]),
        (4097, [4096, 1, 0, 4096, 4096]),
        (30_000, [12_288, 9520, 8192, 12_288, 12_288]),
    ],
)
def test_the_units_have_the_lengths_that_hadoop_stores(group_bytes, lengths):
    assert [SMALL.unit_bytes(group_bytes, index) for index in range(5)] == lengths
    assert SMALL.stored_indices(group_bytes) == [i for i, length in enumerate(lengths) if length]
    assert SMALL.stored_bytes(group_bytes) == sum(lengths)


def test_the_id_of_a_unit_names_its_group_and_its_index():
    first = -(1 << 63) + 16
    assert (group_id(first + 13), unit_index(first + 13)) == (first, 13)


def test_only_a_built_in_policy_may_come_without_its_schema():
    assert layout_of(hdfs.ErasureCodingPolicyProto(id=3)).name == "RS-LEGACY-6-3-1024k"
    with pytest.raises(IllegalArgument, match="id 64"):
        layout_of(hdfs.ErasureCodingPolicyProto(id=64))
