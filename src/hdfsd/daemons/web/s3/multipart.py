"""Driver. The operations of multipart uploads.

An upload is a hidden directory of parts (`staging`). Its completion joins them into the file
`whole.ETAG.RANDOM` in that directory, and then publishes that file. Such a file is either empty or
complete, and no name is used twice. So a client can repeat a completion at any gateway, even while
an earlier attempt still runs.
"""

from __future__ import annotations

import json
import posixpath
import re
import secrets
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import aclosing, suppress
from dataclasses import asdict, dataclass, replace
from typing import Any

from hdfsd.base import errors
from hdfsd.base.ports.http import HttpResponse
from hdfsd.client.new_file import NewFile
from hdfsd.client.own_names import S3_ATTRIBUTE
from hdfsd.daemons.web.s3 import checksums, parts
from hdfsd.daemons.web.s3.asked import Asked
from hdfsd.daemons.web.s3.buckets import PAGE_MAX, encoder, owner
from hdfsd.daemons.web.s3.checksums import Digests
from hdfsd.daemons.web.s3.documents import document, time_text
from hdfsd.daemons.web.s3.errors import S3Error
from hdfsd.daemons.web.s3.reads import SOURCE, source_of
from hdfsd.daemons.web.s3.records import Record, Status, headers_to_store, version_of
from hdfsd.daemons.web.s3.removal import prune
from hdfsd.daemons.web.s3.staging import (
    UPLOAD_ID,
    Upload,
    first_mode_for,
    is_private,
    marker_with_data,
    publish,
    replaced_by,
)
from hdfsd.daemons.web.s3.tree import Tree, is_file, name_of
from hdfsd.daemons.web.s3.writes import (
    closed_status,
    copied_length,
    copy_result,
    digest_headers,
    digested,
)
from hdfsd.protocol.wire.messages import client_namenode

UPLOADS_MAX = 10_000
"""The number of unfinished uploads that one user may have in one bucket."""


@dataclass(frozen=True, slots=True)
class Plan:
    """A plan keeps the options that began a multipart upload. The upload's note stores it."""

    key: str
    directory: str
    started_ms: int
    headers: dict[str, str]
    is_private: bool
    algorithm: str | None
    kind: str | None


def _no_such_upload() -> S3Error:
    return S3Error("NoSuchUpload", "The upload does not exist; it may have ended or expired")


async def _plan_in(asked: Asked, note: str) -> Plan | None:
    with suppress(errors.FileNotFound):
        if stored := (await asked.staging.own.attributes(note)).get(S3_ATTRIBUTE):
            return Plan(**json.loads(stored))
    return None


async def _upload_of(asked: Asked) -> tuple[Upload, Plan]:
    """Returns the upload that a request names. Users find only their own. Raises S3Error."""
    upload_id = asked.query["uploadId"]
    note = f"{asked.staging.notes_of(asked.tree.user, asked.bucket_path)}/{upload_id}"
    plan = await _plan_in(asked, note) if UPLOAD_ID.fullmatch(upload_id) else None
    if plan is None or plan.key != asked.key:
        await asked.require_bucket()
        raise _no_such_upload()
    return Upload(upload_id, plan.directory, note), plan


async def create_multipart_upload(asked: Asked) -> HttpResponse:
    tree, target, staging, headers = asked.tree, asked.target, asked.staging, asked.headers
    if asked.key.endswith("/"):
        raise marker_with_data()
    algorithm, kind = headers.get("x-amz-checksum-algorithm"), headers.get("x-amz-checksum-type")
    if algorithm or kind:
        algorithm = checksums.algorithm_named(algorithm or "without an algorithm")
        kind = checksums.kind_for(algorithm, kind)
    stored, private = headers_to_store(headers), is_private(headers)
    notes = await staging.own.status(staging.notes_of(tree.user, asked.bucket_path))
    if notes is not None and notes.childrenNum >= UPLOADS_MAX:
        raise S3Error("SlowDown", f"You have {UPLOADS_MAX} unfinished uploads here: abort some")
    mode = first_mode_for(target, await replaced_by(target))
    upload = await staging.begin(target)
    plan = Plan(asked.key, upload.directory, asked.now_ms, stored, private, algorithm, kind)
    async with staging.discarding_on_error(target, upload):
        # Readers of the object may enter this directory, because their `du` would otherwise fail.
        await tree.make_directory(upload.path, mode and mode | (mode & 0o444) >> 2, parents=False)
        encoded = json.dumps(asdict(plan), ensure_ascii=False).encode()
        await staging.own.set_attribute(upload.note, encoded)
    content = {"Bucket": asked.bucket, "Key": asked.key, "UploadId": upload.upload_id}
    response = document("InitiateMultipartUploadResult", content)
    if algorithm and kind:
        about = {"x-amz-checksum-algorithm": algorithm.upper(), "x-amz-checksum-type": kind}
        return replace(response, headers={**response.headers, **about})
    return response


def _part_number(asked: Asked) -> int:
    if not 1 <= (number := asked.number("partNumber", 0)) <= parts.PARTS_MAX:
        raise S3Error("InvalidArgument", f"partNumber must be from 1 to {parts.PARTS_MAX}")
    return number


async def upload_part(asked: Asked) -> HttpResponse:
    number, sent = _part_number(asked), asked.payload.algorithm
    upload, plan = await _upload_of(asked)
    if plan.algorithm and sent not in (None, plan.algorithm):
        raise S3Error("InvalidRequest", f"This upload has checksums with {plan.algorithm.upper()}")
    digests = Digests(plan.algorithm or sent)
    written = await _write(asked.tree, upload, asked.payload.pieces(digests), asked.tree.new_file())
    await asked.tree.rename(
        written, f"{upload.path}/{parts.name_for(number, digests)}", overwrite=True
    )
    return HttpResponse(200, digest_headers(digests))


async def upload_part_copy(asked: Asked) -> HttpResponse:
    number = _part_number(asked)
    upload, plan = await _upload_of(asked)
    source, digests = await source_of(asked), Digests(plan.algorithm)
    start, end = 0, source.content.length
    if (text := asked.headers.get(f"{SOURCE}-range")) is not None:
        found = re.fullmatch(r"bytes=([0-9]{1,18})-([0-9]{1,18})", text)
        if found is None or not int(found[1]) <= int(found[2]) < end:
            raise S3Error("InvalidArgument", f"The range must be bytes=FIRST-LAST, below {end}")
        start, end = int(found[1]), int(found[2]) + 1
    copied_length(end - start)
    async with aclosing(digested(source.pieces(start, end), digests)) as pieces:
        written = await _write(
            asked.tree, upload, pieces, asked.tree.new_file(None, [source.status])
        )
    await asked.tree.rename(
        written, f"{upload.path}/{parts.name_for(number, digests)}", overwrite=True
    )
    return copy_result("CopyPartResult", digests, asked.now_ms)


def _unused_path(upload: Upload, stem: str) -> str:
    return f"{upload.path}/{stem}{secrets.token_hex(8)}"


async def _write(
    tree: Tree, upload: Upload, pieces: AsyncIterator[bytes] | None, new: NewFile
) -> str:
    """Writes a file of an upload under a random name, and returns its path."""
    path = _unused_path(upload, "new.")
    try:
        writer = await tree.files.create(path, new)
    except errors.FileNotFound:
        raise _no_such_upload() from None
    await (writer.complete() if pieces is None else writer.receive(pieces))
    return path


async def _files_of(tree: Tree, upload: Upload) -> list[Status]:
    rows = [row async for row in tree.children(upload.path)]
    if not rows and await tree.status(upload.path) is None:
        raise _no_such_upload()
    return rows


async def complete_multipart_upload(asked: Asked) -> HttpResponse:
    listed = parts.listed_in(asked.document)
    md5 = parts.md5_of(listed)
    try:
        record = await _completed(asked, md5) or await _complete(asked, listed, md5)
    except errors.HdfsdError:
        if (of_another_attempt := await _completed(asked, md5)) is None:
            raise
        record = of_another_attempt
    content = {"Bucket": asked.bucket, "Key": asked.key, "ETag": f'"{md5}"'}
    if record.checksum is not None:
        content |= {**record.checksum.fields(), "ChecksumType": record.checksum.kind}
    return document("CompleteMultipartUploadResult", content)


async def _completed(asked: Asked, md5: str) -> Record | None:
    """Returns the object's record if an earlier attempt of this request has published it."""
    status = await asked.tree.status(asked.path)
    with suppress(errors.AccessControl, errors.FileNotFound):
        if status is not None and is_file(status):
            record = await asked.tree.record(status)
            wanted = asked.query["uploadId"], md5, version_of(status)
            if (record.upload, record.md5, record.version) == wanted:
                with suppress(S3Error):
                    await asked.staging.discard(asked.tree, (await _upload_of(asked))[0].note)
                return record
    return None


async def _complete(asked: Asked, listed: Sequence[parts.Listed], md5: str) -> Record:
    tree, (upload, plan) = asked.tree, await _upload_of(asked)
    private = {"x-amz-acl": "private"} if plan.is_private else {}
    target = asked.target._replace(headers={**asked.headers, **private})
    mode = first_mode_for(target, await replaced_by(target))
    rows, stem = await _files_of(tree, upload), f"whole.{md5}."
    if joined := [row for row in rows if row.length and name_of(row).startswith(stem)]:
        whole, record = f"{upload.path}/{name_of(joined[0])}", await tree.record(joined[0])
    else:
        whole = _unused_path(upload, stem)
        chosen = parts.chosen(listed, parts.parts_among(rows))
        checksum = parts.checksum_of(chosen, plan.algorithm, plan.kind, asked.headers)
        record = Record(plan.headers, md5, checksum, upload=upload.upload_id)
        sources = [f"{upload.path}/{name_of(part.status)}" for part in chosen if part.status.length]
        new = tree.new_file(mode, [part.status for part in chosen])
        await _join(tree, upload, sources, whole, record, new)
    await tree.set_record(whole, await closed_status(tree, whole), record)
    await publish(target, whole)
    with suppress(errors.HdfsdError):  # What stays behind expires.
        await asked.staging.discard(tree, upload.note)
    return record


async def _join(
    tree: Tree, upload: Upload, sources: list[str], whole: str, record: Record, new: NewFile
) -> None:
    """Joins the parts into `whole`, which stays empty until it is complete. The record is stored
    first, because a repeated completion can't compute it once the parts are gone."""

    async def create(pieces: AsyncIterator[bytes] | None) -> None:
        written = await _write(tree, upload, pieces, new)
        await tree.set_attribute(written, record.encoded())
        await tree.rename(written, whole, overwrite=True)

    await create(None)
    try:
        if sources:
            await tree.call("concat", client_namenode.ConcatRequestProto(trg=whole, srcs=sources))
    except errors.HadoopIllegalArgument, errors.SnapshotFault:
        # HDFS joins no files of an encryption zone or a snapshot, and none of different layouts.
        async with aclosing(_contents(tree, sources)) as pieces:
            await create(pieces)


async def _contents(tree: Tree, paths: Sequence[str]) -> AsyncGenerator[bytes]:
    for path in paths:
        async with aclosing((await tree.files.open(path)).pieces) as pieces:
            async for piece in pieces:
                yield piece


async def abort_multipart_upload(asked: Asked) -> HttpResponse:
    upload, _ = await _upload_of(asked)
    await asked.staging.discard(asked.tree, upload.note)
    await prune(asked.tree, asked.bucket_path, posixpath.dirname(asked.path))
    return HttpResponse(204)


def _about(asked: Asked, plan: Plan, upload_id: str) -> dict[str, Any]:
    return {
        "Key": encoder(asked)(plan.key),
        "UploadId": upload_id,
        "Initiator": owner(asked.tree.user),
        "Owner": owner(asked.tree.user),
        "StorageClass": "STANDARD",
        "ChecksumAlgorithm": plan.algorithm and plan.algorithm.upper(),
        "ChecksumType": plan.kind,
    }


async def list_parts(asked: Asked) -> HttpResponse:
    upload, plan = await _upload_of(asked)
    after, count = (
        asked.number("part-number-marker", 0),
        min(asked.number("max-parts", PAGE_MAX), PAGE_MAX),
    )
    stored = parts.parts_among(await _files_of(asked.tree, upload))
    found = [stored[number] for number in sorted(stored) if number > after]
    content = {
        "Bucket": asked.bucket,
        **_about(asked, plan, upload.upload_id),
        "PartNumberMarker": after,
        "NextPartNumberMarker": max((part.number for part in found[:count]), default=after),
        "MaxParts": count,
        "IsTruncated": 0 < count < len(found),
        "Part": [
            {
                "PartNumber": part.number,
                "LastModified": time_text(part.status.modification_time),
                "ETag": f'"{part.md5}"',
                "Size": part.status.length,
                **(part.checksum.fields() if part.checksum else {}),
            }
            for part in found[:count]
        ],
    }
    return document("ListPartsResult", content)


async def list_multipart_uploads(asked: Asked) -> HttpResponse:
    await asked.require_bucket()
    encode, count = encoder(asked), min(asked.number("max-uploads", PAGE_MAX), PAGE_MAX)
    names = ("prefix", "delimiter", "key-marker", "upload-id-marker")
    prefix, delimiter, after_key, after_id = (asked.query.get(name, "") for name in names)
    notes = asked.staging.notes_of(asked.tree.user, asked.bucket_path)
    found: dict[tuple[str, str], Plan | None] = {}
    async for note in asked.staging.own.children(notes):
        plan = await _plan_in(asked, f"{notes}/{name_of(note)}")
        if plan is not None and plan.key.startswith(prefix):
            if delimiter and (at := plan.key.find(delimiter, len(prefix))) >= 0:
                found[plan.key[: at + len(delimiter)], ""] = None
            else:
                found[plan.key, name_of(note)] = plan
    # Without an id, the marker skips all uploads of its key: each id sorts before "~".
    places = sorted(place for place in found if place > (after_key, after_id or "~"))
    shown = [(*place, found[place]) for place in places[:count]]
    last_key, last_id, _ = shown[-1] if shown else ("", "", None)
    content = {
        "Bucket": asked.bucket,
        "KeyMarker": encode(after_key),
        "UploadIdMarker": after_id,
        "NextKeyMarker": encode(last_key),
        "NextUploadIdMarker": last_id,
        "Prefix": encode(prefix),
        "Delimiter": encode(delimiter) or None,
        "MaxUploads": count,
        "EncodingType": asked.query.get("encoding-type"),
        "IsTruncated": 0 < count < len(places),
        "Upload": [
            _about(asked, plan, upload_id) | {"Initiated": time_text(plan.started_ms)}
            for _, upload_id, plan in shown
            if plan is not None
        ],
        "CommonPrefixes": [{"Prefix": encode(key)} for key, _, plan in shown if plan is None],
    }
    return document("ListMultipartUploadsResult", content)
