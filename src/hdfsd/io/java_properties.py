"""Adapter. The Java system properties that site files refer to, such as `${user.home}`."""

from __future__ import annotations

import os
import pwd
from collections.abc import Mapping

from hdfsd.base.errors import ConfigError
from hdfsd.base.java.java_options import (
    COMMAND_VARIABLE,
    has_options,
    own_properties,
    variables_of,
    with_files,
)
from hdfsd.io.small_files import read_small

_ARCHITECTURES = {"x86_64": "amd64"}
"""Java's names of the architectures that the kernel names differently."""


def system_user() -> str:
    """Returns the name of this process's user, or the user id if the system has no name for it."""
    try:
        return pwd.getpwuid(os.getuid()).pw_name
    except KeyError:
        return str(os.getuid())


def java_properties(environment: Mapping[str, str]) -> dict[str, str]:
    """Returns the properties set by Java itself, by Hadoop's start scripts, and by `-D` in the
    variables of the running command. Raises ConfigError."""
    system = os.uname()
    home = environment.get("HADOOP_HOME")
    found = {
        "user.name": system_user(),
        "user.home": _home(environment),
        "user.dir": _working_directory(),
        "java.io.tmpdir": "/tmp",
        "file.separator": "/",
        "path.separator": ":",
        "line.separator": "\n",
        "os.name": system.sysname,
        "os.arch": _ARCHITECTURES.get(system.machine, system.machine),
        "os.version": system.release,
        "hadoop.home.dir": home,
        "hadoop.log.dir": environment.get("HADOOP_LOG_DIR", home and f"{home}/logs"),
        "hadoop.id.str": environment.get("HADOOP_IDENT_STRING", environment.get("USER")),
    }
    given = own_properties(with_option_files(environment))
    return {name: value for name, value in found.items() if value} | given


def with_option_files(environment: Mapping[str, str]) -> Mapping[str, str]:
    """Returns the environment with the content of the files of options that Java would read.
    Raises ConfigError if the running command needs a file that can't be read."""
    needed = variables_of(environment.get(COMMAND_VARIABLE, ""))
    changed = {}
    for name in filter(has_options, environment):
        try:
            text = with_files(name, environment[name], lambda path: os.fsdecode(read_small(path)))
        except OSError as error:
            if name in needed:
                raise ConfigError(
                    f"{name}: can't read {error.filename}: {error.strerror}"
                ) from None
        else:
            if text != environment[name]:
                changed[name] = text
    return {**environment, **changed} if changed else environment


def _home(environment: Mapping[str, str]) -> str | None:
    try:
        return pwd.getpwuid(os.getuid()).pw_dir
    except KeyError:
        return environment.get("HOME")


def _working_directory() -> str | None:
    try:
        return os.getcwd()
    except FileNotFoundError:
        return None
