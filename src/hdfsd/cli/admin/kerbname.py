"""Adapter. `hdfsd kerbname`: the user names of principals (Hadoop's HadoopKerberosName)."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from hdfsd.base.command_syntax import CONFIG, HELP, SETTING, Argument, Syntax
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.control_characters import escape_controls
from hdfsd.io.security.login import RealLogin
from hdfsd.io.site import configuration_of
from hdfsd.protocol.security.kerberos.names import NoMatchingRule

SYNTAX = Syntax(CONFIG, SETTING, Argument("PRINCIPAL", optional=True, repeated=True))
USAGE = f"""\
Usage: hdfsd kerbname {SYNTAX}
Prints the user name that the rules of hadoop.security.auth_to_local give each principal."""


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or 1 at the first principal that has no user name."""
    conf, principals = configuration_of(arguments)
    if HELP.intersection(principals[:1]):
        print(USAGE)
        return 0
    login = RealLogin(SecuritySettings.from_configuration(conf).with_name_rules(conf))
    for principal in principals:
        try:
            print(f"Name: {principal} to {login.short_name(principal)}")
        except NoMatchingRule as error:
            advice = "add a rule to hadoop.security.auth_to_local"
            print(escape_controls(f"kerbname: {error.message}: {advice}"), file=sys.stderr)
            return 1
    return 0
