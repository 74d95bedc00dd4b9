"""Driver. Reads objects, for a download or as the source of a copy."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import aclosing
from dataclasses import dataclass, replace
from email.utils import formatdate
from urllib.parse import unquote

from hdfsd.base.ports.http import HttpResponse, StreamBody
from hdfsd.client.gateway.piece_reader import PIECE_BYTES
from hdfsd.client.gateway.user_files import Content
from hdfsd.daemons.web.s3 import conditions
from hdfsd.daemons.web.s3.asked import Asked
from hdfsd.daemons.web.s3.documents import LAST_SECOND, document
from hdfsd.daemons.web.s3.errors import S3Error, not_implemented
from hdfsd.daemons.web.s3.listing import etag_of
from hdfsd.daemons.web.s3.records import STORED_HEADERS, Record, Status, is_header, version_of
from hdfsd.daemons.web.s3.tree import Tree, is_directory, is_file
from hdfsd.daemons.web.server.byte_ranges import Unsatisfiable, parse_range

SOURCE = "x-amz-copy-source"
OVERRIDES = {f"response-{name}": name for name in STORED_HEADERS}
_HARMLESS = {"X-Content-Type-Options": "nosniff", "Content-Security-Policy": "sandbox"}
"""The headers that keep an object's scripts from using the cookies of the daemons on this host."""


@dataclass(frozen=True, slots=True)
class Object:
    """One version of an object. Its status and its blocks come from a single call."""

    tree: Tree
    path: str
    status: Status
    record: Record
    content: Content

    @property
    def version(self) -> str:
        return version_of(self.status, self.content.length)

    @property
    def etag(self) -> str:
        return etag_of(self.status, self.record, self.version)

    async def pieces(self, start: int, end: int) -> AsyncGenerator[bytes]:
        """Yields the bytes of a range. Raises HdfsdError before the last piece if the file was
        changed in place, because a truncation and an append could have changed these bytes."""
        async with aclosing(self.content.pieces(start, end)) as pieces:
            async for piece in pieces:
                if (start := start + len(piece)) == end:
                    await self._require_unchanged()
                yield piece

    async def _require_unchanged(self) -> None:
        then, now = self.status, await self.tree.status(self.path)
        if now is not None and now.fileId == then.fileId and not then.locations.underConstruction:
            if now.modification_time != then.modification_time:
                raise S3Error("ServiceUnavailable", "The object was changed while it was read")


async def found_object(asked: Asked) -> Object:
    """Returns an object that the user may read. Raises S3Error or AccessControl."""
    tree, path, is_marker = asked.tree, asked.path, asked.key.endswith("/")
    status = await tree.status(path, located=True)
    if status is not None and (is_directory if is_marker else is_file)(status):
        record = await tree.record(status)
        if record.md5 or not is_marker:
            return Object(
                tree, path, status, record, await tree.files.content(path, status.locations)
            )
    await asked.require_bucket()
    raise S3Error("NoSuchKey", "The specified key does not exist")


async def source_of(asked: Asked) -> Object:
    """Returns the source of a copy, if its conditions hold."""
    name, _, version = asked.headers[SOURCE].partition("?")
    if version:
        raise not_implemented("versions of objects")
    bucket, _, key = unquote(name).removeprefix("/").partition("/")
    source = await found_object(replace(asked, bucket=bucket, key=key))
    modified_ms = source.status.modification_time
    if not conditions.is_wanted(asked.headers, source.etag, modified_ms, f"{SOURCE}-"):
        raise conditions.failed("for the source")
    return source


async def head_object(asked: Asked) -> HttpResponse:
    return await get_object(asked, has_body=False)


async def get_object(asked: Asked, *, has_body: bool = True) -> HttpResponse:
    found = await found_object(asked)
    record, length, modified_ms = found.record, found.content.length, found.status.modification_time
    modified = formatdate(min(modified_ms // 1000, LAST_SECOND), usegmt=True)
    validators = {"ETag": found.etag, "Last-Modified": modified}
    if not conditions.is_wanted(asked.headers, found.etag, modified_ms):
        return HttpResponse(304, validators)
    overrides = {OVERRIDES[name]: value for name, value in asked.query.items() if name in OVERRIDES}
    if not all(map(is_header, overrides.values())):
        raise S3Error("InvalidArgument", "A header of the response would have a control character")
    headers = {"content-type": "application/octet-stream", **record.headers, **overrides}
    headers |= {**validators, **_HARMLESS, "Accept-Ranges": "bytes"}
    is_current = asked.headers.get("if-range", modified) in validators.values()
    try:
        part = parse_range(asked.headers.get("range", ""), length) if is_current else None
    except Unsatisfiable:
        raise S3Error("InvalidRange", f"The object has only {length} bytes") from None
    start, end = part or (0, length)
    if part is not None:
        headers["Content-Range"] = f"bytes {start}-{end - 1}/{length}"
    elif "x-amz-checksum-mode" in asked.headers and record.version == found.version:
        headers |= record.checksum.headers() if record.checksum else {}
    status = 200 if part is None else 206
    if has_body and end - start <= PIECE_BYTES:
        return HttpResponse(status, headers, await found.content.read(start, end))
    headers["Content-Length"] = str(end - start)
    return HttpResponse(status, headers, StreamBody(found.pieces(start, end)))


async def get_object_tagging(asked: Asked) -> HttpResponse:
    """Says that an object has no tags. The AWS CLI asks for them before it copies a large one."""
    await found_object(asked)
    return document("Tagging", {"TagSet": ""})
