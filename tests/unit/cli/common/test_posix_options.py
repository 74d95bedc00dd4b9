"""Command lines as commons-cli reads them."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import UsageError
from hdfsd.compat.option_parsers import Option, PosixOptions

OPTIONS = PosixOptions(
    (
        Option("i", "inputFile", takes_value=True, is_needed=True),
        Option("t", "temp", takes_value=True),
        Option("h", "help"),
        Option("step", takes_value=True),
        Option("sp"),
        Option("m", "max"),
        Option("n", "many"),
    )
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
    assert OPTIONS.parse(words.split()) == found


@pytest.mark.parametrize(("words", "text"), BAD)
def test_bad(words: str, text: str) -> None:
    with pytest.raises(UsageError) as caught:
        OPTIONS.parse(words.split())
    assert str(caught.value) == text
