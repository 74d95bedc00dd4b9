"""Commands and daemons create nothing on the mount point of a missing disk. The tests of the
DataNode's volume list show how such a mount point is recognised."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import StorageError
from hdfsd.base.storage import expected_mounts
from hdfsd.daemons.namenode.import_checkpoint import import_into
from hdfsd.io.security.key_file import KeyFile
from hdfsd.protocol.kms.keyring import Keyring


@pytest.fixture
def bare(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (point := tmp_path / "disk").mkdir()
    (tmp_path / "fstab").write_text(f"/dev/sdb {point} ext4 defaults\n")
    monkeypatch.setattr(expected_mounts, "FSTAB", str(tmp_path / "fstab"))
    return point


def test_no_key_store_is_created(bare: Path) -> None:
    with pytest.raises(StorageError, match="its disk is not mounted"):
        KeyFile(f"{bare}/kms/keys", Keyring("jceks://file@/keys", "none"))
    assert not any(bare.iterdir())


def test_no_checkpoint_is_imported(bare: Path) -> None:
    keys = {"fs.defaultFS": "hdfs://localhost:8020", "dfs.namenode.name.dir": f"{bare}/name"}
    conf = Configuration.parse([], keys)
    with pytest.raises(StorageError, match="its disk is not mounted"):
        import_into(NameNodeSettings.from_configuration(conf, lambda host: True), conf)
    assert not any(bare.iterdir())
