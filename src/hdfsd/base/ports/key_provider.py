"""Data. The service that keeps the keys of encryption zones: a key management server (KMS).

Each file of a zone has its own key. HDFS stores that key only in encrypted form, and only the KMS
has the zone's key that decrypts it. Every failure is a RemoteFault with Hadoop's class: a refusal
is one of `base.errors.DENIALS`, and a KMS that does not answer gives KmsUnreachable.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from hdfsd.base.errors import RemoteFault


class KmsUnreachable(RemoteFault):
    """No server of the KMS answered. The text names each server and its failure."""

    java_class = "java.net.SocketException"


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyOptions:
    """The properties that the creator of a key chooses."""

    cipher: str = "AES/CTR/NoPadding"
    bits: int = 128
    description: str | None = None
    attributes: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyMetadata(KeyOptions):
    created_ms: int
    versions: int


@dataclass(frozen=True, slots=True)
class KeyVersion:
    """One version of a key. Its `repr` leaves out the material."""

    name: str
    version_name: str
    """The key's name with the number of the version, as in `sales@0`."""
    material: bytes | None = field(repr=False)
    """The secret, or None if the caller may create or roll the key but not read it."""


@dataclass(frozen=True, slots=True)
class EncryptedKey:
    """The key of a file, encrypted with one version of its zone's key."""

    name: str
    version_name: str
    iv: bytes = field(repr=False)
    """The initialisation vector of the file's data."""
    material: bytes = field(repr=False)


class KeyProvider(Protocol):
    @property
    def uri(self) -> str:
        """Returns the configured `kms://` URI."""
        ...

    def acting_for(self, user: str) -> KeyProvider:
        """Returns a provider whose calls are made for a user, whom this process must be allowed to
        impersonate unless it is that user."""
        ...

    async def metadata(self, name: str) -> KeyMetadata | None:
        """Returns None for an unknown key."""
        ...

    async def generate(self, name: str, count: int = 1) -> Sequence[EncryptedKey]:
        """Returns `count` new keys for files, encrypted with the current version of a key."""
        ...

    async def decrypt(self, key: EncryptedKey) -> bytes:
        """Returns the key that encrypts the file's data."""
        ...

    async def reencrypt(self, keys: Sequence[EncryptedKey]) -> Sequence[EncryptedKey]:
        """Returns the same keys in the same order, encrypted with the current version of their
        zone's key. All must belong to one key."""
        ...

    async def names(self) -> Sequence[str]: ...

    async def versions(self, name: str) -> Sequence[KeyVersion]: ...

    async def create(
        self, name: str, options: KeyOptions, material: bytes | None = None
    ) -> KeyVersion: ...

    async def roll(self, name: str, material: bytes | None = None) -> KeyVersion:
        """Adds a version to a key, and invalidates the caches."""
        ...

    async def delete(self, name: str) -> None: ...

    async def invalidate_cache(self, name: str) -> None:
        """Makes every server forget its copy of a key and the encrypted keys that it has made in
        advance."""
        ...

    async def get_token(self, renewer: str | None) -> str:
        """Returns a new `kms-dt` token in its URL form."""
        ...

    async def renew_token(self, token: str) -> int:
        """Returns the token's new expiry, in milliseconds since 1970."""
        ...

    async def cancel_token(self, token: str) -> None: ...
