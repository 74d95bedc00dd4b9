"""Options with a value, and their numbers."""

from __future__ import annotations

import pytest

from hdfsd.base.command_syntax import MANY, Argument, Option, Syntax
from hdfsd.base.errors import UsageError
from hdfsd.tools.console.paths_and_commands import Options
from hdfsd.tools.console.valued_options import integer


def test_the_last_words_are_never_a_value() -> None:
    """CommandFormat.parse with addOptionWithValue."""

    def parsed(*words: str) -> Options:
        valued = (Option(name, Argument("<value>")) for name in ("-t", "-q"))
        return Options.parse(Syntax("-f", *valued, least=1, most=MANY), words)

    chosen = parsed("-t", "4", "-f", "-q", "5", "a", "b")
    assert (chosen.values, chosen.arguments, "f" in chosen) == (
        {"t": "4", "q": "5"},
        ["a", "b"],
        True,
    )
    assert parsed("-t", "4").values == {"t": ""}
    assert parsed("-t", "-f", "a").values == {"t": ""}


@pytest.mark.parametrize("text", ["", "x", "1_0", " 1", "2147483648", "-2147483649"])
def test_what_java_does_not_read_as_a_number(text: str) -> None:
    with pytest.raises(UsageError) as caught:
        integer(text)
    assert str(caught.value) == f'For input string: "{text}"'


def test_numbers() -> None:
    assert [integer("+7"), integer("-2147483648")] == [7, -(1 << 31)]
    assert integer("2147483648", bits=64) == 1 << 31
