"""Adapter. `hdfsd mount`: checks the cluster, mounts it, and goes into the background."""

from __future__ import annotations

import logging
import logging.handlers
import os
import sys
from collections.abc import Callable, Sequence
from functools import partial

from hdfsd.base.command_parser import parse_line
from hdfsd.base.command_syntax import HELP, Argument, Option, Source, Syntax, help_table
from hdfsd.base.errors import ConfigError
from hdfsd.client.fs.filesystem_types import status_or_none
from hdfsd.io.installation import how_to_install
from hdfsd.io.process.code_copy import run_from_copy
from hdfsd.io.site import configuration_of, generic_options
from hdfsd.tools.mount.options import MountOptions

log = logging.getLogger(__name__)

SYNTAX = Syntax(
    Option("-f", alias="--foreground"),
    Option("-o", Argument("OPTION,..."), repeated=True),
    Argument("URI", Source.PATHS),
    Argument("DIRECTORY", Source.LOCAL_FILES),
)
_OPTIONS = {
    "ro": "allow no changes",
    "allow_other": "serve all users, each with their own rights through the proxy rules",
    "cache=1s": "how long names and attributes are cached",
    "timeout=60s": "how long a request waits for the cluster",
    "rewrite_limit=64m": "the largest file whose bytes can be overwritten",
    "conf=DIR": "the site files, instead of $HADOOP_CONF_DIR",
    "hdfs_user=NAME": "the user without Kerberos, instead of $HADOOP_USER_NAME",
    "keytab=FILE,principal=NAME": "the login with Kerberos, instead of a ticket",
    "KEY=VALUE": "a key of the site files, such as dfs.replication=2",
}
USAGE = f"""\
Usage: hdfsd mount {SYNTAX}
Mounts a directory of hdfs:// or viewfs://. `fusermount3 -u DIRECTORY` unmounts it. Options:
{help_table(_OPTIONS)}"""
SYSLOG = "/dev/log"


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd mount` and returns its exit code."""
    if HELP.intersection(arguments):
        print(USAGE)
        return 0
    line = parse_line(SYNTAX, generic_options(arguments, anywhere=True, warn=False).rest)
    paths = line.arguments
    if len(paths) != 2 or any(path.startswith("-") for path in paths):
        print(USAGE, file=sys.stderr)
        return 2
    options = MountOptions.parse(line.all("-o"))
    for option in sorted(options.retired):
        log.warning("-o %s no longer has an effect", option)
    os.environ.update(options.environment)
    # The mount changes to the root directory, and a keytab is read again for each new ticket.
    for name in filter(os.environ.get, ("HADOOP_CONF_DIR", "KRB5KEYTAB")):
        os.environ[name] = os.path.abspath(os.environ[name])
    if "-f" in line:
        return _mount(arguments, paths[0], paths[1], options, lambda: None)
    reading, writing = os.pipe()
    if os.fork():
        os.close(writing)
        return 0 if os.read(reading, 1) else 1
    os.close(reading)
    return _mount(arguments, paths[0], paths[1], options, partial(_detach, writing))


def _mount(
    arguments: Sequence[str],
    uri: str,
    directory: str,
    options: MountOptions,
    on_ready: Callable[[], None],
) -> int:
    try:
        from hdfsd.tools.mount import binding
    except (ImportError, OSError) as error:
        raise ConfigError(
            f"{error}. A mount needs the package fuse3, and the extra `mount` of hdfsd:"
            " apt-get install fuse3 libfuse3-dev pkgconf gcc python3-dev;"
            f" {how_to_install('pyfuse3')}"
        ) from None
    from hdfsd.daemons.run_daemon import allow_descriptors
    from hdfsd.tools.mount.users import Users

    allow_descriptors()
    if not os.path.isdir(directory):
        raise ConfigError(f"{directory} is not a directory, or still has a mount that has ended")
    conf = configuration_of(arguments, anywhere=True)[0].with_overrides(options.settings, "-o")
    users = Users(conf, uri, options)
    status = status_or_none(users.own.files, users.top)
    if status is None or not status.is_directory:
        raise ConfigError(f"{users.uri} is not a directory")
    run_from_copy("mount")
    return 0 if binding.serve(users, os.path.abspath(directory), options, on_ready) else 1


def _detach(pipe: int) -> None:
    """Leaves the terminal, sends the log to syslog, and lets the waiting parent exit."""
    os.setsid()
    if os.path.exists(SYSLOG):
        handler = logging.handlers.SysLogHandler(SYSLOG)
        handler.ident = "hdfsd-mount: "
        logging.getLogger().addHandler(handler)
    with open(os.devnull, "r+b") as null:
        for descriptor in range(3):
            os.dup2(null.fileno(), descriptor)
    os.write(pipe, b"!")
    os.close(pipe)
