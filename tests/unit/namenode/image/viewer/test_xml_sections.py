"""The table of sections covers what an image contains."""

from __future__ import annotations

from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import MESSAGES, WRITTEN_ORDER
from hdfsd.namenode.image.viewer.xml_sections import SECTIONS


def test_every_section_is_shown() -> None:
    names = [section.name for section in SECTIONS.values()]
    assert sorted(names) == sorted(set(WRITTEN_ORDER) - {sections.STRING_TABLE})
    assert set(names) <= MESSAGES.keys()


def test_counted_records_have_a_head_with_the_count() -> None:
    for section in SECTIONS.values():
        for record in section.records:
            if record.counted_by is not None:
                assert section.head is not None
                assert record.counted_by in section.head.DESCRIPTOR.fields_by_name
