"""AES in counter mode, checked with the vectors of NIST SP 800-38A, F.5.1."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalArgument
from hdfsd.protocol.security.encryption import crypt_key, keystream

KEY = bytes.fromhex("2b7e151628aed2a6abf7158809cf4f3c")
IV = bytes.fromhex("f0f1f2f3f4f5f6f7f8f9fafbfcfdfeff")
PLAIN = bytes.fromhex("6bc1bee22e409f96e93d7e117393172aae2d8a571e03ac9c9eb76fac45af8e51")
SECRET = bytes.fromhex("874d6191b620e3261bef6864990db6ce9806f66b7970fdff8617187bb9fffdff")


@pytest.mark.parametrize("offset", [0, 1, 15, 16, 17, 31])
def test_a_stream_starts_at_any_offset_and_continues_across_calls(offset: int) -> None:
    cipher = keystream(KEY, IV, offset)
    assert cipher(PLAIN[offset:31]) + cipher(memoryview(PLAIN)[31:]) == SECRET[offset:]


def test_the_counter_wraps_around() -> None:
    expected = keystream(KEY, bytes(16))(PLAIN)
    assert keystream(KEY, b"\xff" * 16, 16)(PLAIN) == expected
    assert keystream(KEY, b"\xff" * 16)(bytes(16) + PLAIN)[16:] == expected


def test_a_file_key_is_encrypted_with_the_inverted_iv() -> None:
    inverted = bytes(range(15, -1, -1))
    assert crypt_key(KEY, inverted, PLAIN) == SECRET
    assert crypt_key(KEY, inverted, SECRET) == PLAIN


@pytest.mark.parametrize(("key", "iv"), [(KEY[:8], IV), (KEY, IV[:15])])
def test_wrong_lengths_are_refused(key: bytes, iv: bytes) -> None:
    with pytest.raises(IllegalArgument, match="bytes"):
        keystream(key, iv)
