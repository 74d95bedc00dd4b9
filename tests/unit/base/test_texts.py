"""Text files and XML in several encodings, and documents that ask for too much."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.texts import XmlError, parse_xml, plain_text


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_a_byte_order_mark_is_obeyed(encoding: str) -> None:
    assert plain_text("\ufeffZürich".encode(encoding)) == "Zürich"


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32"])
def test_other_wide_encodings_are_never_misread(encoding: str) -> None:
    with pytest.raises(UnicodeDecodeError, match="UTF-16 with a byte order mark"):
        plain_text("dn1".encode(encoding), "replace")


@pytest.mark.parametrize(
    "doctype",
    ['[<!ENTITY x SYSTEM "{}/text">]', 'SYSTEM "{}/dtd"', '[<!ENTITY % p SYSTEM "{}/dtd">%p;]'],
)
def test_no_other_file_is_read(tmp_path: Path, doctype: str) -> None:
    (tmp_path / "text").write_text("private")
    (tmp_path / "dtd").write_text('<!ENTITY x "private">')
    with pytest.raises(XmlError, match="not defined"):
        parse_xml(f"<!DOCTYPE a {doctype.format(tmp_path)}><a>&x;</a>".encode())


def test_the_expansion_of_entities_is_bounded() -> None:
    entities = "".join(f'<!ENTITY e{n + 1} "{f"&e{n};" * 10}">' for n in range(7))
    with pytest.raises(XmlError, match="amplification"):
        parse_xml(f'<!DOCTYPE a [<!ENTITY e0 "text">{entities}]><a>&e7;</a>'.encode())
