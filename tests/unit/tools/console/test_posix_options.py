"""Command lines as commons-cli reads them."""

from __future__ import annotations

import pytest

from hdfsd.base.command_syntax import Argument, Option, Syntax
from hdfsd.base.errors import UsageError
from hdfsd.tools.console.posix_options import parse_posix

VALUE = Argument("<value>")
SYNTAX = Syntax(
    Option("-i", VALUE, alias="--inputFile", required=True),
    Option("-t", VALUE, alias="--temp"),
    Option("-h", alias="--help"),
    Option("-step", VALUE),
    Option("-sp"),
    Option("-m", alias="--max"),
    Option("-n", alias="--many"),
)

GOOD = [
    ("-i a", {"i": "a"}),
    ("--inputFile=a", {"i": "a"}),
    ("-i=a", {"i": "a"}),
    ("--in a -sp", {"i": "a", "sp": ""}),
    ("-inputFile a -step -5", {"i": "a", "step": "-5"}),
    ("-mnia=b", {"i": "a=b", "m": "", "n": ""}),
    ("-i a -i b extra - --", {"i": "a"}),
    ('-i "," --step 7', {"i": ",", "step": "7"}),
    ("-h", {"h": ""}),
]
BAD = [
    ("", "Missing required option: i"),
    ("-i", "Missing argument for option: i"),
    ("-i -t b", "Missing argument for option: i"),
    ("-i a -x", "Unrecognized option: -x"),
    ("-i a --bogus", "Unrecognized option: --bogus"),
    ("-i a --ma", "Ambiguous option: --ma (could be --max, --many)"),
]


@pytest.mark.parametrize(("words", "found"), GOOD)
def test_good(words: str, found: dict[str, str]) -> None:
    assert parse_posix(SYNTAX, words.split()) == found


@pytest.mark.parametrize(("words", "text"), BAD)
def test_bad(words: str, text: str) -> None:
    with pytest.raises(UsageError) as caught:
        parse_posix(SYNTAX, words.split())
    assert str(caught.value) == text
