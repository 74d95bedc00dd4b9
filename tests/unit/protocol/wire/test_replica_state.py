from __future__ import annotations

from hdfsd.protocol.wire.messages import hdfs_server
from hdfsd.protocol.wire.replica_state import ReplicaState


def test_states_have_the_numbers_of_the_protocol() -> None:
    assert {state.name: state.value for state in ReplicaState} == dict(
        hdfs_server.ReplicaStateProto.items()
    )
