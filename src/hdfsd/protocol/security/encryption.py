"""Core. The cipher of encryption zones, AES in counter mode, for files and for their keys."""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Callable

from hdfsd.base.errors import IllegalArgument, IOFault

SUITE = "AES/CTR/NoPadding"
BLOCK_BYTES = 16
KEY_BYTES = (16, 24, 32)
CHECK_BYTES = 10
"""This many bytes of an IV are an HMAC under the file's key. The others are a hash of those bytes,
which marks the IV as one that can be checked."""

Keystream = Callable[[bytes | bytearray | memoryview], bytes]
"""A function that encrypts or decrypts the next bytes of a stream; the two are the same."""


def keystream(key: bytes, iv: bytes, offset: int = 0) -> Keystream:
    """Returns the cipher of a file from `offset` on. Raises IllegalArgument."""
    from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

    if len(key) not in KEY_BYTES:
        raise IllegalArgument(f"invalid AES key of {len(key)} bytes (expected 16, 24 or 32)")
    if len(iv) != BLOCK_BYTES:
        raise IllegalArgument(f"invalid IV of {len(iv)} bytes (expected {BLOCK_BYTES})")
    blocks, skipped = divmod(offset, BLOCK_BYTES)
    counter = (int.from_bytes(iv) + blocks) % (1 << 8 * BLOCK_BYTES)
    update = (
        Cipher(algorithms.AES(key), modes.CTR(counter.to_bytes(BLOCK_BYTES))).encryptor().update
    )
    update(bytes(skipped))
    return update


def crypt_key(zone_key: bytes, iv: bytes, file_key: bytes) -> bytes:
    """Encrypts a file's key with its zone's key, or decrypts it. Raises IllegalArgument.

    The counter starts at the file's IV with all bits flipped (EncryptedKeyVersion.deriveIV).
    """
    return keystream(zone_key, bytes(byte ^ 0xFF for byte in iv))(file_key)


def iv_for(file_key: bytes) -> bytes:
    """Returns the IV for a new, random key of a file, from which `check_file_key` recognizes it.

    With a wrong key, counter mode gives garbage instead of an error. The IV is the only stored
    field that can hold a check without a change of Hadoop's formats. A re-encryption changes
    neither the IV nor the file's key.
    """
    return _marked(hmac.digest(file_key, b"hdfsd file key", "sha256")[:CHECK_BYTES])


def check_file_key(file_key: bytes, iv: bytes, version_name: str) -> None:
    """Raises IOFault if the IV was made for another key. A random IV, as from Hadoop's KMS, lacks
    the mark and passes."""
    if iv == _marked(iv[:CHECK_BYTES]) and not hmac.compare_digest(iv, iv_for(file_key)):
        raise IOFault(
            f"the key {version_name} of the KMS is not the one that encrypted this file's key. It"
            " was probably created again under the same name: restore the key store from a backup"
        )


def _marked(check: bytes) -> bytes:
    return (check + hashlib.sha256(b"hdfsd checked iv" + check).digest())[:BLOCK_BYTES]
