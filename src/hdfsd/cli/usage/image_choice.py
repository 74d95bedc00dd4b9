"""Adapter. Finds the local image that an option of `hdfsd usage` means."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

from hdfsd.base.errors import UsageError
from hdfsd.base.units import parse_duration_ms
from hdfsd.namenode.image.sections import MAGIC
from hdfsd.tools.console.local_files import images_in


def is_image(path: str) -> bool:
    if os.path.isfile(path):
        with suppress(OSError), open(path, "rb") as file:
            return file.read(len(MAGIC)) == MAGIC
    return False


def newest_image(typed: str) -> str:
    """Returns a file's own path, or the newest image of a directory. Raises UsageError."""
    if not os.path.isdir(typed):
        return typed
    if not (images := _images_in(Path(typed))):
        raise UsageError(f"{typed} has no file fsimage_TXID: name an image or a name directory")
    return str(images[0])


def earlier_image(typed: str, later: str) -> str:
    """Returns the image for `--since`. For an age such as 7d, that is the newest image in the
    directory of `later` that is at least that much older than `later`. Raises UsageError."""
    if os.path.exists(typed) or not re.fullmatch(r"(\d+\.)?\d[\w :+-]*|yesterday", typed):
        return newest_image(typed)
    try:
        age_s = parse_duration_ms(typed, "d") / 1000
    except (OverflowError, ValueError):
        raise UsageError(
            f"--since {typed}: write an age in whole days or hours, such as 7d or 36h, or name an"
            " image from `hdfsd dfsadmin -fetchImage`"
        ) from None
    if later:
        newest = Path(newest_image(later))
        limit_s = newest.stat().st_mtime - age_s
        for image in _images_in(newest.parent):
            if image.stat().st_mtime <= limit_s:
                return str(image)
    raise UsageError(
        f"--since {typed}: found no image of that name or age. NameNodes keep only recent ones, so"
        " run `hdfsd dfsadmin -fetchImage DIR` regularly. Then use `--since DIR/FILE`, or"
        " `--image DIR --since 7d`"
    )


def _images_in(directory: Path) -> list[Path]:
    current = directory / "current"
    return images_in([current if current.is_dir() else directory])
