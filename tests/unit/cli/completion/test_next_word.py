"""The next word of a command line."""

from __future__ import annotations

import pytest

from hdfsd.base.command_syntax import PATH, Argument, Option, Source, Syntax, one_of
from hdfsd.cli.completion.next_word import Wanted, next_word
from hdfsd.tools.console.generic_usage import GENERIC

SERVICE = Argument("<serviceId>", Source.NAMENODES)
TOOL = Syntax(
    Option("-ns", Argument("<nameserviceId>", Source.NAMESERVICES)),
    commands={
        "-failover": Syntax("--forcefence", Option("--forcemanual", hidden=True), SERVICE, SERVICE),
        "-put": Syntax(
            "-f",
            Option("-t", Argument("<count>")),
            Argument("<localsrc>", Source.LOCAL_FILES, repeated=True),
            PATH,
        ),
        "-safemode": Syntax(one_of(("enter", "leave"))),
        "-get": Syntax(Option("-path", PATH), Option("-retries", Argument("<n>"))),
        "-help": Syntax(Argument("<command>", Source.COMMANDS)),
    },
    generic=[GENERIC["-D"]],
)
PLAIN = Syntax(Option("-i", Argument("<arg>", Source.LOCAL_FILES), alias="--inputFile"))
COMMANDS = ("-failover", "-put", "-safemode", "-get", "-help")
LINES = [
    ("", "", (*COMMANDS, "-ns"), ()),
    ("", "-D", (*COMMANDS, "-ns", "-D"), ()),
    ("-ns", "", (), (Source.NAMESERVICES,)),
    ("-ns x", "", COMMANDS, ()),
    ("-D", "", (), (Source.SETTINGS,)),
    ("-D a=b -failover", "", (), (Source.NAMENODES,)),
    ("-failover nn1 nn2", "", ("--forcefence",), ()),
    ("-put", "", (), (Source.LOCAL_FILES,)),
    ("-put -t 3 a", "", (), (Source.LOCAL_FILES, Source.PATHS)),
    ("-put -f a", "-", ("-t",), ()),
    ("-put -t", "", (), ()),
    ("-safemode", "", ("enter", "leave"), ()),
    ("-get", "", ("-path", "-retries"), ()),
    ("-get -path", "/", (), (Source.PATHS,)),
    ("-help", "", tuple(name[1:] for name in COMMANDS), ()),
]


@pytest.mark.parametrize(("typed", "current", "words", "sources"), LINES)
def test_a_tool_with_commands(
    typed: str, current: str, words: tuple[str, ...], sources: tuple[Source, ...]
) -> None:
    assert next_word(TOOL, typed.split(), current) == Wanted(words, frozenset(sources))


def test_a_tool_with_options_only() -> None:
    assert next_word(PLAIN, [], "") == Wanted(("-i", "--inputFile"))
    assert next_word(PLAIN, ["-i", "x"], "") == Wanted(("--inputFile",))
    assert next_word(PLAIN, ["-i"], "") == Wanted((), frozenset({Source.LOCAL_FILES}))


def test_optional_and_several_values() -> None:
    tool = Syntax(
        Option("-checkpoint", one_of(["force"], optional=True)),
        Option("-set", Argument("LOGGER"), one_of(("on", "off"))),
    )
    assert next_word(tool, ["-checkpoint"], "") == Wanted(("force",))
    assert next_word(tool, ["-checkpoint"], "-") == Wanted(("-set",))
    assert next_word(tool, ["-checkpoint", "-set"], "") == Wanted()
    assert next_word(tool, ["-set", "root"], "") == Wanted(("on", "off"))
