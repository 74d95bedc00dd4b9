"""The names of a DataNode's administrative states."""

from __future__ import annotations

from hdfsd.protocol.wire.admin_states import ADMIN_STATES
from hdfsd.protocol.wire.messages import hdfs


def test_every_state_has_a_name() -> None:
    assert set(ADMIN_STATES) == set(hdfs.DatanodeInfoProto.AdminState.values())
