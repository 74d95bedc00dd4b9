"""Adapter. Unpacks the archives that belong to the tests, with their extended attributes."""

from __future__ import annotations

import os
import tarfile
from pathlib import Path

ATTRIBUTE_PREFIX = "SCHILY.xattr."
"""The start of the headers in which GNU tar keeps extended attributes."""


def attributes_of(path: Path) -> dict[str, str]:
    """Returns the headers for a file's extended attributes of the namespace `user`."""
    return {
        ATTRIBUTE_PREFIX + name: os.getxattr(path, name).decode(errors="surrogateescape")
        for name in os.listxattr(path)
        if name.startswith("user.")
    }


def unpack(archive: Path, target: Path) -> None:
    """The files belong to the current user, also if that is root."""
    with tarfile.open(archive) as packed:
        packed.extractall(target, filter="data")
        for one in packed.getmembers():
            for key, text in one.pax_headers.items():
                if key.startswith(ATTRIBUTE_PREFIX):
                    value = text.encode(errors="surrogateescape")
                    os.setxattr(target / one.name, key.removeprefix(ATTRIBUTE_PREFIX), value)
