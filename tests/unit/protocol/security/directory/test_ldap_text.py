"""Values in filters and distinguished names."""

from __future__ import annotations

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.protocol.security.directory.ldap_text import escaped, filled, first_part


@given(st.text())
def test_an_escaped_value_has_no_special_character_and_can_be_read_again(value: str) -> None:
    assert re.fullmatch(r"([A-Za-z0-9._-]|\\[0-9a-f]{2})*", escaped(value))
    assert first_part(f"cn={escaped(value)},dc=x") == ("cn", value)


def test_a_value_is_no_template() -> None:
    assert filled("a={0}{1}{2}", ["{1}", "*)("]) == r"(a=\7b1\7d\2a\29\28{2})"


@pytest.mark.parametrize(
    ("name", "part"),
    [
        (r"CN = Sales\, Europe , DC=x", ("CN", "Sales, Europe")),
        ("cn=a+ou=b", ("cn", "a")),
        ("nonsense", ("", "")),
    ],
)
def test_the_first_part_of_a_name(name: str, part: tuple[str, str]) -> None:
    assert first_part(name) == part
