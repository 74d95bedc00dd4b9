"""Core. Decompresses an image, in chunks of limited size."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import ImageReader


def plain(reader: ImageReader) -> Iterator[bytes]:
    """Yields the whole image without compression. Raises CorruptData."""
    parts = ((name, reader.decompressed(name)) for name in reader.sections)
    return sections.write(parts, reader.layout_version, sizes=reader.sizes)
