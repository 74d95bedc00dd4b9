"""Numbers in fields that Hadoop does not have."""

from __future__ import annotations

from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.own_fields import add_numbers, numbers_of


def test_numbers_survive_the_wire_beside_the_known_fields() -> None:
    sent = hdfs.DatanodeStorageProto(storageUuid="s")
    add_numbers(sent, (10_001, 10_002), (0, 1 << 40))
    received = hdfs.DatanodeStorageProto.FromString(sent.SerializeToString())
    assert received.storageUuid == "s"
    assert numbers_of(received, (10_002, 10_001)) == [1 << 40, 0]
    assert numbers_of(received, (10_001, 10_003)) is None


def test_a_field_of_another_type_is_no_number() -> None:
    assert numbers_of(hdfs.DatanodeStorageProto.FromString(b"\x0a\x01s\x7a\x01x"), (15,)) is None
