"""`hdfsd await-mounts` finds the directories of each daemon."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.tools.deploy.commands import await_mounts, init


@pytest.mark.parametrize(
    ("daemon", "settings"),
    [
        ("datanode", "dfs.datanode.data.dir=/other,[SSD]file:///disk/x"),
        ("journalnode", "dfs.journalnode.edits.dir.cluster1=/disk/x"),
        ("namenode", "dfs.namenode.name.dir.cluster1.nn1=/disk/x"),
        ("namenode", "dfs.namenode.edits.dir=/disk/x"),
        ("namenode", "dfs.namenode.shared.edits.dir=file:///disk/x"),
        ("zkfc", "ha.zookeeper.quorum= hdfsd.ha.lock.dir=/disk/x"),
        ("secondarynamenode", "dfs.nameservices= dfs.namenode.checkpoint.dir=/disk/x"),
        ("kms", "hadoop.kms.key.provider.uri=jceks://file@/disk/x/keys"),
    ],
)
def test_the_mount_units_of_a_directory_are_listed(
    tmp_path: Path, daemon: str, settings: str
) -> None:
    assert init.main(["a,b,c", "--out", str(tmp_path), "-D", "dfs.ha.namenode.id=nn1"]) == 0
    units = tmp_path / "units"
    words = ["--config", str(tmp_path), *(f"-D{pair}" for pair in settings.split())]
    assert await_mounts.main([*words, daemon, "--units", str(units)]) == 0
    assert {"disk.mount", "disk-x.mount"} <= set(units.read_text().split())
