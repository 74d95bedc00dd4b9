"""The calls of ClientProtocol about erasure coding policies."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import AccessControl, HadoopIllegalArgument, UnsupportedAction
from hdfsd.protocol.wire.messages import client_namenode, erasure_coding, hdfs
from simulator.ports.key_provider import SimKeyProvider
from tests.support.fakes.small_namenode import HandlerRig
from tests.support.fakes.zones import ZoneRig, play

NAME = "XOR-2-1-1024k"
SET_DEFAULT = erasure_coding.SetErasureCodingPolicyRequestProto(src="/")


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
    assert len(active.log.changes()) == 1
    active.replay_into(standby)
    assert listed(standby)[NAME].state == hdfs.ENABLED
    request = erasure_coding.DisableErasureCodingPolicyRequestProto(ecPolicyName=NAME)
    active.ask("disable_erasure_coding_policy", request, call_id=8)
    assert listed(active)[NAME].state == hdfs.DISABLED


@pytest.mark.parametrize("value", [NAME, " xor-2-1-1024K "])
def test_the_default_policy_is_enabled_without_an_edit(value: str) -> None:
    rig = HandlerRig(dfs__namenode__ec__system__default__policy=value)
    assert [name for name, each in listed(rig).items() if each.state == hdfs.ENABLED] == [NAME]
    assert not rig.log.ops()
    rig.ask("set_erasure_coding_policy", SET_DEFAULT)
    request = erasure_coding.GetErasureCodingPolicyRequestProto(src="/")
    assert rig.ask("get_erasure_coding_policy", request).ecPolicy.id == 4


def test_an_unknown_default_policy_fails_only_the_call_that_needs_it() -> None:
    rig = HandlerRig(dfs__namenode__ec__system__default__policy="RS-6-3-64k")
    with pytest.raises(HadoopIllegalArgument, match="Policy 'RS-6-3-64k' does not match any"):
        rig.ask("set_erasure_coding_policy", SET_DEFAULT)


def test_a_file_in_a_zone_has_its_key_and_its_policy_also_after_a_failover() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await rig.zone("/z")
        await rig.does("set_erasure_coding_policy", SET_DEFAULT)
        status = await rig.create("/z/f", call_id=1)
        assert (status.ecPolicy.id, status.fileEncryptionInfo.keyName) == (1, "k")
        other = ZoneRig(kms, active=False)
        rig.replay_into(other)
        other.activate()
        try:
            assert await other.create("/z/f", call_id=1) == status
        finally:
            await other.step_down()

    play(story)


def test_satisfy_storage_policy_is_refused_by_default() -> None:
    rig = HandlerRig()
    with pytest.raises(UnsupportedAction, match="has been disabled by admin"):
        rig.ask("satisfy_storage_policy", client_namenode.SatisfyStoragePolicyRequestProto(src="/"))
