"""Core. The checksums by which a copy recognises an unchanged object of S3 without a download.

An upload stores the CRC32C in the object's metadata, because DataNodes can supply that of a file
without reading it. For other objects, the ETag is usually made of MD5 sums.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from typing import Any

NOTE = "hdfsd-crc32c"
"""The name of the metadata with the CRC32C, the length and the ETag that an upload had."""
Head = Mapping[str, Any]
"""The reply to HeadObject."""


def note_of(crc: int, length: int, tag: str) -> dict[str, str]:
    return {NOTE: f"{crc:08x} {length} {tag}"}


def noted_crc(head: Head) -> int | None:
    """Returns the CRC32C in an object's metadata, or None if the length or the ETag shows that
    another program has changed the object. If KMS or the client has the key, the ETag says nothing
    about the bytes, so only the length is compared."""
    notes = {name.lower(): value for name, value in head.get("Metadata", {}).items()}
    found = re.fullmatch(r"([0-9a-f]{8}) (\d+) (\S+)", notes.get(NOTE, ""))
    if found is None or found[2] != str(head["ContentLength"]):
        return None
    return int(found[1], 16) if _has_own_key(head) or found[3] == tag_in(head) else None


def _has_own_key(head: Head) -> bool:
    return "SSECustomerAlgorithm" in head or "kms" in head.get("ServerSideEncryption", "")


def tag_in(reply: Head) -> str:
    return str(reply.get("ETag", "")).strip('"')


def md5_tag_in(head: Head) -> str | None:
    """Returns an object's ETag if it may consist of MD5 sums. Some gateways send only zeros."""
    is_md5 = re.fullmatch(r"(?!0{32})[0-9a-f]{32}(-\d+)?", tag := tag_in(head))
    return tag if is_md5 and not _has_own_key(head) else None


def tag_of(chunks: Iterable[bytes], part_bytes: int = 0) -> str:
    """Returns the ETag of data that is uploaded in parts of this size, or for 0 in one piece."""
    sums, room = [], 0
    for chunk in chunks:
        view = memoryview(chunk)
        while view:
            if not room:
                sums.append(hashlib.md5(usedforsecurity=False))
                room = part_bytes or 1 << 63
            piece, view = view[:room], view[room:]
            sums[-1].update(piece)
            room -= len(piece)
    whole = hashlib.md5(b"".join(one.digest() for one in sums), usedforsecurity=False)
    if part_bytes:
        return f"{whole.hexdigest()}-{len(sums)}"
    return (sums[0] if sums else whole).hexdigest()
