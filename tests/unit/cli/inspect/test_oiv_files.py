"""Compressed images become plain ones with the same records."""

from __future__ import annotations

import zlib
from pathlib import Path

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.cli.inspect.oiv_files import plain
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import DEFAULT_CODEC, ImageReader
from tests.support.image_records import records
from tests.support.sizes import SetSizes

GOLDEN = Path(__file__).resolve().parents[3] / "golden/data"


@pytest.mark.parametrize("chunk", [1, 50, 1 << 20])
def test_the_records_stay(chunk: int, set_sizes: SetSizes) -> None:
    set_sizes(image_chunk_bytes=chunk, compressed_chunk_bytes=chunk)
    compressed = (GOLDEN / "fsimage_compressed").read_bytes()
    made = b"".join(plain(ImageReader(compressed, "image")))
    assert ImageReader(made, "plain").codec == ""
    assert records(made) == records(compressed)


@pytest.mark.parametrize(
    ("section", "cause"),
    [
        (zlib.compress(b"abc")[:-2], "is cut short"),
        (zlib.compress(b"abc") + b"x", "continues after its end"),
        (b"abc", "can't be decompressed"),
    ],
)
def test_damage(section: bytes, cause: str) -> None:
    data = b"".join(sections.write([(sections.INODE, [bytes(100)])], codec=DEFAULT_CODEC))
    reader = ImageReader(data, "image")
    reader.data = sections.MAGIC + section
    reader.sections = {sections.INODE: (len(sections.MAGIC), len(section))}
    with pytest.raises(CorruptData, match=cause):
        list(plain(reader))
