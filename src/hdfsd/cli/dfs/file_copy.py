"""Adapter. The shell's options, names and messages for the copies that `hdfsd.copying` makes."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.paths import RESERVED_RAW as RAW
from hdfsd.base.paths import ZONE_XATTR
from hdfsd.cli.common.paths_and_commands import Item, PathError
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.copying.attributes import HandleAttributes, xattrs_of
from hdfsd.copying.handles import ShellHandle, handle_of
from hdfsd.copying.replacement import prefetched, write_copy
from hdfsd.copying.rules import Kept, Rules
from hdfsd.fs import local_checksums
from hdfsd.fs.filesystems import HdfsFileSystem, LocalFileSystem

COPYING_SUFFIX = "._COPYING_"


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


def write_file(
    chunks: Iterator[bytes], target: Item, options: CopyOptions, source: Item | None = None
) -> None:
    """Writes the chunks to the target, with the raw xattrs of their source. If that fails, it
    deletes the partial file."""
    if target.exists and (target.is_directory or not options.overwrite):
        raise PathError(target.text, "File exists")
    written = final = ShellHandle(target.filesystem, target.path)
    # A target with the source's time may be the source itself under another address.
    may_be_source = (
        source and target.status and source.need().modified_ms == target.status.modified_ms
    )
    if may_be_source or not options.direct:
        written = ShellHandle(target.filesystem, target.path + COPYING_SUFFIX)
        if source and written.path.endswith(f"/{source.need().name}"):
            written.path += COPYING_SUFFIX  # The temporary file must not replace the source.
    elif target.exists:
        chunks = prefetched(chunks)
    flags = FLAGS["OVERWRITE"] if options.overwrite or not options.direct else 0
    new = NewFile(flags | (FLAGS["LAZY_PERSIST"] if options.lazy_persist else 0), 0o666, 0o666)
    key = _attributes(source, written).apply if source and source.path.startswith(RAW) else None
    # Without its key, a file reads as ciphertext, so the key precedes the data. WebHDFS may create
    # the file only when the data arrives.
    begin = key if isinstance(target.filesystem, HdfsFileSystem) else None
    write_copy(chunks, new, written, final, begin=begin, finish=key, overwrite=options.overwrite)
    if options.with_checksums and isinstance(target.filesystem, LocalFileSystem):
        local_checksums.write(target.path)


def keep_attributes(source: Item, target: Item, kept: Collection[Attribute]) -> None:
    """Gives the target the attributes of its source, other than the raw xattrs."""
    if letters := "".join(one.value for one in kept):
        _attributes(source, target, letters.replace("o", "ug")).impose()


def prepare_directory(source: Item, target: Item) -> None:
    """Gives a directory the raw xattrs of its source. This must precede the copies into it, because
    only files in a zone can have keys. Raises PathError if older entries would change zones."""
    if source.path.startswith(RAW):
        handles = (handle_of(one.filesystem, one.path) for one in (source, target))
        zone, present = (xattrs_of(one).get(f"raw.{ZONE_XATTR}") for one in handles)
        if zone not in (None, present) and target.children():
            reason = "Directory is not empty, so it can't become a copy of an encryption zone"
            raise PathError(target.text, reason)
        _attributes(source, target).prepare_directory()


def _attributes(source: Item, target: Item | ShellHandle, letters: str = "") -> HandleAttributes:
    old, new = (handle_of(one.filesystem, one.path) for one in (source, target))
    rules = Rules(kept=frozenset(map(Kept, letters)))
    return HandleAttributes(rules, old, source.need(), new, is_raw=source.path.startswith(RAW))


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
