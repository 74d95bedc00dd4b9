"""Driver. The operations on buckets, and the listings of their objects."""

from __future__ import annotations

from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Callable
from contextlib import aclosing, suppress
from typing import Any
from urllib.parse import quote

from hdfsd.base.errors import PathIsNotEmptyDirectory
from hdfsd.base.ports.http import HttpResponse
from hdfsd.daemons.web.s3 import documents, listing
from hdfsd.daemons.web.s3.asked import Asked
from hdfsd.daemons.web.s3.documents import document, time_text
from hdfsd.daemons.web.s3.errors import S3Error
from hdfsd.daemons.web.s3.listing import Entry
from hdfsd.daemons.web.s3.names import check_new_bucket, is_bucket
from hdfsd.daemons.web.s3.removal import is_plain, remove_if_plain
from hdfsd.daemons.web.s3.staging import is_private
from hdfsd.daemons.web.s3.tree import Tree, is_directory, name_of

PAGE_MAX = 1000
BUCKETS_MAX = 10_000


def owner(user: str) -> dict[str, str]:
    return {"ID": user, "DisplayName": user}


async def list_buckets(asked: Asked) -> HttpResponse:
    prefix, after = asked.query.get("prefix", ""), _continued_after(asked) or ""
    count = min(asked.number("max-buckets", BUCKETS_MAX), BUCKETS_MAX) or 1
    found = [
        {"Name": name, "CreationDate": time_text(row.modification_time)}
        async for row in asked.tree.children(asked.root or "/")
        if is_directory(row) and is_bucket(name := name_of(row))
        if name.startswith(prefix) and name > after
    ]
    found.sort(key=lambda bucket: bucket["Name"])
    content = {
        "Owner": owner(asked.tree.user),
        "Buckets": {"Bucket": found[:count]},
        "ContinuationToken": _token(found[count - 1]["Name"]) if found[count:] else None,
        "Prefix": prefix or None,
    }
    return document("ListAllMyBucketsResult", content)


async def create_bucket(asked: Asked) -> HttpResponse:
    if (found := await asked.tree.status(asked.bucket_path)) is not None:
        is_own = is_directory(found) and found.owner == asked.tree.user
        code = "BucketAlreadyOwnedByYou" if is_own else "BucketAlreadyExists"
        raise S3Error(code, f"{asked.bucket_path} exists")
    check_new_bucket(asked.bucket)
    if asked.document:
        known = ("LocationConstraint",)
        for _, place in documents.children(asked.document, "CreateBucketConfiguration", known):
            if place.text not in (None, asked.region):
                rule = "A bucket lies in whichever region a request is signed for"
                raise S3Error("InvalidLocationConstraint", f"{rule}, here {asked.region}")
    mode = 0o700 if is_private(asked.headers) else None
    # S3's users expect a new bucket to be private, so only a default ACL of the root can open it.
    await asked.tree.make_directory(asked.bucket_path, mode, parents=False, umask=0o077)
    return HttpResponse(200, {"Location": f"/{asked.bucket}"})


async def head_bucket(asked: Asked) -> HttpResponse:
    await asked.require_bucket()
    await asked.tree.require(asked.bucket_path, "EXECUTE")
    return HttpResponse(200, {"x-amz-bucket-region": asked.region})


async def get_bucket_location(asked: Asked) -> HttpResponse:
    await asked.require_bucket()
    return document("LocationConstraint", "" if asked.region == "us-east-1" else asked.region)


async def delete_bucket(asked: Asked) -> HttpResponse:
    tree, path, status = asked.tree, asked.bucket_path, await asked.require_bucket()
    if await _page(asked, "", 1, delimiter="") != ([], False):
        raise S3Error("BucketNotEmpty", "The bucket that you tried to delete is not empty")
    await tree.require(asked.root or "/", "WRITE")
    # `is_plain` refuses an unusual mode. That must not apply to the caller's own bucket, or to 700,
    # which every new bucket has.
    is_usual = status.owner == tree.user or status.permission.perm == 0o700
    if is_usual and not status.flags & status.HAS_ACL:
        status.permission.perm = 0o777 & ~tree.settings.umask
    status.owner = tree.user  # An empty bucket of another user may be deleted too.
    if await is_plain(tree, path, status):
        await _remove_directories(tree, path)
        with suppress(PathIsNotEmptyDirectory):
            await tree.delete(path)
            return HttpResponse(204)
    raise S3Error(
        "BucketNotEmpty",
        f"{path} has unfinished uploads, a trash, or a directory with its own access rights, quota"
        " or policy. Abort the uploads, or delete the bucket through HDFS",
    )


async def _remove_directories(tree: Tree, top: str) -> None:
    """Removes the empty directories below `top` that HDFS's clients have left."""
    found = [top]
    for path in found:
        found += [
            f"{path}/{name_of(row)}" async for row in tree.children(path) if is_directory(row)
        ]
    for path in reversed(found[1:]):
        await remove_if_plain(tree, path)


async def list_objects(asked: Asked) -> HttpResponse:
    encode, marker = encoder(asked), asked.query.get("marker", "")
    content, last = await _listed(asked, marker, has_owners=True)
    content |= {"Marker": encode(marker), "NextMarker": last and encode(last)}
    return document("ListBucketResult", content)


async def list_objects_v2(asked: Asked) -> HttpResponse:
    query = asked.query
    if query["list-type"] != "2":
        raise S3Error("InvalidArgument", "list-type must be 2")
    start = query.get("start-after")
    has_owners = query.get("fetch-owner", "").lower() == "true"
    content, last = await _listed(asked, _continued_after(asked) or start or "", has_owners)
    content |= {
        "KeyCount": len(content["Contents"]) + len(content["CommonPrefixes"]),
        "StartAfter": start and encoder(asked)(start),
        "ContinuationToken": query.get("continuation-token"),
        "NextContinuationToken": last and _token(last),
    }
    return document("ListBucketResult", content)


def _token(key: str) -> str:
    return urlsafe_b64encode(key.encode()).decode()


def _continued_after(asked: Asked) -> str:
    token = asked.query.get("continuation-token", "")
    with suppress(ValueError):
        if _token(key := urlsafe_b64decode(token).decode()) == token:
            return key
    raise S3Error("InvalidArgument", "The continuation token is not one of this gateway")


def encoder(asked: Asked) -> Callable[[str], str]:
    """Returns the function that encodes the keys of a listing. Raises S3Error."""
    if asked.query.get("encoding-type", "url") != "url":
        raise S3Error("InvalidArgument", "encoding-type must be url")
    return quote if "encoding-type" in asked.query else str


async def _page(asked: Asked, after: str, count: int, delimiter: str) -> tuple[list[Entry], bool]:
    """Returns the next entries, and whether more follow."""
    found: list[Entry] = []
    prefix = asked.query.get("prefix", "")
    walk = listing.entries(asked.tree, asked.bucket_path, prefix, after, delimiter)
    async with aclosing(walk):
        async for entry in walk:
            if len(found) == count:
                return found, count > 0
            found.append(entry)
    return found, False


async def _listed(asked: Asked, after: str, has_owners: bool) -> tuple[dict[str, Any], str | None]:
    """Returns the elements that both kinds of listing have, and the last key if more follow."""
    encode, delimiter = encoder(asked), asked.query.get("delimiter", "")
    count = min(asked.number("max-keys", PAGE_MAX), PAGE_MAX)
    found, has_more = await _page(asked, after, count, delimiter)
    if not found:
        await asked.require_bucket()
    objects = [(key, status) for key, status in found if status is not None]
    etags = await asked.etags.of(asked.tree, [status for _, status in objects])
    content = {
        "Name": asked.bucket,
        "Prefix": encode(asked.query.get("prefix", "")),
        "MaxKeys": count,
        "Delimiter": encode(delimiter) or None,
        "EncodingType": asked.query.get("encoding-type"),
        "IsTruncated": has_more,
        "Contents": [
            {
                "Key": encode(key),
                "LastModified": time_text(status.modification_time),
                "ETag": etag,
                "Size": status.length,
                "Owner": owner(status.owner) if has_owners else None,
                "StorageClass": "STANDARD",
            }
            for (key, status), etag in zip(objects, etags, strict=True)
        ],
        "CommonPrefixes": [{"Prefix": encode(key)} for key, status in found if status is None],
    }
    return content, found[-1].key if has_more else None
