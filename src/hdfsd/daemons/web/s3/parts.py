"""Core. The parts of a multipart upload, and which object they make.

The name of a part's file has its number and its digests. So one listing describes all parts, and a
part that is uploaded again can't change the files that a completion has chosen.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import NamedTuple

from hdfsd.daemons.web.s3 import checksums, documents
from hdfsd.daemons.web.s3.checksums import Checksum, Digests
from hdfsd.daemons.web.s3.errors import S3Error
from hdfsd.daemons.web.s3.records import Status

PARTS_MAX = 10_000
PART_BYTES_MIN = 5 << 20
_NAME = re.compile(r"([0-9]{5})\.([0-9a-f]{32})(?:\.(\w+)\.((?:[0-9a-f]{2})+))?")
_FIELDS = {f"Checksum{name.upper()}": name for name in checksums.ALGORITHMS}


class Part(NamedTuple):
    number: int
    md5: str
    algorithm: str | None
    digest: bytes
    status: Status

    @property
    def checksum(self) -> Checksum | None:
        return Checksum.of(self.algorithm, self.digest) if self.algorithm else None


class Listed(NamedTuple):
    """A part as a completion names it."""

    number: int
    md5: str
    checksums: set[Checksum]


def name_for(number: int, digests: Digests) -> str:
    more = f".{digests.algorithm}.{digests.other.digest().hex()}" if digests.other else ""
    return f"{number:05}.{digests.md5.hexdigest()}{more}"


def parts_among(rows: Iterable[Status]) -> dict[int, Part]:
    """Returns the newest part of each number."""
    parts = {}
    for row in sorted(rows, key=lambda row: row.fileId):
        if found := _NAME.fullmatch(row.path.decode(errors="replace")):
            digest = bytes.fromhex(found[4] or "")
            parts[int(found[1])] = Part(int(found[1]), found[2], found[3], digest, row)
    return parts


def listed_in(body: bytes) -> list[Listed]:
    """Parses the document of a completion. Raises S3Error."""
    listed = []
    for _, element in documents.children(body, "CompleteMultipartUpload", ("Part",)):
        fields = documents.fields(element, ("PartNumber", "ETag", *_FIELDS))
        number, md5 = (
            fields.get("PartNumber", "").strip(),
            fields.get("ETag", "").strip().strip('"'),
        )
        if not re.fullmatch(r"[0-9]{1,5}", number):
            raise documents.malformed("each part needs a PartNumber")
        if not re.fullmatch(r"[0-9a-f]{32}", md5):
            raise _invalid(int(number))
        stated = {Checksum(_FIELDS[k], v) for k, v in fields.items() if k in _FIELDS and v}
        listed.append(Listed(int(number), md5, stated))
    if not listed:
        raise documents.malformed("it must name at least one part")
    if any(one.number >= following.number for one, following in pairwise(listed)):
        raise S3Error("InvalidPartOrder", "The parts must be listed in ascending order")
    return listed


def md5_of(listed: Sequence[Listed]) -> str:
    """Returns the ETag of the object, without its quotes."""
    digests = b"".join(bytes.fromhex(part.md5) for part in listed)
    return f"{hashlib.md5(digests, usedforsecurity=False).hexdigest()}-{len(listed)}"


def chosen(listed: Sequence[Listed], stored: Mapping[int, Part]) -> list[Part]:
    """Returns the stored parts that a completion names. Raises S3Error."""
    parts = []
    for number, md5, stated in listed:
        if (part := stored.get(number)) is None or part.md5 != md5 or stated - {part.checksum}:
            raise _invalid(number)
        parts.append(part)
    if any(part.status.length < PART_BYTES_MIN for part in parts[:-1]):
        raise S3Error("EntityTooSmall", f"Each part but the last needs {PART_BYTES_MIN} bytes")
    return parts


def _invalid(number: int) -> S3Error:
    return S3Error("InvalidPart", f"Part {number} is missing, or has another ETag or checksum")


def checksum_of(
    parts: Sequence[Part], algorithm: str | None, kind: str | None, headers: Mapping[str, str]
) -> Checksum | None:
    """Returns the checksum of the object, and verifies what the completion's headers state about
    it. `algorithm` and `kind` are those of the upload. Raises S3Error."""
    size = headers.get("x-amz-mp-object-size")
    if size not in (None, str(sum(part.status.length for part in parts))):
        raise S3Error("InvalidRequest", "x-amz-mp-object-size is not the size of the parts")
    stated, stated_kind = checksums.checksum_in(headers), headers.get("x-amz-checksum-type")
    if (algorithm := algorithm or (stated and stated.algorithm)) is None:
        return None
    if any(part.algorithm != algorithm for part in parts):
        raise S3Error("InvalidRequest", f"The parts have no checksums with {algorithm.upper()}")
    kind = checksums.kind_for(algorithm, kind or stated_kind)
    found = checksums.of_parts(
        algorithm, kind, [(part.digest, part.status.length) for part in parts]
    )
    without_count = Checksum(algorithm, found.value.partition("-")[0])
    if stated not in (None, found, without_count) or (stated_kind or kind).upper() != kind:
        raise S3Error("BadDigest", f"The {algorithm.upper()} does not fit the parts")
    return found
