"""The declared options of the daemons."""

from __future__ import annotations

from hdfsd.base.java.java_options import DAEMONS
from hdfsd.daemons.command_lines import (
    NAMENODE_COPIES,
    NAMENODE_JOBS,
    PREPARING,
    SYNTAXES,
    UPGRADING,
)
from hdfsd.daemons.namenode.backup import ROLES
from hdfsd.daemons.namenode.commands import COMMANDS
from hdfsd.daemons.namenode.daemon import GENERATE_ID


def test_every_daemon_has_a_syntax() -> None:
    assert set(SYNTAXES) == DAEMONS


def test_every_declared_option_of_the_namenode_is_built() -> None:
    assert set(NAMENODE_COPIES) == set(ROLES)
    assert set(NAMENODE_JOBS) == {*COMMANDS, GENERATE_ID}
    for name, syntax in NAMENODE_JOBS.items():
        parsed = UPGRADING if name == "-upgradeOnly" else PREPARING
        assert set(syntax.options) <= set(parsed.options)
