"""Data. The algorithm and the keys that sign block tokens and delegation tokens."""

from __future__ import annotations

import hmac
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration

ALGORITHM_KEY = "hadoop.security.secret-manager.key-generator.algorithm"
LENGTH_KEY = "hadoop.security.secret-manager.key-length"
SHA1 = "sha1"
KEY_BYTES_MIN = 32
"""The length of a new key by default. Hadoop makes keys of 8 bytes, and accepts any length."""
KEY_BITS_MAX = 8192
_BITS = (224, 256, 384, 512)
_DIGESTS = {
    "hmacmd5": "md5",
    "hmacsha1": SHA1,
    **{f"hmacsha{bits}": f"sha{bits}" for bits in _BITS},
    **{f"hmacsha3-{bits}": f"sha3_{bits}" for bits in _BITS},
    **{f"hmacsha512/{bits}": f"sha512_{bits}" for bits in (224, 256)},
}
"""The name in hashlib for each of Java's algorithms, whose letter case does not matter."""


@dataclass(frozen=True, slots=True)
class TokenSigning:
    digest: str = SHA1
    """The hash function of the HMAC, by its name in hashlib."""
    key_bytes: int = KEY_BYTES_MIN

    @classmethod
    def from_configuration(cls, conf: Configuration) -> TokenSigning:
        """Raises ConfigError."""
        digest = _DIGESTS.get((conf.get(ALGORITHM_KEY) or "HmacSHA1").lower())
        if digest is None:
            raise conf.bad_value(ALGORITHM_KEY, "one of Java's HMACs, such as HmacSHA256")
        try:
            hmac.new(bytes(KEY_BYTES_MIN), digestmod=digest)
        except ValueError:
            raise conf.bad_value(ALGORITHM_KEY, "an HMAC that this machine allows") from None
        bits: int = conf.value(LENGTH_KEY)
        if not 0 < bits <= KEY_BITS_MAX:
            raise conf.bad_value(LENGTH_KEY, f"a number of bits from 1 to {KEY_BITS_MAX}")
        return cls(digest, max(KEY_BYTES_MIN, (bits + 7) // 8))
