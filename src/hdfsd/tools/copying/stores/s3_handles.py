"""Adapter. Paths in S3.

s3fs supplies the settings, the connections and the retries. Its methods for paths are not used,
because they parse names, hide keys, create buckets, and commit an upload whose source has failed.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator
from contextlib import closing, nullcontext, suppress
from itertools import chain
from typing import Any

import google_crc32c

from hdfsd.base.errors import HdfsdError, IOFault, RemoteFault
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.local_filesystem import CHUNK_BYTES
from hdfsd.client.new_file import NewFile
from hdfsd.tools.copying.handles import Handle, StrayKeys
from hdfsd.tools.copying.stores import object_keys, object_sums
from hdfsd.tools.copying.stores.fsspec_handles import FsspecHandle, library_errors, status_of
from hdfsd.tools.copying.stores.object_keys import prefix_of

S3_ROOTS = ("s3://", "s3a://")
Fields = dict[str, Any]


class S3Handle(FsspecHandle):
    writes_atomically = True

    def __init__(self, root: str, path: str) -> None:
        super().__init__(root, path)
        self._bucket = self._files.split_path(self.path)[0]
        self._key = self.path.lstrip("/")[len(self._bucket) + 1 :]
        self._crc = self._length = 0
        """The checksum and the length of the data that `write` has received."""

    @library_errors()
    def status(self) -> FileStatus | None:
        found = self._head(self._key) if self._key else None
        is_directory = False
        # A user may be allowed to read an object, but not to list its bucket.
        with suppress(PermissionError) if found else nullcontext():
            is_directory = self._has_entries(self._key) or not self._key
        if found and is_directory:
            raise self._stray({self._key: object_keys.AMBIGUOUS})
        return self._status(self._key, found) if found or is_directory else None

    def entries(self) -> Iterator[FileStatus]:
        with library_errors():
            pages = list(self._pages(self._key, Delimiter="/"))
            objects = {one["Key"]: one for page in pages for one in page.get("Contents", ())}
            prefixes = [one["Prefix"] for page in pages for one in page.get("CommonPrefixes", ())]
            if not (objects or prefixes):
                self._refuse_files_above()
        sizes = {key: one["Size"] for key, one in objects.items()}
        listing = object_keys.listing_of(self._key, sizes, prefixes)
        yield from (self._status(key, objects[key]) for key in listing.files)
        yield from (self._status(key, None) for key in listing.directories)
        if listing.strays:
            raise self._stray(listing.strays)

    def read(self, start: int = 0) -> Iterator[bytes]:
        with library_errors():
            found = self._call("head_object", self._key)
            for span in _ranges(start, found["ContentLength"], self._files.default_block_size):
                data = self._download(span, found.get("ETag"), self._files.retries)
                yield from (data[at : at + CHUNK_BYTES] for at in range(0, len(data), CHUNK_BYTES))

    def _download(self, span: str, version: str | None, attempts: int) -> bytes:
        from fsspec.asyn import sync

        async def content() -> bytes:
            with closing(reply["Body"]) as body:
                return bytes(await body.read())

        reply = self._call("get_object", self._key, Range=span)
        try:
            data: bytes = sync(self._files.loop, content)
        except Exception:
            if attempts <= 1:
                raise
            return self._download(span, version, attempts - 1)
        if reply.get("ETag") != version:
            raise IOFault(f"s3://{self.path} was replaced while it was read")
        return data

    def proves_equality(self, other: Handle) -> bool:
        # The comparison of CRCs meets the same errors, and reports them.
        with suppress(RemoteFault, OSError), library_errors():
            head = self._call("head_object", self._key)
            crc, tag = object_sums.noted_crc(head), object_sums.md5_tag_in(head)
            if isinstance(other, S3Handle):
                theirs = other._call("head_object", other._key)
                has_same_crc = crc is not None and crc == object_sums.noted_crc(theirs)
                return has_same_crc or (tag is not None and tag == object_sums.md5_tag_in(theirs))
            if crc is not None:
                return crc == other.crc(head["ContentLength"])
            if tag is not None:
                first = self._call("head_object", self._key, PartNumber=1) if "-" in tag else {}
                return tag == object_sums.tag_of(other.read(), first.get("ContentLength", 0))
        return False

    @library_errors()
    def write(self, chunks: Iterator[bytes], new: NewFile) -> None:
        parts = _parts(self._counted(chunks), size := self._part_bytes())
        if len(first := next(parts, b"")) < size:
            self._call(
                "put_object", self._key, Body=first, **self._note(object_sums.tag_of([first]))
            )
        else:
            self._assemble("upload_part", ({"Body": part} for part in chain([first], parts)))

    def _counted(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        self._crc = self._length = 0
        for chunk in chunks:
            self._crc = google_crc32c.extend(self._crc, chunk)
            self._length += len(chunk)
            yield chunk

    def _part_bytes(self) -> int:
        return object_keys.part_bytes(self.expected_length, self._files.default_block_size)

    def _note(self, tag: str) -> Fields:
        """Returns the metadata for the data that `write` has received, beside the user's own."""
        own = self._files.s3_additional_kwargs.get("Metadata", {})
        return {"Metadata": own | object_sums.note_of(self._crc, self._length, tag)}

    def _assemble(self, method: str, requests: Iterable[Fields], **fields: Any) -> None:
        """Creates the object from parts. After a failure, the old object stays."""
        begun = self._call("create_multipart_upload", self._key, **fields)
        upload = {"UploadId": begun["UploadId"]}
        parts = []
        try:
            for number, request in enumerate(requests, 1):
                reply = self._call(method, self._key, PartNumber=number, **upload, **request)
                reply = reply.get("CopyPartResult", reply)
                proofs = {name: reply[name] for name in ("ETag", "ChecksumSHA256") if name in reply}
                parts.append({"PartNumber": number, **proofs})
            whole = {"Parts": parts}
            self._call("complete_multipart_upload", self._key, MultipartUpload=whole, **upload)
        except BaseException:
            with suppress(Exception):
                self._call("abort_multipart_upload", self._key, **upload)
            raise

    @library_errors()
    def make_directory(self, mode: int = 0o777) -> None:
        self._refuse_files_above()

    @library_errors()
    def keep_directory(self) -> None:
        self._keep(self._key)

    def _keep(self, directory: str) -> None:
        if directory and not self._has_entries(directory):
            self._call("put_object", prefix_of(directory), Body=b"")
            if not self._has_entries(directory):
                # Some gateways, such as rclone, make a file of a marker.
                self._call("delete_object", prefix_of(directory))
                self._warn_of_lost(f"{self._bucket}/{directory}")

    def _refuse_files_above(self) -> None:
        for key in object_keys.ancestors(prefix_of(self._key)):
            with suppress(PermissionError):  # A user's rights may be limited to a prefix.
                if self._head(key):
                    raise HdfsdError(f"s3://{self._bucket}/{key} is not a directory")

    @library_errors()
    def move(self, target: Handle, *, overwrite: bool = False) -> None:
        """Renames the file that `write` has written. The same parts give the same ETag."""
        assert isinstance(target, S3Handle)
        source = {"CopySource": {"Bucket": self._bucket, "Key": self._key}}
        if self._length < (size := self._part_bytes()):
            target._call("copy_object", target._key, **source)
        else:
            note = self._note(object_sums.tag_in(self._call("head_object", self._key)))
            parts = ({**source, "CopySourceRange": span} for span in _ranges(0, self._length, size))
            target._assemble("upload_part_copy", parts, **note)
        self.discard()

    @library_errors()
    def discard(self) -> None:
        self._call("delete_object", self._key)

    @library_errors()
    def delete(self) -> None:
        if (status := self.status()) is None:
            # A gateway shows an empty directory only in the listing of its parent.
            self._call("delete_object", prefix_of(self._key))
            return
        if status.is_directory:
            for page in self._pages(self._key):
                for one in page.get("Contents", ()):
                    self._call("delete_object", one["Key"])
        else:
            self.discard()
        self._keep(posixpath.dirname(self._key))

    def _call(self, method: str, key: str, **fields: Any) -> Any:
        if problem := object_keys.key_problem(key):
            raise self._stray({key: problem})
        return self._files.call_s3(
            method, self._files.req_kw, Bucket=self._bucket, Key=key, **fields
        )

    def _head(self, key: str) -> Fields | None:
        with suppress(FileNotFoundError):
            found = self._call("head_object", key)
            return {**found, "Size": found["ContentLength"]}
        return None

    def _pages(self, directory: str, **fields: Any) -> Iterator[Fields]:
        fields |= {"Bucket": self._bucket, "Prefix": prefix_of(directory)}
        while True:
            try:
                page = self._files.call_s3("list_objects_v2", self._files.req_kw, **fields)
            except FileNotFoundError:
                raise HdfsdError(f"The bucket {self._bucket} does not exist") from None
            yield page
            if not page.get("IsTruncated"):
                return
            fields["ContinuationToken"] = page["NextContinuationToken"]

    def _has_entries(self, directory: str) -> bool:
        """Returns whether a directory has an entry or a marker."""
        pages = self._pages(directory, Delimiter="/", MaxKeys=1)
        return any(page.get("Contents") or page.get("CommonPrefixes") for page in pages)

    def _status(self, key: str, file: Fields | None) -> FileStatus:
        info = {**file, "type": "file", "size": file["Size"]} if file else {"type": "directory"}
        return status_of({**info, "name": f"{self._bucket}/{key}"})

    def _stray(self, reasons: dict[str, str]) -> StrayKeys:
        named = (f"the key {key!r} {reason}" for key, reason in sorted(reasons.items()))
        return StrayKeys(f"In the bucket {self._bucket}, {'; '.join(named)}")


def _ranges(start: int, end: int, size: int) -> Iterator[str]:
    return (f"bytes={at}-{min(at + size, end) - 1}" for at in range(start, end, size))


def _parts(chunks: Iterator[bytes], size: int) -> Iterator[bytes]:
    """Yields the data in pieces of exactly this size, except for the last piece."""
    held = bytearray()
    for chunk in chunks:
        held += chunk
        while len(held) >= size:
            part, held = bytes(memoryview(held)[:size]), held[size:]
            yield part
    if held:
        yield bytes(held)
