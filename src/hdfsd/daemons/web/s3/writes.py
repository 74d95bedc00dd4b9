"""Driver. The operations that put, copy and delete whole objects."""

from __future__ import annotations

import asyncio
import posixpath
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing, suppress

from hdfsd.base.errors import FileAlreadyExists, FileNotFound, HdfsdError
from hdfsd.base.ports.http import HttpResponse
from hdfsd.daemons.web.s3 import documents
from hdfsd.daemons.web.s3.asked import Asked
from hdfsd.daemons.web.s3.checksums import Digests, algorithm_named
from hdfsd.daemons.web.s3.conditions import check_write
from hdfsd.daemons.web.s3.documents import document, time_text
from hdfsd.daemons.web.s3.errors import S3Error, not_implemented, s3_error
from hdfsd.daemons.web.s3.listing import EMPTY_MD5, is_marker
from hdfsd.daemons.web.s3.names import path_of
from hdfsd.daemons.web.s3.payload import OBJECT_BYTES_MAX
from hdfsd.daemons.web.s3.reads import source_of
from hdfsd.daemons.web.s3.records import Record, Status, headers_to_store
from hdfsd.daemons.web.s3.removal import delete_file, prune
from hdfsd.daemons.web.s3.staging import (
    ATTEMPTS,
    first_mode_for,
    is_private,
    marker_with_data,
    nearest_directory,
    publish,
    replaced_by,
)
from hdfsd.daemons.web.s3.tree import Tree, is_directory, is_file

DELETIONS_MAX, DELETIONS_AT_ONCE = 1000, 32


async def put_object(asked: Asked) -> HttpResponse:
    digests = Digests(asked.payload.algorithm)
    await _store(asked, asked.payload.pieces(digests), digests, headers_to_store(asked.headers))
    return HttpResponse(200, digest_headers(digests))


def digest_headers(digests: Digests) -> dict[str, str]:
    checksum = digests.checksum
    return {"ETag": f'"{digests.md5.hexdigest()}"', **(checksum.headers() if checksum else {})}


async def copy_object(asked: Asked) -> HttpResponse:
    directive = asked.headers.get("x-amz-metadata-directive", "COPY")
    if directive not in ("COPY", "REPLACE"):
        raise S3Error("InvalidArgument", "x-amz-metadata-directive must be COPY or REPLACE")
    source = await source_of(asked)
    if directive == "COPY" and source.path == asked.path:
        raise S3Error("InvalidRequest", "A copy of an object to itself must replace its metadata")
    record = source.record
    headers = dict(record.headers) if directive == "COPY" else headers_to_store(asked.headers)
    named = asked.headers.get("x-amz-checksum-algorithm")
    kept = record.checksum.algorithm if record.checksum else None
    digests = Digests(algorithm_named(named) if named else kept)
    length = copied_length(source.content.length)
    async with aclosing(digested(source.pieces(0, length), digests)) as pieces:
        modified_ms = await _store(asked, pieces, digests, headers, source.status)
    return copy_result("CopyObjectResult", digests, modified_ms)


def copied_length(length: int) -> int:
    if length > OBJECT_BYTES_MAX:
        raise S3Error("InvalidRequest", f"Copy more than {OBJECT_BYTES_MAX} bytes in several parts")
    return length


async def digested(pieces: AsyncGenerator[bytes], digests: Digests) -> AsyncGenerator[bytes]:
    async with aclosing(pieces):
        async for piece in pieces:
            digests.update(piece)
            yield piece


def copy_result(name: str, digests: Digests, modified_ms: int) -> HttpResponse:
    content = {"ETag": f'"{digests.md5.hexdigest()}"', "LastModified": time_text(modified_ms)}
    return document(name, content | (digests.checksum.fields() if digests.checksum else {}))


async def closed_status(tree: Tree, path: str) -> Status:
    if (status := await tree.status(path)) is None:
        raise FileNotFound(f"Another client has removed the upload {path}")
    return status


async def _store(
    asked: Asked,
    pieces: AsyncIterator[bytes],
    digests: Digests,
    headers: dict[str, str],
    *sources: Status,
) -> int:
    """Writes and publishes an object, and returns its time. `pieces` must feed the digests."""
    if asked.key.endswith("/"):
        return await _store_marker(asked, pieces, headers)
    tree, target, staging = asked.tree, asked.target, asked.staging
    for _ in range(ATTEMPTS):
        try:
            new = tree.new_file(first_mode_for(target, await replaced_by(target)), sources)
        except FileNotFound:  # Another write has just replaced the object.
            continue
        upload = await staging.begin(target)
        async with staging.discarding_on_error(target, upload):
            try:
                writer = await tree.files.create(upload.path, new)
            except FileNotFound:  # A deletion has just pruned the directory.
                await staging.forget(upload)
                continue
            await writer.receive(pieces)
            status = await closed_status(tree, upload.path)
            record = Record(headers, digests.md5.hexdigest(), digests.checksum)
            await tree.set_record(upload.path, status, record)
            await publish(target, upload.path)
        await staging.forget(upload)
        return status.modification_time
    raise S3Error("SlowDown", "Other requests keep changing this key or its directory")


async def _store_marker(asked: Asked, pieces: AsyncIterator[bytes], headers: dict[str, str]) -> int:
    async for _ in pieces:
        raise marker_with_data()
    tree, path = asked.tree, asked.path
    await nearest_directory(asked.target)
    old = await tree.status(path)
    exists = old is not None and is_directory(old) and await is_marker(tree, old)
    check_write(asked.headers, f'"{EMPTY_MD5}"' if exists else None)
    private = is_private(asked.headers)
    try:
        await tree.make_directory(path, 0o700 if private else None, parents=True)
    except FileAlreadyExists:
        raise S3Error("InvalidRequest", "HDFS can't hold this key beside that object") from None
    if private and old is not None:
        await tree.set_mode(path, 0o700)
    await tree.set_attribute(path, Record(headers, EMPTY_MD5).encoded())
    return asked.now_ms


async def delete_object(asked: Asked) -> HttpResponse:
    if (emptied := await _delete(asked, asked.key)) is None:
        await asked.require_bucket()
    else:
        await prune(asked.tree, asked.bucket_path, emptied)
    return HttpResponse(204)


async def _delete(asked: Asked, key: str) -> str | None:
    """Deletes an object if it exists, and then returns the directory that may be empty now."""
    tree, path = asked.tree, path_of(asked.bucket_path, key)
    if (status := await tree.status(path)) is None:
        return None
    if key.endswith("/") and is_directory(status):
        if await is_marker(tree, status):
            await tree.remove_attribute(path)
        return path
    if key.endswith("/") or not is_file(status):
        return None
    await delete_file(tree, path, asked.now_ms)
    return posixpath.dirname(path)


async def delete_objects(asked: Asked) -> HttpResponse:
    keys, is_quiet = _deletions_in(asked.document)
    await asked.require_bucket()
    emptied: set[str] = set()
    failures: dict[str, S3Error] = {}
    remaining = iter(dict.fromkeys(keys))

    async def delete_some() -> None:
        for key in remaining:
            try:
                emptied.add(await _delete(asked, key) or "")
            except HdfsdError as error:
                failures[key] = s3_error(error)

    await asyncio.gather(*(delete_some() for _ in keys[:DELETIONS_AT_ONCE]))
    for path in sorted(emptied, reverse=True):
        with suppress(HdfsdError):  # The client must still learn which objects are gone.
            await prune(asked.tree, asked.bucket_path, path)
    content = {
        "Deleted": [{"Key": key} for key in keys if key not in failures and not is_quiet],
        "Error": [{"Key": k, "Code": v.code, "Message": str(v)} for k, v in failures.items()],
    }
    return document("DeleteResult", content)


def _deletions_in(body: bytes) -> tuple[list[str], bool]:
    keys, is_quiet = [], False
    for name, child in documents.children(body, "Delete", ("Object", "Quiet")):
        if name == "Quiet":
            is_quiet = (child.text or "").strip().lower() == "true"
            continue
        fields = documents.fields(child, ("Key", "VersionId"))
        if fields.get("VersionId", "null") != "null":
            raise not_implemented("versions of objects")
        keys.append(fields.get("Key", ""))
    if not 0 < len(keys) <= DELETIONS_MAX:
        raise documents.malformed(f"it must name 1 to {DELETIONS_MAX} objects")
    return keys, is_quiet
