"""Flags for new files."""

from __future__ import annotations

from hdfsd.client.new_file import FLAGS, RPC_FLAGS, NewFile
from hdfsd.protocol.wire.messages import client_namenode


def test_flags_are_those_of_the_protocol() -> None:
    names = [value.name for value in client_namenode.CreateFlagProto.DESCRIPTOR.values]
    assert sum(FLAGS[name] for name in names) == RPC_FLAGS
    for name in names:
        assert FLAGS[name] == client_namenode.CreateFlagProto.Value(name)


def test_wishes_for_the_places_of_blocks() -> None:
    new = NewFile(FLAGS["CREATE"] | FLAGS["NO_LOCAL_WRITE"], 0o644, 0o644)
    assert new.placement == (client_namenode.NO_LOCAL_WRITE,)
    assert NewFile(FLAGS["CREATE"], 0o644, 0o644).placement == ()
