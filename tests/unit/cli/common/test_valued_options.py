"""Options with a value, and their numbers."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import UsageError
from hdfsd.cli.common.paths_and_commands import Options
from hdfsd.cli.common.valued_options import integer
from hdfsd.compat.option_parsers import parse_options, pop_option


def test_an_option_with_its_value_is_taken_out_wherever_it_is() -> None:
    words = ["a", "-n", "name", "b", "--", "-v", "c"]
    assert pop_option(words, "-n") == "name"
    assert words == ["a", "b", "--", "-v", "c"]
    assert pop_option(words, "-v") is None
    with pytest.raises(UsageError, match=r"option -n requires 1 argument\."):
        pop_option(["a", "-n"], "-n")


def test_the_last_words_are_never_a_value() -> None:
    """CommandFormat.parse with addOptionWithValue."""

    def parsed(*words: str) -> Options:
        return parse_options(words, ("f",), 1, valued=("t", "q"))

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
