"""Core. The checksums that S3's clients can send with an object, on top of AWS's libraries."""

from __future__ import annotations

import hashlib
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, Protocol

from awscrt import checksums as crt
from botocore import httpchecksum

from hdfsd.daemons.web.s3.errors import S3Error, not_implemented

FULL_OBJECT, COMPOSITE = "FULL_OBJECT", "COMPOSITE"
PREFIX = "x-amz-checksum-"


class Hash(Protocol):
    def update(self, data: bytes, /) -> None: ...
    def digest(self) -> bytes: ...


ALGORITHMS: Mapping[str, Callable[[], Hash]] = {
    "crc32": httpchecksum.CrtCrc32Checksum,
    "crc32c": httpchecksum.CrtCrc32cChecksum,
    "crc64nvme": httpchecksum.CrtCrc64NvmeChecksum,
    "sha1": hashlib.sha1,
    "sha256": hashlib.sha256,
    "sha512": hashlib.sha512,
}
HEADERS = frozenset(PREFIX + name for name in ALGORITHMS)
_COMBINE: Mapping[str, Callable[[int, int, int], int]] = {
    "crc32": crt.combine_crc32,
    "crc32c": crt.combine_crc32c,
    "crc64nvme": crt.combine_crc64nvme,
}


class Checksum(NamedTuple):
    algorithm: str
    value: str
    """The digest in Base64. A composite one ends with a hyphen and the number of parts."""

    @classmethod
    def of(cls, algorithm: str, digest: bytes) -> Checksum:
        return cls(algorithm, b64encode(digest).decode())

    @property
    def kind(self) -> str:
        return COMPOSITE if "-" in self.value else FULL_OBJECT

    def headers(self) -> dict[str, str]:
        return {PREFIX + self.algorithm: self.value, f"{PREFIX}type": self.kind}

    def fields(self) -> dict[str, str]:
        return {f"Checksum{self.algorithm.upper()}": self.value}


def algorithm_named(name: str) -> str:
    """Returns the key in ALGORITHMS. Raises S3Error."""
    if name.lower() not in ALGORITHMS:
        raise not_implemented(f"the checksum {name}")
    return name.lower()


def checksum_in(headers: Mapping[str, str]) -> Checksum | None:
    """Returns the checksum that a request's headers or trailers state. Raises S3Error."""
    names = [name for name in headers if name in HEADERS]
    if len(names) > 1:
        raise S3Error("InvalidRequest", "A request may have only one checksum")
    return Checksum(names[0].removeprefix(PREFIX), headers[names[0]]) if names else None


def kind_for(algorithm: str, wanted: str | None) -> str:
    """Returns how the checksums of parts make up that of their object. Raises S3Error."""
    kind = (wanted or (FULL_OBJECT if algorithm == "crc64nvme" else COMPOSITE)).upper()
    if kind != COMPOSITE and not (kind == FULL_OBJECT and algorithm in _COMBINE):
        raise S3Error("InvalidRequest", f"A checksum with {algorithm} can't have the type {kind}")
    return kind


def of_parts(algorithm: str, kind: str, parts: Sequence[tuple[bytes, int]]) -> Checksum:
    """Returns the checksum of an object from the digest and the length of each part."""
    if kind == COMPOSITE:
        whole = ALGORITHMS[algorithm]()
        whole.update(b"".join(digest for digest, _ in parts))
        return Checksum(algorithm, f"{b64encode(whole.digest()).decode()}-{len(parts)}")
    crc = 0
    for digest, length in parts:
        crc = _COMBINE[algorithm](crc, int.from_bytes(digest), length)
    return Checksum.of(algorithm, crc.to_bytes(len(parts[0][0])))


class Digests:
    """The MD5 of a stream of bytes, and its checksum if there is an algorithm."""

    def __init__(self, algorithm: str | None) -> None:
        self.algorithm = algorithm
        self.md5 = hashlib.md5(usedforsecurity=False)
        self.other = ALGORITHMS[algorithm]() if algorithm else None
        self.length = 0

    def update(self, data: bytes) -> None:
        self.length += len(data)
        self.md5.update(data)
        if self.other is not None:
            self.other.update(data)

    @property
    def checksum(self) -> Checksum | None:
        if self.algorithm is None or self.other is None:
            return None
        return Checksum.of(self.algorithm, self.other.digest())
