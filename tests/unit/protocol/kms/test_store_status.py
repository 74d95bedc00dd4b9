"""The status of a real key store follows its file."""

from __future__ import annotations

import asyncio
import hashlib
from pathlib import Path

from hdfsd.io.security.key_file import KeyFile
from hdfsd.protocol.kms.keyring import Keyring


def test_the_bean_has_the_digest_of_the_file_or_its_failure(tmp_path: Path) -> None:
    path = tmp_path / "keys"
    store = KeyFile(str(path), Keyring("jceks://file@/keys", "none"))
    bean = asyncio.run(store.status()).bean()
    assert (bean["Failure"], bean["Digest"]) == ("", hashlib.sha256(path.read_bytes()).hexdigest())
    path.unlink()
    bean = asyncio.run(store.status()).bean()
    assert (bean["Digest"], bean["FreeBytes"]) == ("", -1)
    assert "No such file" in str(bean["Failure"])
