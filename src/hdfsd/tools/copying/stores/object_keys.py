"""Core. How the keys of an S3 bucket form a tree, and how an object is divided into parts.

As in Hadoop's S3A, a directory is the common prefix of its keys, and an empty object whose key ends
with a slash marks a directory that may have no files.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from hdfsd.base.errors import HdfsdError

KEY_BYTES_MAX = 1024
PARTS_MAX = 10_000
PART_BYTES_MAX = 5 << 30
AMBIGUOUS = "is both a file and a directory"


@dataclass(frozen=True, slots=True)
class Listing:
    files: list[str]
    directories: list[str]
    strays: dict[str, str]
    """The keys and prefixes that have no place in a tree, each with the reason."""


def key_problem(key: str) -> str | None:
    """Returns why a key is neither a path nor the marker of one, or None. Servers and file systems
    that normalize such a key would reach another file with it."""
    if not {"", ".", ".."}.isdisjoint(key.removesuffix("/").split("/")):
        return "has an empty name, `.` or `..` in its path"
    try:
        size = len(key.encode())
    except UnicodeEncodeError:
        return "is not UTF-8"
    return f"has more than {KEY_BYTES_MAX} bytes" if size > KEY_BYTES_MAX else None


def prefix_of(key: str) -> str:
    """Returns how the keys in a directory begin, which is also the key of its marker."""
    return f"{key}/" if key else ""


def ancestors(key: str) -> list[str]:
    return [key[:at] for at, character in enumerate(key) if character == "/"]


def listing_of(directory: str, sizes: Mapping[str, int], prefixes: Collection[str]) -> Listing:
    """Sorts out the objects and the common prefixes that S3 has listed for a directory."""
    strays = {key: problem for key in (*sizes, *prefixes) if (problem := key_problem(key))}
    markers = {key for key in sizes if key.endswith("/")}
    strays |= {key: "has data, but the name of a directory" for key in markers if sizes[key]}
    below = markers.union(prefixes) - strays.keys() - {prefix_of(directory)}
    strays |= {key: AMBIGUOUS for key in sizes if prefix_of(key) in below}
    files = sorted(sizes.keys() - markers - strays.keys())
    return Listing(files, sorted(prefix[:-1] for prefix in below), strays)


def part_bytes(length: int, usual: int) -> int:
    """Returns the size of an object's parts. A tenth of the part numbers is left for a source that
    grows. Raises HdfsdError if the object is too large."""
    if length > PARTS_MAX * PART_BYTES_MAX:
        raise HdfsdError(f"S3 can't store {length} bytes in one object")
    return min(max(usual, -(-length // (PARTS_MAX * 9 // 10))), PART_BYTES_MAX)
