"""Values read from a site file, and the errors for malformed ones."""

from __future__ import annotations

from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.config.site_xml import Property, properties_of
from hdfsd.base.errors import ConfigError
from tests.support.site_files import row, site


def test_properties_with_their_lines() -> None:
    text = """<?xml version="1.0"?><!-- c --><configuration>
      <property name="a" value="1"/><property name="b" value="1" final="true"/>
      <configuration><property><name> c </name>
        <value> 2 </value><description>x</description>
      </property></configuration>
      <property><name>empty</name><value/></property><property><name>none</name></property>
    </configuration>"""
    assert properties_of("x", text) == [
        Property("a", "1", False, "x", 2),
        Property("b", "1", True, "x", 2),
        Property("c", " 2 ", False, "x", 4),
    ]


BROKEN = [
    ("", "1: not well-formed XML: .*the file is empty"),
    ("<configuration>", "1: not well-formed"),
    ("\n<conf/>", "2: the top element is <conf>"),
    (site("<property>", "</configuration>"), "2: .*tag mismatch"),
    (site("<property><value>1</value></property>"), "2: .* and no <name>"),
    (site("<Property><name>a</name><value>1</value></Property>"), "2: .* upper and lower case"),
    (site(row("k", "a"), "a&b"), "2: .*& is written &amp;"),
    (' <?xml version="1.0"?><configuration/>', r"1: .*nothing may stand before <\?xml"),
    (site('<xi:include href="x"/>'), "2: .*xmlns:xi="),
    (site() + site(), "4: .*one <configuration>"),
    (
        '<!DOCTYPE c [<!ENTITY x SYSTEM "y">]><configuration>&x;</configuration>',
        "1: .*external entities are not read: use xi:include",
    ),
    (
        '<configuration xmlns:xi="http://www.w3.org/2001/XInclude">\n<xi:include href="o.xml"/>\n'
        "</configuration>",
        r"2: xi:include of 'o\.xml': no such file",
    ),
]


@pytest.mark.parametrize(("text", "cause"), BROKEN)
def test_a_file_that_is_no_configuration(text: str, cause: str) -> None:
    with pytest.raises(ConfigError, match=rf"^x:{cause}"):
        properties_of("x", text)


@pytest.mark.parametrize(
    ("declared", "real"), [("", "cp1252"), ("UTF-16", "utf-8"), ("klingon", "utf-8")]
)
def test_a_wrong_encoding_is_refused(declared: str, real: str) -> None:
    with pytest.raises(ConfigError, match=r"^x:\d: not well-formed XML: .*\(.*encoding"):
        properties_of("x", site(row("k", "é"), encoding=declared).encode(real))


GOOD = site(row("dfs.replication", "2"), row("a", "${b}", "<final>true</final>"), row("b", "<"))


@given(st.integers(0, len(GOOD.strip()) - 1))
def test_a_torn_file_is_a_config_error(length: int) -> None:
    with pytest.raises(ConfigError, match=r"^x:\d: "):
        properties_of("x", GOOD[:length])


@given(st.text(max_size=200))
def test_any_text_is_read_or_refused(text: str) -> None:
    for written in (text, site(text)):
        with suppress(ConfigError):
            properties_of("x", written)
