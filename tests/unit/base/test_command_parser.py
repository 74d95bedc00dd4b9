"""The parser of command lines in Hadoop's syntax."""

from __future__ import annotations

import pytest

from hdfsd.base.command_parser import (
    ARGUMENT,
    Messages,
    Types,
    not_empty,
    parse_by_name,
    parse_line,
)
from hdfsd.base.command_syntax import PATH, SETTING, Argument, Option, Syntax
from hdfsd.base.errors import UsageError

COUNT = Option("-t", Argument("<count>"), alias="--threads")
SYNTAX = Syntax(SETTING, "-f", COUNT, Option("-async", supported=False), PATH)
MESSAGES = Messages("unknown {word}", "no {name}", "extra {word}", "twice {option}", "unsupported")


def test_values_are_converted_and_the_last_one_counts() -> None:
    types: Types = {"-t": int, ARGUMENT: str.upper}
    line = parse_line(SYNTAX, ["-T", "1", "/a", "-f", "--threads", "0"], "wrong", types, str.lower)
    assert (line, line.arguments, line.all("-t")) == ({"-t": 0, "-f": ""}, ["/A"], ["1", "0"])


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["-{x}", "-t"], "unknown -{x}"),
        (["-D", "a=b"], "unknown -D"),
        (["--threads"], "no t"),
        (["-t", ""], "no t"),
        ([""], "no "),
        (["/a", "/b", "-x"], "extra /b"),
        (["-t", "1", "--threads", "2"], "twice -t"),
        (["-async"], "unsupported"),
    ],
)
def test_the_first_mistake_is_named(words: list[str], message: str) -> None:
    with pytest.raises(UsageError) as caught:
        parse_line(SYNTAX, words, MESSAGES, dict.fromkeys(("-t", ARGUMENT), not_empty))
    assert str(caught.value) == message


def test_a_message_may_be_computed() -> None:
    with pytest.raises(UsageError, match="-X"):
        parse_line(SYNTAX, ["-x"], lambda found: found.word.upper())


def test_without_messages_unusable_words_become_arguments() -> None:
    line = parse_line(SYNTAX, ["/a", "-x", "/b", "-t"])
    assert (line, line.arguments) == ({}, ["/a", "-x", "/b", "-t"])


def test_options_are_taken_by_name_once_and_in_the_declared_order() -> None:
    syntax = Syntax(Option("-n", Argument("name")), "-d", "-R")
    line = parse_by_name(syntax, ["a", "-n", "-d", "-n", "b", "--", "-R"])
    assert (dict(line), line.arguments) == ({"-n": "-d"}, ["a", "-n", "b", "--", "-R"])
    with pytest.raises(UsageError, match="option -n requires 1 argument"):
        parse_by_name(syntax, ["a", "-n"])
