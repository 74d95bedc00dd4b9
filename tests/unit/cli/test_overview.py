"""The groups of `hdfsd --help`."""

from hdfsd.cli.main import COMMANDS, usage
from hdfsd.cli.overview import GROUPS, meanings


def test_each_command_is_in_one_group() -> None:
    assert sorted(" ".join(GROUPS.values()).split()) == sorted(COMMANDS)


def test_the_first_steps_are_on_top() -> None:
    assert usage().split("\n\n")[1].startswith("First steps:\n  hdfsd cluster up ")


def test_a_word_means_a_command_or_else_the_subcommand_of_the_first_tool() -> None:
    found = meanings({"a": ["-ls", "-version"], "b": ["ls", "up"]})
    assert (found["version"], found["ls"], found["up"]) == ("version", "a -ls", "b up")
