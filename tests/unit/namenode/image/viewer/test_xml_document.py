"""Parsing in pieces: items, white space, damage."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.errors import CorruptData
from hdfsd.namenode.image.viewer.xml_document import ImageDocument

TEXT = "<fsimage>\n<S><n> a\rb\\000a; </n>\r\n<m><x/><x>1</x></m></S>\n<T></T></fsimage>\r\n"


def items(text: str, size: int = 1 << 16) -> list[tuple[str, str, str | None]]:
    data = text.encode()
    pieces = [data[start : start + size] for start in range(0, len(data), size)]
    found = ImageDocument("image.xml").items(pieces)
    return [(i.section, i.tag, None if i.element is None else i.element.value) for i in found]


@given(st.integers(1, 100))
def test_pieces_of_any_size(size: int) -> None:
    assert items(TEXT, size) == [
        ("S", "n", " a\rb\n "),
        ("S", "m", ""),
        ("S", "", None),
        ("T", "", None),
    ]


def test_lines_that_end_with_carriage_returns() -> None:
    text = '<?xml version="1.0"?>\r<fsimage><S>\r<n>a&#13;b&#10;</n>\r</S></fsimage>\r'
    assert items(text, 1) == [("S", "n", "a\rb\n"), ("S", "", None)]


def test_a_character_in_several_pieces() -> None:
    text = f"<fsimage>{' ' * 2000}\n<S><n>日\r本</n></S></fsimage>"
    first, _ = ImageDocument("image.xml").items(bytes([byte]) for byte in text.encode("utf-16"))
    assert first.element is not None
    assert first.element.value == "日\r本"
    with pytest.raises(CorruptData, match=r"image\.xml: line 2: byte 0x93 is not utf-8"):
        list(ImageDocument("image.xml").items([text.encode("shift_jis")]))


DAMAGE = [
    ("<fsimage>\r<S>\r<n>a\rb</n></S></fsimage>", "line 4: the line break in <n> is ambiguous"),
    ("<a/>", "line 1: the document begins with <a>, not with <fsimage>"),
    ("<fsimage>\n<S>", "line 2: Premature end"),
    ("<fsimage>\n\nx<S/></fsimage>", "line 3: unexpected text 'x'"),
    ("<fsimage><S><a>b<c/></a></S></fsimage>", "line 1: unexpected text 'b'"),
    ("<!DOCTYPE a><fsimage/>", "line 1: a document type declaration is not allowed"),
    ("<fsimage><S><a>\\1</a></S></fsimage>", "line 1: unterminated code point"),
    ("<fsimage>" + "<a>" * 20, "line 1: <a> is more than 16 elements deep"),
]


@pytest.mark.parametrize(("text", "cause"), DAMAGE)
def test_damage_has_its_line(text: str, cause: str) -> None:
    with pytest.raises(CorruptData) as caught:
        items(text)
    assert str(caught.value).startswith(f"image.xml: {cause}")


def test_items_before_the_damage_arrive() -> None:
    found = ImageDocument("image.xml").items([b"<fsimage><S><a>1</a></b>"])
    assert next(found).tag == "a"
    with pytest.raises(CorruptData, match="tag mismatch"):
        next(found)
