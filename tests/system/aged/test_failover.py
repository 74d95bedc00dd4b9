"""A cluster of ten years passes the limits of its counters, and then survives a failover."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import RemoteFault
from hdfsd.protocol.wire.messages import client_namenode, security
from tests.support.aged.history import NUMBERS_LEFT
from tests.support.real.mini_cluster import MiniCluster
from tests.system.aged.checks import assert_failover_loses_nothing
from tests.system.witnesses import ask_active

pytestmark = pytest.mark.system


def take_snapshot(cluster: MiniCluster, name: str) -> None:
    request = client_namenode.CreateSnapshotRequestProto(snapshotRoot="/data/d0", snapshotName=name)
    ask_active(cluster, "createSnapshot", request)


@pytest.mark.soak
def test_a_failover_at_the_limits_of_the_counters(old_cluster: MiniCluster) -> None:
    request = security.GetDelegationTokenRequestProto(renewer="yarn")
    issued = [
        ask_active(old_cluster, "getDelegationToken", request) for _ in range(2 * NUMBERS_LEFT)
    ]
    for number in range(NUMBERS_LEFT):
        take_snapshot(old_cluster, f"last{number}")

    assert_failover_loses_nothing(old_cluster)

    for one in issued:
        cancel = security.CancelDelegationTokenRequestProto(token=one.token)
        ask_active(old_cluster, "cancelDelegationToken", cancel)  # An unknown token is refused.
    with pytest.raises(RemoteFault, match="snapshot IDs"):
        take_snapshot(old_cluster, "one-too-many")
    current = client_namenode.GetCurrentEditLogTxidRequestProto()
    assert ask_active(old_cluster, "getCurrentEditLogTxid", current).txid > 2**32
