"""Reading usage texts, which programs for earlier releases do."""

from __future__ import annotations

import pytest

from hdfsd.base.command_syntax import Source
from hdfsd.compat.functions import usage_text
from hdfsd.compat.usage_forms import (
    Argument,
    command_line_of,
    form_of,
    next_word,
    reachable,
)

FORMS = [
    ("[-R] <path> ...", {"-R": ""}, [Argument("path", repeated=True)]),
    (
        "[-t <thread count>] <localsrc> ... <dst>",
        {"-t": "thread count"},
        [Argument("localsrc", repeated=True), Argument("dst")],
    ),
    ("[-R] [OWNER][:[GROUP]] PATH...", {"-R": ""}, ["OWNER", "PATH"]),
    ("[-q] [-t [<storage type>]] <path>", {"-q": "", "-t": ""}, ["path"]),
    ("-[def] <path>", {"-d": "", "-e": "", "-f": ""}, ["path"]),
    ("[-p | -p[topax]] <src>", {"-p": ""}, ["src"]),
    ("{-n name | -d} <path>", {"-n": "name", "-d": ""}, ["path"]),
    ("<enter | leave>", {}, ["enter|leave"]),
    ("[-t TIMESTAMP (yyyyMMdd:HHmmss) ] <path>", {"-t": "TIMESTAMP"}, ["path"]),
    ("[--world {a,b}]", {"--world": "a|b"}, []),
]


@pytest.mark.parametrize(("usage", "options", "arguments"), FORMS)
def test_forms(usage: str, options: dict[str, str], arguments: list[str | Argument]) -> None:
    form = form_of(usage)
    assert form.options == options
    names = [one.name for one in arguments if isinstance(one, Argument)]
    if names:
        assert form.arguments == arguments
    else:
        assert [one.name for one in form.arguments] == arguments


def test_a_tool_with_commands() -> None:
    line = command_line_of(
        "Usage: haadmin [-ns <nameserviceId>]\n"
        "    [-failover [--forcefence] <serviceId> <serviceId>]\n"
        "\t[-ls [-R] [<path> ...]]\n"
        "\nGeneric options supported are:\n-conf <configuration file>   specify one\n"
    )
    assert line.own.options == {"-ns": "nameserviceId", "-conf": "configuration file"}
    assert list(line.commands) == ["-failover", "-ls"]
    assert line.commands["-ls"].arguments == [Argument("path", optional=True, repeated=True)]


def test_commands_without_a_dash() -> None:
    line = command_line_of(
        "Usage: hdfsd journal verify [--json] [SOURCE ...]\n"
        "       hdfsd journal recover --dry-run [SOURCE ...]\n\n"
        "  SOURCE  all journals of one quorum\nhdfsd itself does nothing."
    )
    assert {name: list(form.options) for name, form in line.commands.items()} == {
        "verify": ["--json"],
        "recover": ["--dry-run"],
    }


def test_a_list_of_options() -> None:
    line = command_line_of(
        "Usage: hdfsd oev [OPTIONS] -i INPUT_FILE\n"
        "  -i, --inputFile <arg>  the edit log; see -o option\n"
        "  -upgrade [-clusterid ID]  upgrades first\n"
        "  -rollingUpgrade rollback|started\n  -v  more words\n"
    )
    assert line.own.options == {
        "-i": "INPUT_FILE",
        "--inputFile": "arg",
        "-o": "",
        "-upgrade": "",
        "-clusterid": "ID",
        "-rollingUpgrade": "rollback|started",
        "-v": "",
    }


def test_which_argument_comes_next() -> None:
    def names(usage: str, count: int) -> list[str]:
        return [one.name for one in reachable(form_of(usage).arguments, count)]

    assert names("<localsrc> ... <dst>", 0) == ["localsrc"]
    assert names("<localsrc> ... <dst>", 1) == ["localsrc", "dst"]
    assert names("[format] <path> ...", 0) == ["format", "path"]
    assert names("<dir> <name>", 2) == []


def test_completing_from_a_usage_text() -> None:
    line = command_line_of(usage_text("hdfsd.cli.admin.storage_policies"))
    assert next_word(line, ["-setStoragePolicy"], "").words == ("-path", "-policy")
    assert next_word(line, ["-setStoragePolicy", "-path"], "").sources == {Source.PATHS}
