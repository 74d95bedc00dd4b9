"""The calls of ClientProtocol about erasure coding policies."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import AccessControl, UnsupportedAction
from hdfsd.wire.messages import client_namenode, erasure_coding, hdfs
from tests.support.fakes.small_namenode import HandlerRig

NAME = "XOR-2-1-1024k"


def listed(rig: HandlerRig) -> dict[str, hdfs.ErasureCodingPolicyProto]:
    request = erasure_coding.GetErasureCodingPoliciesRequestProto()
    found = rig.ask("get_erasure_coding_policies", request, "alice").ecPolicies
    return {policy.name: policy for policy in found}


def test_a_policy_is_enabled_on_every_namenode() -> None:
    active, standby = HandlerRig(), HandlerRig(active=False)
    policy = listed(active)[NAME]
    assert (policy.state, policy.id, policy.cellSize) == (hdfs.DISABLED, 4, 1 << 20)
    schema = policy.schema
    assert (schema.codecName, schema.dataUnits, schema.parityUnits) == ("xor", 2, 1)
    request = erasure_coding.EnableErasureCodingPolicyRequestProto(ecPolicyName=NAME)
    with pytest.raises(AccessControl):
        active.ask("enable_erasure_coding_policy", request, "alice")
    active.ask("enable_erasure_coding_policy", request)
    active.ask("enable_erasure_coding_policy", request)
    assert len(active.log.ops()) == 1
    active.replay_into(standby)
    assert listed(standby)[NAME].state == hdfs.ENABLED
    request = erasure_coding.DisableErasureCodingPolicyRequestProto(ecPolicyName=NAME)
    active.ask("disable_erasure_coding_policy", request, call_id=8)
    assert listed(active)[NAME].state == hdfs.DISABLED


def test_there_is_no_satisfier() -> None:
    rig = HandlerRig()
    with pytest.raises(UnsupportedAction, match="has been disabled by admin"):
        rig.ask("satisfy_storage_policy", client_namenode.SatisfyStoragePolicyRequestProto(src="/"))
