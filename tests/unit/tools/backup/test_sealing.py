"""The encryption of a backup's files."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.tools.backup.sealing import Seal


def test_only_the_same_key_name_and_bytes_open_a_file() -> None:
    seal = Seal(bytes(32))
    data = b"".join(seal.sealed("a", b"content", bytes(12)))
    assert b"content" not in data
    assert seal.opened("a", data) == b"content"
    for key, name, damaged in [(b"k" * 32, "a", data), (seal.key, "b", data), (seal.key, "a", b"")]:
        with pytest.raises(CorruptData):
            Seal(key).opened(name, damaged)
