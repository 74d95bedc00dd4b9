"""An image as XML; golden tests compare whole documents with Hadoop's."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.namenode.image.viewer.to_xml import document
from tests.support.written_images import ROOT, WrittenImage


def test_sections_that_are_missing_are_left_out() -> None:
    text = "".join(document(WrittenImage().reader({ROOT: []})))
    assert "<NameSection><namespaceId>7</namespaceId>" in text
    assert "<type>DIRECTORY</type><name></name><mtime>0</mtime>" in text
    assert "ErasureCodingSection" not in text
    assert text.endswith("</INodeDirectorySection>\n</fsimage>\n")


def test_a_rolling_upgrade_is_shown() -> None:
    image = WrittenImage()
    image.header.rollingUpgradeStartTime = 44
    text = "".join(document(image.reader({ROOT: []})))
    assert "<rollingUpgradeStartTime>44</rollingUpgradeStartTime>" in text


def test_a_missing_string_is_damage_with_its_place() -> None:
    image = WrittenImage()
    image.add_file(2, "f").file.permission = 9 << 40
    with pytest.raises(CorruptData, match=r"^image \(INODE\) at offset \d+: invalid value \(KeyE"):
        list(document(image.reader({})))
