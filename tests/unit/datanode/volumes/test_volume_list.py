"""The list of a DataNode's volumes."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.space import PlacementSettings, Reserve
from hdfsd.base.errors import ConfigError
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.space import Reservation
from hdfsd.datanode.volumes.volume_list import VolumeList
from hdfsd.io.files.disk import RealDisk


def test_a_volume_that_is_not_formatted_yet_is_left_out_of_the_usage(tmp_path: Path) -> None:
    with closing(Volume.open(str(tmp_path), "DISK", mode=0o700, lock=RealDisk().lock)) as volume:
        placement = PlacementSettings(spare_bytes=0, block_bytes=1)
        assert VolumeList([volume], [], placement).usage() == []


POLICY = "dfs.datanode.fsdataset.volume.choosing.policy"
BY_SPACE = "org.apache.hadoop.hdfs.server.datanode.fsdataset.AvailableSpaceVolumeChoosingPolicy"
PREFIX = "dfs.datanode.available-space-volume-choosing-policy.balanced-space-"


def placement_of(values: dict[str, str]) -> PlacementSettings:
    return PlacementSettings.from_configuration(Configuration.defaults().with_overrides(values))


def test_the_available_space_policy_fills_the_emptier_volumes_in_turn(lab: Any) -> None:
    volumes = lab.start("DISK", "DISK", "DISK").volumes
    volumes[0].reserve = Reserve(volumes[0].usage().capacity - (1 << 20))
    values = {POLICY: BY_SPACE, f"{PREFIX}threshold": "100m", f"{PREFIX}preference-fraction": "1f"}
    choices = VolumeList(volumes, [], placement_of(values))
    chosen = [volumes.index(choices.choose("DISK", Reservation(1))) for _ in range(4)]
    assert chosen == [1, 2, 1, 2]


@pytest.mark.parametrize(
    "values",
    [{POLICY: "com.example.Mine"}, {POLICY: BY_SPACE, f"{PREFIX}preference-fraction": "2"}],
)
def test_other_policies_and_fractions_are_refused(values: dict[str, str]) -> None:
    with pytest.raises(ConfigError, match=list(values)[-1]):
        placement_of(values)
