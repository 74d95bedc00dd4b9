"""Rules of the viewer's XML; a golden test compares complete documents with Hadoop's."""

from __future__ import annotations

import pytest

from hdfsd.journal.editlog import xml
from hdfsd.journal.editlog.ops import (
    OP_CLASSES,
    CachePool,
    ModifyCachePoolOp,
    RenameOp,
    SetOwnerOp,
    StartLogSegmentOp,
)
from tests.support.whole_steps import edits_document


def test_the_xml_of_an_op_omits_only_a_copy_of_another_field() -> None:
    omitted = {
        (kind.NAME, name)
        for kind in OP_CLASSES
        for name in kind.FORMS
        if name not in kind.XML_ORDER
    }
    assert omitted == {("OP_MKDIR", "atime")}


def test_a_document_has_a_header_and_one_record_per_op() -> None:
    assert edits_document([(StartLogSegmentOp(), 7)], -67) == (
        '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>\n'
        "<EDITS>\n"
        "  <EDITS_VERSION>-67</EDITS_VERSION>\n"
        "  <RECORD>\n"
        "    <OPCODE>OP_START_LOG_SEGMENT</OPCODE>\n"
        "    <DATA>\n"
        "      <TXID>7</TXID>\n"
        "    </DATA>\n"
        "  </RECORD>\n"
        "</EDITS>\n"
    )


def test_an_unchanged_attribute_has_no_element() -> None:
    assert "USERNAME" not in "".join(xml.record(SetOwnerOp("/d", "", "dev"), 1))
    pool = CachePool("p", None, None, None, 0, None, None)
    text = "".join(xml.record(ModifyCachePoolOp(pool), 1))
    assert "<LIMIT>0</LIMIT>" in text
    assert "OWNERNAME" not in text


def test_an_unknown_rename_option_is_none_as_in_hadoop() -> None:
    assert "<OPTIONS>OVERWRITE|NONE</OPTIONS>" in "".join(
        xml.record(RenameOp("/a", "/b", 1, b"\x01\x07"), 1)
    )


@pytest.mark.parametrize(
    ("text", "escaped"),
    [
        ("plain é 中 \"'", "plain é 中 \"'"),
        ("<&>", "&lt;&amp;&gt;"),
        ("\\", "\\005c;"),
        ("\0\x1f\ufffe", "\\0000;\\001f;\\fffe;"),
        ("\t\n\r", "\t\n&#13;"),
        ("\x7f\x85\x9f\xa0", "&#127;&#133;&#159;\xa0"),
        ("\U0001f642", "&#128578;"),
        ("\u2028", "\u2028"),
    ],
)
def test_special_characters_are_escaped(text: str, escaped: str) -> None:
    assert xml.escape(text) == escaped
