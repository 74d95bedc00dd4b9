from __future__ import annotations

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.protocol.security.jaas import LoginModule, parse_jaas

FILE = """\ufeff/* Two
 sections. */
Server { a.B$C required; };  // The next one has two modules.\r
"Client" {
  com.sun.Module REQUIRED useKeyTab=TRUE
    keyTab="/etc/a b;{}//c.keytab" principal = 'nn/host@REALM'
    password="quote \\" backslash \\\\ ü";
  other.Module optional;
};
"""


def test_sections_modules_and_options() -> None:
    options = {
        "useKeyTab": "TRUE",
        "keyTab": "/etc/a b;{}//c.keytab",
        "principal": "nn/host@REALM",
        "password": 'quote " backslash \\ ü',
    }
    sections = parse_jaas(FILE)
    assert sections == {
        "Server": [LoginModule("a.B$C", {})],
        "Client": [LoginModule("com.sun.Module", options), LoginModule("other.Module", {})],
    }
    assert sections["Client"][0].is_on("useKeyTab")
    assert not sections["Client"][0].is_on("useTicketCache")
    assert "backslash" not in repr(sections)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("Client {\n a required;\n}", "line 3: expected ';'"),
        ("Client {\n a required password=secret\n};", "line 3: expected an option or ';'"),
        ('Client {\n a required password="secret;\n};', "line 2: expected a word, a value in"),
        ("Client { a secret; };", "line 1: expected a flag such as required"),
        ("Client { a required keyTab=/secret; };", "line 1: expected a word, a value in"),
        ("Client { a required secret; };", "line 1: expected '='"),
        ("A {};\nA {};", "line 2: expected a section with a new name"),
        ("/* secret", "line 1: expected a word"),
    ],
)
def test_an_error_names_the_line_and_quotes_nothing(text: str, message: str) -> None:
    with pytest.raises(ConfigError, match=message) as caught:
        parse_jaas(text)
    assert "secret" not in str(caught.value)


def test_a_file_that_ends_anywhere_is_parsed_or_refused() -> None:
    outcomes = set()
    for end in range(len(FILE)):
        try:
            outcomes.add(len(parse_jaas(FILE[:end])))
        except ConfigError:
            outcomes.add(-1)
    assert outcomes == {-1, 0, 1, 2}
