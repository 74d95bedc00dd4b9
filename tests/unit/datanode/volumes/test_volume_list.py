"""The list of a DataNode's volumes."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

from hdfsd.config.settings.space import PlacementSettings
from hdfsd.datanode.volumes.volume import Volume
from hdfsd.datanode.volumes.volume_list import VolumeList
from hdfsd.io.files.disk import RealDisk


def test_a_volume_that_is_not_formatted_yet_is_left_out_of_the_usage(tmp_path: Path) -> None:
    with closing(Volume.open(str(tmp_path), "DISK", mode=0o700, lock=RealDisk().lock)) as volume:
        placement = PlacementSettings(spare_bytes=0, block_bytes=1)
        assert VolumeList([volume], [], placement).usage() == []
