from __future__ import annotations

from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.storage_policies import POLICY_BY_NAME
from simulator.blocks.hardware import DATANODES, draw_hardware
from simulator.ports.randomness import SimDice


def test_every_cluster_has_several_racks_and_can_satisfy_its_policy() -> None:
    for seed in range(50):
        hardware = draw_hardware(SimDice(str(seed)))
        assert len(hardware.racks) == DATANODES
        assert len(set(hardware.racks.values())) > 1
        present = {hdfs.DISK, hdfs.StorageTypeProto.Value(hardware.second_type)}
        assert set(POLICY_BY_NAME[hardware.policy].wanted_types(3)) <= present
