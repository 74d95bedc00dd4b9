"""The mount point of a missing disk is not formatted, and a new disk in its place is."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.datanode import DataDirectory
from hdfsd.base.errors import StorageError
from hdfsd.base.storage import expected_mounts
from hdfsd.base.storage.mount_points import NO_MOUNT
from hdfsd.datanode.disk.volume_identity import Identity
from hdfsd.datanode.upkeep.volume_changes import VolumeChanges
from hdfsd.datanode.volumes.volume_list import open_volumes
from hdfsd.io.files.disk import RealDisk
from hdfsd.tools.doctor.commands.doctor_machine import this_machine
from tests.unit.datanode.conftest import Node

NOT_MOUNTED = "its disk is not mounted"


class Host:
    """A machine with the directory `first` on its root file system, and `second` on a disk."""

    def __init__(self, root: Path) -> None:
        self.root, self.disk = root, root / "disk"
        self.first, self.second = root / "volume0", self.disk / "data"
        self.change_disk(is_mounted=True)

    def change_disk(self, *, is_mounted: bool) -> None:
        shutil.rmtree(self.disk, ignore_errors=True)
        self.disk.mkdir()
        (self.root / "mounts").write_text("sda / ext4\n" + f"sdb {self.disk} ext4\n" * is_mounted)


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Host:
    for constant, name in (("MOUNTS", "mounts"), ("FSTAB", "fstab"), ("UNITS", "*.mount")):
        monkeypatch.setattr(expected_mounts, constant, str(tmp_path / name))
    return Host(tmp_path)


def directories(*paths: Path) -> list[DataDirectory]:
    return [DataDirectory(str(path), "DISK") for path in paths]


def start(*paths: Path, tolerated: int = 0) -> list[Path]:
    """Formats the volumes that a DataNode would use, and returns them."""
    wanted = directories(*paths)
    volumes, _ = open_volumes(wanted, mode=0o700, failures_max=tolerated, lock=RealDisk().lock)
    for volume in volumes:
        Identity("DS-1", "uuid", "CID-1").write(volume.path)
        volume.close()
    return [Path(volume.path) for volume in volumes]


def missed_by_doctor(*paths: Path) -> list[str]:
    values = {"dfs.datanode.data.dir": ",".join(map(str, paths))}
    machine = this_machine(Configuration.defaults().with_overrides(values), 60)
    return [directory.missing_mount for directory in machine.directories]


def test_another_volume_remembers_the_disk_until_a_new_one_is_mounted(host: Host) -> None:
    both = [host.first, host.second]
    start(*both)
    host.change_disk(is_mounted=False)
    assert start(*both, tolerated=1) == [host.first]
    with pytest.raises(StorageError, match=NOT_MOUNTED):
        start(*both)
    assert not host.second.exists()
    assert missed_by_doctor(*both) == ["", str(host.disk)]
    host.change_disk(is_mounted=True)
    assert missed_by_doctor(*both) == ["", ""]
    assert start(*both) == both


@pytest.mark.parametrize(
    ("file", "text"), [("fstab", "sdb {}/ ext4 nofail 0 2"), ("disk.mount", "[Mount]\nWhere={}")]
)
def test_a_single_disk_is_known_from_the_machine(host: Host, file: str, text: str) -> None:
    (link := host.root / "link").symlink_to(host.disk)
    (host.root / file).write_text(text.format(link))
    assert start(host.second) == [host.second]
    host.change_disk(is_mounted=False)
    for path in (host.second, link / "data", host.disk):
        with pytest.raises(StorageError, match=NOT_MOUNTED):
            start(path)


def test_a_formatted_mount_point_is_used_and_reported(host: Host) -> None:
    host.change_disk(is_mounted=False)
    start(host.second)
    (host.root / "fstab").write_text(f"sdb {host.disk} ext4")
    assert start(host.second) == [host.second]
    assert missed_by_doctor(host.second) == [str(host.disk)]


def test_an_operator_can_give_the_disk_up(host: Host) -> None:
    both = [host.first, host.second]
    start(*both)
    host.change_disk(is_mounted=False)
    host.second.mkdir()
    (host.second / NO_MOUNT).touch()
    assert start(*both) == both
    shutil.rmtree(host.second)
    assert start(*both) == both


def test_a_reconfiguration_waits_for_the_new_disk(
    host: Host, request: pytest.FixtureRequest
) -> None:
    node = Node(host.root)
    request.addfinalizer(node.stop)
    lock, both = RealDisk().lock, directories(host.first, host.second)
    changes = VolumeChanges(node.store, mode=0o700, lock=lock, on_added=node.volumes.append)
    changes.apply(both)
    changes.apply(both[:1])
    host.change_disk(is_mounted=False)
    with pytest.raises(StorageError, match=NOT_MOUNTED):
        changes.apply(both)
    host.change_disk(is_mounted=True)
    changes.apply(both)
    assert len(node.store.volumes) == 2
