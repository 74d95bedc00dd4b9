"""Adapter. Copies one file under a temporary name first, so that a failed or interrupted copy
leaves nothing under the final name."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from enum import Enum
from functools import partial

from hdfsd.base.errors import HdfsdError
from hdfsd.base.paths import ZONE_XATTR
from hdfsd.cli.common.paths_and_commands import Item, PathError
from hdfsd.cli.dfs.file_attributes import attributes_of
from hdfsd.fs import local_checksums
from hdfsd.fs.filesystems import HdfsFileSystem, LocalFileSystem
from hdfsd.fs.zones import plain_zone
from hdfsd.wire.messages import xattr

COPYING_SUFFIX = "._COPYING_"
RAW = "/.reserved/raw"
"""The path below which files show the attributes and bytes that encryption zones hide."""


class Attribute(Enum):
    """An attribute that a copy can keep, with its letter in `-ptopax`."""

    TIMES = "t"
    OWNER = "o"
    PERMISSION = "p"
    ACL = "a"
    XATTRS = "x"


PLAIN_ATTRIBUTES = frozenset({Attribute.TIMES, Attribute.OWNER, Attribute.PERMISSION})
"""The attributes that a plain `-p` keeps."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CopyOptions:
    overwrite: bool = False
    direct: bool = False
    """Whether to write to the target itself, not to a temporary file beside it."""
    lazy_persist: bool = False
    """Whether the file gets one replica, which a DataNode may acknowledge before it is on disk."""
    verify: bool = True
    """Whether to verify the checksums of the source."""
    with_checksums: bool = False
    """Whether each local file gets a checksum file beside it, as in Hadoop's LocalFileSystem."""
    kept: frozenset[Attribute] = frozenset()


class _Chunks:
    """The data of a copy, with a record of whether the target has been opened for it."""

    def __init__(self, chunks: Iterator[bytes]) -> None:
        self.were_asked_for = False
        self._chunks = chunks

    def __iter__(self) -> Iterator[bytes]:
        self.were_asked_for = True
        yield from self._chunks


def write_file(
    chunks: Iterator[bytes], target: Item, options: CopyOptions, source: Item | None = None
) -> None:
    """Writes the chunks to the target, with the raw xattrs of their source. If that fails, it
    deletes the partial file."""
    if target.exists and (target.is_directory or not options.overwrite):
        raise PathError(target.text, "File exists")
    written = target if options.direct else target.sibling(COPYING_SUFFIX)
    give_key = partial(_set_xattrs, written, _raw_xattrs(source) if source else [])
    # Without its key, a file reads as ciphertext, so the key precedes the data. WebHDFS may create
    # the file only when the data arrives.
    is_key_first = isinstance(written.filesystem, HdfsFileSystem)
    data = _Chunks(_after(give_key, chunks) if is_key_first else chunks)
    try:
        _write(iter(data), written, options)
        if not is_key_first:
            give_key()
        if not options.direct:
            # Readers always find the old or the new file; Hadoop's shell deletes the old one first.
            target.filesystem.move(written.path, target.path, overwrite=options.overwrite)
    except BaseException:
        # With `direct`, an error before the first byte is about the file that was there before.
        if data.were_asked_for or not options.direct:
            # The deletion may fail too, for example in safe mode: report the first error.
            with contextlib.suppress(HdfsdError, OSError):
                target.filesystem.delete(written.path, False)
        raise
    if options.with_checksums and isinstance(target.filesystem, LocalFileSystem):
        local_checksums.write(target.path)


def _after(first: Callable[[], None], chunks: Iterator[bytes]) -> Iterator[bytes]:
    first()
    yield from chunks


def _write(chunks: Iterator[bytes], target: Item, options: CopyOptions) -> None:
    overwrite = options.overwrite or not options.direct
    target.filesystem.write(target.path, chunks, overwrite, lazy_persist=options.lazy_persist)


def keep_attributes(source: Item, target: Item, kept: Collection[Attribute]) -> None:
    """Gives the target the attributes of its source, other than the raw xattrs."""
    if not kept:
        return
    status, filesystem = source.need(), target.filesystem
    if Attribute.TIMES in kept:
        filesystem.set_times(target.path, status.modified_ms, status.accessed_ms)
    if Attribute.OWNER in kept:
        filesystem.set_owner(target.path, status.owner, status.group)
    if Attribute.PERMISSION in kept or Attribute.ACL in kept:
        filesystem.set_mode(target.path, status.mode)
    if Attribute.ACL in kept and status.has_acl:
        old, old_path = attributes_of(source, "open")
        new, new_path = attributes_of(target, "setAcl")
        new.set_acl(new_path, old.acl(old_path, status.mode))
    if Attribute.XATTRS in kept:
        _set_xattrs(target, [one for one in _xattrs(source) if not _is_raw(one)])


def prepare_directory(source: Item, target: Item) -> None:
    """Gives a directory the raw xattrs of its source. This must precede the copies into it, because
    only files in a zone can have keys. Raises PathError if older entries would change zones."""
    attributes = _raw_xattrs(source)
    for zone in (one for one in attributes if one.name == ZONE_XATTR):
        zone.value = plain_zone(zone.value)
        present = [plain_zone(one.value) for one in _raw_xattrs(target) if one.name == ZONE_XATTR]
        if zone.value in present:
            attributes = [one for one in attributes if one is not zone]
        elif target.children():
            raise PathError(
                target.text,
                "Directory is not empty, so it can't become a copy of an encryption zone",
            )
    _set_xattrs(target, attributes)


def _is_raw(attribute: xattr.XAttrProto) -> bool:
    return attribute.namespace == xattr.XAttrProto.RAW


def _raw_xattrs(item: Item) -> list[xattr.XAttrProto]:
    return list(filter(_is_raw, _xattrs(item))) if item.path.startswith(RAW) else []


def _xattrs(item: Item) -> list[xattr.XAttrProto]:
    attributes, path = attributes_of(item, "getXAttrs")
    return attributes.xattrs(path)


def _set_xattrs(item: Item, values: Collection[xattr.XAttrProto]) -> None:
    for value in values:
        attributes, path = attributes_of(item, "setXAttr")
        attributes.set_xattr(path, value)


def refuse_one_raw(source: Item, target: Item) -> None:
    """Raises PathError if only one of source and target is below /.reserved/raw."""
    from_raw, to_raw = source.path.startswith(RAW), target.path.startswith(RAW)
    if from_raw == to_raw:
        return
    way = f"from '{RAW}' to non '{RAW}'" if from_raw else f"from non '{RAW}' to '{RAW}'"
    named = source if from_raw else target
    raise PathError(
        f"'{named.uri}' copy {way}. Either both source and target must be in '{RAW}' or neither.",
        "Operation not supported",
    )
