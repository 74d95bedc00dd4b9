"""Adapter. `hdfsd prepare`: formats or copies whatever the daemons of this host lack."""

from __future__ import annotations

import argparse
import asyncio
import os
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from hdfsd.base.command_syntax import CONFIG, HELP, SETTING, Argument, Option, Syntax
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import uses_kerberos
from hdfsd.base.config.nameservices import local_namenode, namenode
from hdfsd.base.config.protection.security import Role
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import DENIALS, ConfigError, HdfsdError
from hdfsd.base.texts import plain_text
from hdfsd.base.units import parse_duration_ms
from hdfsd.daemons.service_user import adopt_properties, become_service_user
from hdfsd.io.site import configuration_of, is_local_host
from hdfsd.io.small_files import read_small
from hdfsd.tools.console.denials import denial_advice
from hdfsd.tools.deploy.roles import (
    DATANODE,
    JOURNALNODE,
    NAMENODE,
    ROLES,
    WORKERS,
    ZKFC,
    roles_of,
    workers_in,
)

if TYPE_CHECKING:
    from hdfsd.io.security.login import RealLogin

TIMEOUT = Option("--timeout", Argument("TIME"), description="how long to wait; default: 10m")
SYNTAX = Syntax(CONFIG, SETTING, TIMEOUT, Argument("ROLE", ROLES, optional=True, repeated=True))
USAGE = f"""\
Usage: hdfsd prepare {SYNTAX}
Formats or copies what this host's daemons lack, and waits for the peers that it needs. It never
replaces data, so it can be repeated, and run on all hosts at once.
  ROLE            {", ".join(ROLES)}; default: those of this host
{SYNTAX.help_table()}"""


def main(arguments: Sequence[str]) -> int:
    """Returns 0 when the daemons can be started. Raises HdfsdError with the reason otherwise."""
    if HELP.intersection(arguments):
        print(USAGE)
        return 0
    conf, rest = configuration_of(arguments, anywhere=True)
    parser = argparse.ArgumentParser(
        prog="hdfsd prepare", usage=f"%(prog)s {SYNTAX}", allow_abbrev=False
    )
    parser.add_argument(TIMEOUT.name, type=_milliseconds, default="10m")
    parser.add_argument("roles", nargs="*", type=str.lower)
    options = parser.parse_intermixed_args(rest)
    if unknown := [role for role in options.roles if role not in ROLES]:
        parser.error(f"unknown role {unknown[0]!r}: choose from {', '.join(ROLES)}")
    if conf.directory is None and not any(conf.set_keys()):
        raise ConfigError("there is no configuration: set HADOOP_CONF_DIR, or pass --config DIR")
    adopt_properties(conf)
    conf, _ = configuration_of(arguments, anywhere=True)
    workers = _workers(conf)
    roles = [role for role in ROLES if role in options.roles]
    roles = roles or list(roles_of(conf, workers, is_local_host))
    if not roles:
        raise ConfigError(
            "the configuration gives this host no role: check that its name resolves to one of its"
            f" addresses, or name the roles ({', '.join(ROLES)})"
        )
    asyncio.run(_prepare(conf, workers, roles, options.timeout))
    return 0


async def _prepare(
    conf: Configuration, workers: Sequence[str], roles: Sequence[str], timeout_ms: int
) -> None:
    # Completion imports this module for its syntax, and must not wait for the daemons' code.
    from hdfsd.daemons.real_ports import ports_of
    from hdfsd.io.clock import RealClock
    from hdfsd.tools.deploy.preparation import Preparation

    become_service_user(conf, _directories(conf, roles))
    report, began_ms = partial(print, flush=True), RealClock().now_ms()
    for role in roles:
        ports = ports_of(conf, _login(conf, role))
        try:
            await Preparation(
                conf, workers, ports, timeout_ms=timeout_ms, began_ms=began_ms, report=report
            ).prepare(role)
        except DENIALS as error:
            raise HdfsdError(f"{error.message}\n{denial_advice(conf, ports.user)}") from error
        finally:
            await ports.http_client.close()


def _login(conf: Configuration, role: str) -> RealLogin | None:
    """Logs in with the keytab of a role's daemon, because its peers accept nobody else. Raises
    ConfigError."""
    from hdfsd.io.security.login import daemon_login

    if role == DATANODE or not uses_kerberos(conf):
        return None
    if role == JOURNALNODE:
        host = JournalNodeSettings.from_configuration(conf).rpc.host
        return daemon_login(conf, Role.JOURNALNODE, host)
    names = local_namenode(conf, is_local_host)
    return daemon_login(conf.scoped(*names), Role.NAMENODE, namenode(conf, *names).rpc.host)


def _milliseconds(text: str) -> int:
    try:
        if (duration_ms := parse_duration_ms(text, "s")) >= 0:
            return duration_ms
    except ValueError:
        pass
    raise argparse.ArgumentTypeError(f"{text!r} is not a time such as 90, 90s or 10m")


def _workers(conf: Configuration) -> tuple[str, ...]:
    if conf.directory is None:
        return ()
    path = Path(conf.directory, WORKERS)
    try:
        return workers_in(plain_text(read_small(path)))
    except FileNotFoundError:
        return ()
    except UnicodeError as error:
        raise ConfigError(f"{path} is not in UTF-8: {error}") from error


def _directories(conf: Configuration, roles: Sequence[str]) -> Iterator[str]:
    if JOURNALNODE in roles:
        journals = JournalNodeSettings.from_configuration(conf)
        yield from (journals.edits_dir, *journals.edits_dirs.values())
    if NAMENODE in roles:
        names = NameNodeSettings.of_namenode(conf, *local_namenode(conf, is_local_host))
        own = (*names.name_dirs, *names.edits_dirs)
        # An absent directory may have the newest edits. It must not be created here, because a
        # start would then take it for a new disk.
        has_edits = names.journal is None and any(os.path.exists(f"{d}/current") for d in own)
        yield from filter(os.path.exists, own) if has_edits else own
        yield from filter(None, [names.audit.directory])
    if ZKFC in roles:
        failover = FailoverSettings.from_configuration(conf, is_local_host)
        if failover.used_lock_dir is not None:
            yield failover.used_lock_dir
    if DATANODE in roles:
        yield from (one.path for one in DataNodeSettings.from_configuration(conf).directories)
