"""Core. Encrypts the files of a backup with a passphrase: scrypt, then AES-256-GCM.

A sealed file is a nonce, the ciphertext and a tag. The tag also covers the file's name.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.kdf.scrypt import Scrypt

from hdfsd.base.errors import CorruptData

SALT_BYTES, NONCE_BYTES, TAG_BYTES = 16, 12, 16
PIECE_BYTES = 1 << 24
"""The size of the pieces that the cipher gets, because one call can't take 2 GiB."""


@dataclass(frozen=True, slots=True)
class Seal:
    key: bytes = field(repr=False)

    @classmethod
    def of(cls, passphrase: bytes, salt: bytes) -> Seal:
        return cls(Scrypt(salt, length=32, n=1 << 16, r=8, p=1).derive(passphrase))

    def sealed(self, name: str, data: bytes, nonce: bytes) -> list[bytes]:
        """Returns the pieces of the sealed file. The nonce must be random."""
        cipher = Cipher(algorithms.AES(self.key), modes.GCM(nonce)).encryptor()
        cipher.authenticate_additional_data(name.encode(errors="surrogateescape"))
        pieces = [cipher.update(piece) for piece in _pieces(memoryview(data))]
        return [nonce, *pieces, cipher.finalize(), cipher.tag]

    def opened(self, name: str, data: bytes) -> bytes:
        """Returns the content of a sealed file. Raises CorruptData."""
        if len(data) < NONCE_BYTES + TAG_BYTES:
            raise CorruptData(name, None, "the file is cut short")
        mode = modes.GCM(data[:NONCE_BYTES], data[-TAG_BYTES:])
        cipher = Cipher(algorithms.AES(self.key), mode).decryptor()
        cipher.authenticate_additional_data(name.encode(errors="surrogateescape"))
        body = memoryview(data)[NONCE_BYTES:-TAG_BYTES]
        try:
            return b"".join([*map(cipher.update, _pieces(body)), cipher.finalize()])
        except InvalidTag:
            cause = "the passphrase is wrong, or the file is damaged"
            raise CorruptData(name, None, cause) from None


def _pieces(data: memoryview) -> list[memoryview]:
    return [data[start : start + PIECE_BYTES] for start in range(0, len(data), PIECE_BYTES)]
