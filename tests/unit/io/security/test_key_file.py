from __future__ import annotations

import asyncio
import errno
import os
import secrets
from pathlib import Path

import pytest

from hdfsd.base.errors import IOFault, StorageError
from hdfsd.base.ports.key_provider import KeyOptions
from hdfsd.io.security.key_file import KeyFile
from hdfsd.protocol.kms.keyring import Keyring


def opened(path: Path, password: str = "none") -> KeyFile:
    return KeyFile(str(path), Keyring("here", password))


async def create(file: KeyFile, name: str) -> None:
    await file.change(lambda k: (k.created(name, KeyOptions(), None, secrets.token_bytes, 0), None))


def names(file: KeyFile) -> list[str]:
    return asyncio.run(file.read(lambda keys: keys.names))


def test_daemons_that_share_a_private_file_lose_no_key(tmp_path: Path) -> None:
    path = tmp_path / "new/keys"
    first, second = opened(path), opened(path)

    async def create_all() -> None:
        await asyncio.gather(*map(create, (first, second, first, second), "abcd"))

    asyncio.run(create_all())
    assert names(first) == names(second) == names(opened(path)) == [*"abcd"]
    assert path.stat().st_mode & 0o777 == 0o600


def test_a_failed_write_changes_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(descriptor: int) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    file = opened(tmp_path / "keys")
    asyncio.run(create(file, "a"))
    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(IOFault, match="No space left"):
        asyncio.run(create(file, "b"))
    assert names(file) == names(opened(tmp_path / "keys")) == ["a"]
    assert sorted(os.listdir(tmp_path)) == ["keys", "keys.lock"]


def test_a_file_that_has_disappeared_is_not_an_empty_store(tmp_path: Path) -> None:
    file = opened(tmp_path / "keys")
    (tmp_path / "keys").rename(tmp_path / "keys_OLD")
    with pytest.raises(IOFault, match="No such file"):
        asyncio.run(create(file, "a"))
    with pytest.raises(StorageError, match="Hadoop's KMS has left"):
        opened(tmp_path / "keys")


def test_a_wrong_password_stops_the_start(tmp_path: Path) -> None:
    opened(tmp_path / "keys", "right")
    with pytest.raises(StorageError, match=r"password is wrong.*HADOOP_KEYSTORE_PASSWORD"):
        opened(tmp_path / "keys")


def test_a_store_that_had_keys_is_not_created_again(tmp_path: Path) -> None:
    path = tmp_path / "keys"
    asyncio.run(create(opened(path), "a"))
    path.rename(tmp_path / "backup")
    with pytest.raises(StorageError, match="is missing, and it had keys: restore it"):
        opened(path)
    (tmp_path / "backup").rename(path)
    (tmp_path / "keys.lock").unlink()
    assert names(opened(path)) == ["a"]
    path.unlink()
    with pytest.raises(StorageError, match="it had keys"):
        opened(path)


def test_a_new_store_is_announced(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    opened(tmp_path / "keys")
    opened(tmp_path / "keys")
    assert caplog.text.count("there was no key store") == 1
