"""Adapter. `hdfsd envvars`: prints the environment variables that affect hdfsd."""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    CONFIG,
    HELP,
    Syntax,
)
from hdfsd.cli.java_installation import directories
from hdfsd.io.site import generic_options

SYNTAX = Syntax(CONFIG)
USAGE = f"""\
Usage: hdfsd envvars {SYNTAX}
Prints environment variables as NAME='VALUE', for scripts."""
OWN = (
    *("HADOOP_USER_NAME", "HADOOP_OPTS", "HADOOP_LOG_DIR", "HADOOP_LOGFILE"),
    *("HADOOP_IDENT_STRING", "HADOOP_ROOT_LOGGER", "HADOOP_LOGLEVEL", "HADOOP_PID_DIR"),
    *("HADOOP_DAEMON_ROOT_LOGGER", "HADOOP_NICENESS", "HADOOP_STOP_TIMEOUT"),
    *("HDFS_AUDIT_LOGGER", "HDFS_NAMENODE_OPTS", "HDFS_ZKFC_OPTS", "HDFSD_LOG_FORMAT"),
    *("HADOOP_PROXY_USER", "HADOOP_TOKEN_FILE_LOCATION", "HADOOP_CLIENT_OPTS", "HDFSD_CODE_DIR"),
)
"""The variables that hdfsd reads besides HADOOP_CONF_DIR. They are printed if they are set.
HADOOP_TOKEN is left out, because it is a secret."""


def main(arguments: Sequence[str]) -> int:
    """Prints Hadoop's eight variables, then those of hdfsd."""
    options = generic_options(arguments)
    if options.rest:
        print(USAGE)
        return 0 if options.rest[0] in HELP else 1
    conf_dir = options.directory or os.environ.get("HADOOP_CONF_DIR")
    found = dict(directories(os.environ, conf_dir))
    found |= {name: os.environ[name] for name in OWN if name in os.environ}
    for name, value in found.items():
        escaped = value.replace("'", "'\\''")
        print(f"{name}='{escaped}'")
    print(
        "hdfsd runs without Java: JAVA_HOME and the directories of Hadoop's classes are for other"
        " programs, and empty unless HADOOP_HOME names an installation.",
        file=sys.stderr,
    )
    return 0
