"""Upgrades of name directories that older versions of Hadoop wrote."""

from __future__ import annotations

import asyncio
import shutil
from pathlib import Path

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import HdfsdError
from hdfsd.daemons.namenode import daemon as namenode
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.namenode.image.load import load
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support.archives import unpack
from tests.support.fakes.small_namenode import settings

DATA = Path(__file__).parent / "data"
OLD = {"/", "/gone", "/kept", "/kept/a", "/kept/deep", "/kept/deep/er", "/kept/later", "/kept/snap"}
NEWER = {"/", "/kept", "/kept/deep", "/kept/file", "/kept/later", "/kept/moved", "/kept/snap"}
NEWER |= {"/kept/snap/one"}
WRITTEN = {
    "name": (-63, OLD),
    "3.0.3": (-64, NEWER),
    "3.2.4": (-65, NEWER),
    "3.3.6": (-66, NEWER),
}
"""The layout version of each directory, and the paths in its image and edits."""


def run(directory: Path, *option: str) -> int:
    keys = {"fs.defaultFS": "hdfs://127.0.0.1:0", "dfs.namenode.name.dir": str(directory)}
    words = [word for key, value in keys.items() for word in ("-D", f"{key}={value}")]
    return namenode.main([*words, *option])


def paths(image: Path) -> set[str]:
    namespace = Namespace(Limits(), Permission("nobody", "nogroup", 0), 0)
    header = load(image.read_bytes(), namespace, image.name)
    assert header.layout_version == -67
    rows = filter(namespace.is_current, namespace.rows_by_id())
    return {namespace.path_of_row(row) for row in rows}


def content(directory: Path) -> dict[str, bytes]:
    """Without the open segment, which the upgrade finalizes."""
    closed = (path for path in directory.iterdir() if not path.name.startswith("edits"))
    return {path.name: path.read_bytes() for path in closed}


@pytest.mark.parametrize("name", WRITTEN)
def test_every_layout_is_upgraded(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    layout_version, expected = WRITTEN[name]
    archive = "hadoop-2.10.2" if name == "name" else "hadoop-3"
    unpack(DATA / f"{archive}.tar.xz", tmp_path)
    directory = tmp_path / name
    before = content(directory / "current")
    run(directory, "-metadataVersion")
    assert f"HDFS Image Version: {layout_version}\n" in capsys.readouterr().out
    assert run(directory, "-upgradeOnly") == 0
    (image,) = (path for path in (directory / "current").glob("fsimage_*") if not path.suffix)
    assert paths(image) == expected
    assert content(directory / "previous") == before
    with pytest.raises(HdfsdError, match="Finalize or rollback first"):
        run(directory, "-upgradeOnly")


def paths_after_a_rolling_start(directory: Path) -> set[str]:
    async def start() -> set[str]:
        keys = {
            "fs.defaultFS": "hdfs://127.0.0.1:0",
            "dfs.namenode.http-address": "127.0.0.1:0",
            "dfs.namenode.name.dir": str(directory),
        }
        daemon = namenode.name_node(settings(**keys), RealPorts(), "hdfs")
        try:
            await daemon.startup(rolling_upgrade_started=True)
            assert daemon.state is not None
            tree = daemon.state.namespace
            return {tree.path_of_row(row) for row in filter(tree.is_current, tree.rows_by_id())}
        finally:
            await daemon.shutdown()

    return asyncio.run(start())


def test_a_rolling_start_keeps_the_layout_of_hadoop_3_3(tmp_path: Path) -> None:
    unpack(DATA / "hadoop-3.tar.xz", tmp_path)
    directory = tmp_path / "3.3.6"
    assert paths_after_a_rolling_start(directory) == NEWER
    assert "layoutVersion=-66\n" in (directory / "current/VERSION").read_text()
    segments = (directory / "current").glob("edits_*")
    assert [int.from_bytes(path.read_bytes()[:4], signed=True) for path in segments] == [-66] * 3
    with pytest.raises(HdfsdError, match="roll back with the release of Hadoop that prepared"):
        run(directory, "-rollingUpgrade", "rollback")


def test_a_rolling_start_on_an_older_layout_needs_a_rollback_image(tmp_path: Path) -> None:
    unpack(DATA / "hadoop-3.tar.xz", tmp_path)
    current = tmp_path / "3.2.4/current"
    with pytest.raises(HdfsdError, match="layout version -65, and there is no fsimage_rollback"):
        run(
            current.parent,
            "-D",
            "dfs.namenode.http-address=127.0.0.1:0",
            "-rollingUpgrade",
            "started",
        )
    shutil.copy(current / f"fsimage_{14:019d}", current / f"fsimage_rollback_{14:019d}")
    assert paths_after_a_rolling_start(current.parent) == NEWER
