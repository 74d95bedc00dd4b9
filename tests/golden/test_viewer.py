"""The offline image viewer shows Hadoop's images as Hadoop's does, and makes them of their XML."""

from __future__ import annotations

import gzip
from pathlib import Path

import pytest

from hdfsd.base.java.calendar import iso
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.viewer.delimited import Columns, DelimitedText
from hdfsd.namenode.image.viewer.from_xml import image
from hdfsd.namenode.image.viewer.inode_paths import InodePaths
from hdfsd.namenode.image.viewer.to_xml import document
from tests.support.image_records import records

DATA = Path(__file__).parent / "data"
SHOWN = sorted(path.name.removesuffix(".xml.gz") for path in DATA.glob("fsimage*.xml.gz"))


def unpacked(name: str) -> str:
    return gzip.decompress((DATA / f"{name}.gz").read_bytes()).decode()


def text_of(data: bytes) -> str:
    return "".join(document(ImageReader(data, "image")))


@pytest.mark.parametrize("name", SHOWN)
def test_xml_is_hadoops(name: str) -> None:
    assert text_of((DATA / name).read_bytes()) == unpacked(f"{name}.xml")


@pytest.mark.parametrize("name", [*SHOWN, "fsimage_snapshots"])
def test_an_image_from_xml_has_the_same_inodes(name: str) -> None:
    data = (DATA / name).read_bytes()
    text = text_of(data)
    made = b"".join(image([text.encode()], "image.xml"))
    assert text_of(made) == text
    # The XML does not say whether a reference has a last snapshot, or whether an ACL is empty.
    for section in ("INODE_DIR", "SNAPSHOT", "CACHE_MANAGER", "SECRET_MANAGER", "ERASURE_CODING"):
        assert records(made).get(section) == records(data).get(section), section


def utc(time_ms: int) -> str:
    return iso(time_ms)[:16].replace("T", " ")


def test_lines_are_hadoops() -> None:
    name = "fsimage_0000000000000000382"
    reader = ImageReader((DATA / name).read_bytes(), name)
    text = DelimitedText(reader, InodePaths(reader), Columns(), utc)
    assert "".join(text.lines()) == unpacked(f"{name}.tsv")
