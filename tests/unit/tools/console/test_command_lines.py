"""The declared options of the commands that examine a cluster or its files."""

from __future__ import annotations

from hdfsd.cli.inspect import oev, oiv
from hdfsd.tools.console.command_lines import JOURNAL, OEV, OIV, OIV_PROCESSORS
from hdfsd.tools.journals import command as journal
from hdfsd.tools.journals import journal_members


def test_every_declared_choice_is_built() -> None:
    assert set(JOURNAL.commands) == {*journal.COMMANDS, *journal_members.COMMANDS, "salvage"}
    assert set(OEV.options["-p"].values[0].choices) == set(oev.PROCESSORS)
    assert set(map(str.upper, OIV_PROCESSORS)) == {*oiv.PROCESSORS, "PARQUET", "REVERSEXML", "WEB"}


def test_the_help_of_the_viewers_has_every_option() -> None:
    for syntax, usage in ((OEV, oev.USAGE), (OIV, oiv.USAGE)):
        assert [name for name, one in syntax.options.items() if one.label not in usage] == []
