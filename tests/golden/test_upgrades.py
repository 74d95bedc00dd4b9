"""`hdfsd namenode -upgradeOnly` on name directories that older versions of Hadoop wrote."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.errors import HdfsdError
from hdfsd.daemons import namenode
from hdfsd.image.load import load
from hdfsd.namespace.inode import Limits, Permission
from hdfsd.namespace.tree import Namespace
from tests.support.archives import unpack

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
"""By directory: layout version, and the paths in image and edits."""


def run(directory: Path, option: str) -> int:
    keys = {"fs.defaultFS": "hdfs://127.0.0.1:0", "dfs.namenode.name.dir": str(directory)}
    words = [word for key, value in keys.items() for word in ("-D", f"{key}={value}")]
    return namenode.main([*words, option])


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
