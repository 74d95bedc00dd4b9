"""Core. What a name directory lacks that others have, and what it has left over."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import files

UNFINISHED_IMAGE = "fsimage.ckpt"


@dataclass(frozen=True, slots=True)
class Differences:
    missing: tuple[tuple[str, str], ...]
    """The names of the missing files, each with the directory to copy it from."""
    surplus: tuple[str, ...]


def image_differences(others: Mapping[str, Iterable[str]], own: Iterable[str]) -> Differences:
    """Compares a directory's images with `others`, the file names of each other directory. An image
    that no other directory has was deleted, perhaps because it can't be loaded, and must not come
    back."""
    wanted = {
        name: directory
        for directory, names in others.items()
        for name in names
        if (image := files.parse_image(name)) and image.kind != UNFINISHED_IMAGE
    }
    own = set(own)
    missing = sorted((name, place) for name, place in wanted.items() if name not in own)
    surplus = sorted(name for name in own - wanted.keys() if files.parse_image(name))
    return Differences(tuple(missing), tuple(surplus))


def edit_differences(
    others: Mapping[str, Iterable[str]], own: Iterable[str], before_txid: TxId | None
) -> Differences:
    """Compares a directory's segments with the finalized segments of the others. `before_txid` is
    the first transaction of the segment that all directories write now, or None if this directory
    does not take part yet."""

    def is_older(segment: files.SegmentFile) -> bool:
        return before_txid is None or segment.first_txid < before_txid

    copies = files.longest_copies(
        (segment, directory)
        for directory, names in others.items()
        for name in names
        if (segment := files.parse_segment(name)) and segment.last_txid is not None
    )
    wanted = {segment.name: place for segment, place in copies if is_older(segment)}
    own = set(own)
    missing = [(name, place) for name, place in wanted.items() if name not in own]
    surplus = sorted(
        name
        for name in own - wanted.keys()
        if (segment := files.parse_segment(name)) and is_older(segment)
    )
    return Differences(tuple(missing), tuple(surplus))
