"""Core. The integrity and privacy layers of DIGEST-MD5 (RFC 2831, sections 2.3 and 2.4)."""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Callable

from hdfsd.base.errors import SaslFailed

CIPHERS = ("3des", "rc4")
"""The supported ciphers, the preferred one first. Those with keys of 40 or 56 bits are left out."""
MAC_BYTES = 10
DES_BLOCK_BYTES = 8
MESSAGE_TYPE = b"\x00\x01"
TRAILER_BYTES = 6


class _Direction:
    """The keys and the sequence number of the messages from one end to the other."""

    def __init__(self, session_key: bytes, name: bytes, cipher: str | None, *, sends: bool) -> None:
        signing = b"Digest session key to %s signing key magic constant" % name
        sealing = b"Digest H(A1) to %s sealing key magic constant" % name
        self._signing_key = hashlib.md5(session_key + signing).digest()
        self._sequence = 0
        self.crypt: Callable[[bytes], bytes] = bytes
        if cipher is not None:
            self.crypt = _cipher(cipher, hashlib.md5(session_key + sealing).digest(), sends=sends)

    def sign(self, data: bytes) -> tuple[bytes, bytes]:
        """Returns the MAC and the trailer of the next message."""
        number = (self._sequence & 0xFFFFFFFF).to_bytes(4, "big")
        self._sequence += 1
        mac = hmac.digest(self._signing_key, number + data, "md5")
        return mac[:MAC_BYTES], MESSAGE_TYPE + number


class DigestLayer:
    """The layer of one end. It signs messages, and also encrypts them if it has a cipher."""

    def __init__(self, session_key: bytes, cipher: str | None, *, is_client: bool) -> None:
        up = _Direction(session_key, b"client-to-server", cipher, sends=is_client)
        down = _Direction(session_key, b"server-to-client", cipher, sends=not is_client)
        self._out, self._in = (up, down) if is_client else (down, up)
        self._pads = cipher == "3des"

    def wrap(self, data: bytes) -> bytes:
        mac, trailer = self._out.sign(data)
        padding = DES_BLOCK_BYTES - (len(data) + MAC_BYTES) % DES_BLOCK_BYTES if self._pads else 0
        return self._out.crypt(b"".join((data, bytes((padding,)) * padding, mac))) + trailer

    def unwrap(self, token: bytes) -> bytes:
        size = len(token) - TRAILER_BYTES
        if size < MAC_BYTES or (self._pads and size % DES_BLOCK_BYTES):
            raise SaslFailed("DIGEST-MD5: a wrapped message has an impossible length")
        plain = self._in.crypt(token[:size])
        data, padding = plain[:-MAC_BYTES], b""
        if self._pads:
            count = min(max(data[-1], 1), DES_BLOCK_BYTES)
            data, padding = data[:-count], bytes((count,)) * count
        # One comparison covers padding, MAC and number, so errors reveal nothing about the padding.
        expected = b"".join((padding, *self._in.sign(data)))
        if not hmac.compare_digest(expected, plain[len(data) :] + token[size:]):
            raise SaslFailed("DIGEST-MD5: a wrapped message was altered or is out of order")
        return data


def _cipher(name: str, key: bytes, *, sends: bool) -> Callable[[bytes], bytes]:
    """Returns the function that encrypts or decrypts all messages of a direction as one stream."""
    # The library takes long to load, and only privacy needs it.
    from cryptography.hazmat.decrepit.ciphers.algorithms import ARC4, TripleDES
    from cryptography.hazmat.primitives.ciphers import Cipher, modes

    cipher: Cipher[modes.CBC | None]
    if name == "rc4":
        cipher = Cipher(ARC4(key), None)
    else:
        first, second = _des_key(key[:7]), _des_key(key[7:14])
        cipher = Cipher(TripleDES(first + second + first), modes.CBC(key[8:]))
    return (cipher.encryptor() if sends else cipher.decryptor()).update


def _des_key(material: bytes) -> bytes:
    """Spreads 56 bits over 8 bytes. DES ignores the lowest bit of each byte."""
    bits = int.from_bytes(material, "big")
    return bytes((bits >> shift & 0x7F) << 1 for shift in range(49, -1, -7))
