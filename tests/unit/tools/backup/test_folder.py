"""The directory of a backup."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.tools.backup.folder import Backup, BackupWriter, new_directory
from hdfsd.tools.backup.manifest import Manifest
from hdfsd.tools.backup.verify import verify
from tests.support.saved_namespace import SAVED, saved_files


def test_a_backup_is_private_and_damage_to_any_file_is_found(tmp_path: Path) -> None:
    path = tmp_path / "backup"
    with new_directory(path) as partial:
        writer = BackupWriter(partial, None)
        for name, data in {**saved_files(), "site/core-site.xml": b"<configuration/>"}.items():
            writer.add(name, data)
        writer.finish(Manifest((SAVED,), writer.digests))
    assert not any(one.stat().st_mode & 0o077 for one in tmp_path.rglob("*"))
    assert verify(Backup(path, None)).warnings == []
    for name in writer.digests:
        whole = (path / name).read_bytes()
        (path / name).write_bytes(whole[:-1])
        with pytest.raises(CorruptData, match="digest"):
            verify(Backup(path, None))
        (path / name).write_bytes(whole)
