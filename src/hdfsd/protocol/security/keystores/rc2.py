"""Core. Decrypts RC2 (RFC 2268), with which Java 8 and 11 seal the certificates of a PKCS12 store.

`cryptography` has this cipher only for keys of 128 bits, and those stores use 40.
"""

from __future__ import annotations

import struct

_PI = bytes.fromhex(
    "d978f9c419ddb5ed28e9fd794aa0d89dc67e37832b76538e624c6488448bfba2"
    "179a59f587b34f1361456d8d09817d32bd8f40eb86b77b0bf09521225c6b4e82"
    "54d66593ce60b21c7356c014a78cf1dc1275ca1f3bbee4d1423dd430a33cb626"
    "6fbf0eda4669075727f21d9bbc944303f811c7f690ef3ee706c3d52fc8661ed7"
    "08e8eade8052eef784aa72ac354d6a2a961ad2715a1549744b9fd05e0418a4ec"
    "c2e0416e0f51cbcc2491af50a1f47039997c3a8523b8b47afc02365b25559731"
    "2d5dfa98e38a92ae05df2910676cbac9d300e6cfe19ea82c6316013f58e289a9"
    "0d38341bab33ffb0bb480c5fb9b1cd2ec5f3db47e5a59c770aa62068fe7fc1ad"
)
_BLOCK = struct.Struct("<4H")
_ROTATIONS = (1, 2, 3, 5)


def decrypted(key: bytes, iv: bytes, sealed: bytes) -> bytes:
    """Decrypts whole blocks in CBC mode. RC2's effective key length is the length of `key`."""
    schedule, plain, before = _schedule(key), bytearray(), _BLOCK.unpack(iv)
    for block in _BLOCK.iter_unpack(sealed[: len(sealed) // _BLOCK.size * _BLOCK.size]):
        words = list(block)
        for turn in range(15, -1, -1):
            for i in (3, 2, 1, 0):
                bits, last = _ROTATIONS[i], words[i - 1]
                mixed = schedule[4 * turn + i] + (last & words[i - 2]) + (~last & words[i - 3])
                words[i] = ((words[i] >> bits | words[i] << 16 - bits) - mixed) & 0xFFFF
            if turn in (11, 5):
                for i in (3, 2, 1, 0):
                    words[i] = (words[i] - schedule[words[i - 1] & 63]) & 0xFFFF
        plain += _BLOCK.pack(*(word ^ mask for word, mask in zip(words, before)))
        before = block
    return bytes(plain)


def _schedule(key: bytes) -> tuple[int, ...]:
    size, expanded = len(key), bytearray(key)
    while len(expanded) < 128:
        expanded.append(_PI[(expanded[-1] + expanded[-size]) & 0xFF])
    expanded[-size] = _PI[expanded[-size]]
    for i in range(127 - size, -1, -1):
        expanded[i] = _PI[expanded[i + 1] ^ expanded[i + size]]
    return struct.unpack("<64H", expanded)
