"""Core. The variables in which sites give Java properties to Hadoop's daemons."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Mapping

_PROTECTIONS = ("zookeeper.", "java.security.", "javax.", "jdk.tls.", "https.", "com.sun.")
"""The beginnings of the properties that may be about protection."""


def variables_of(daemon: str) -> tuple[str, ...]:
    """Returns the variables of a command such as `zkfc`. A later one overrides an earlier one. The
    JVM reads those with JAVA in their names, and Hadoop's scripts pass on the others."""
    own = (f"HADOOP_{daemon.upper()}_OPTS", f"HDFS_{daemon.upper()}_OPTS")
    return ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "HADOOP_OPTS", *own, "_JAVA_OPTIONS")


def options_of(environment: Mapping[str, str], variables: Iterable[str]) -> str:
    return " ".join(filter(None, map(environment.get, variables)))


def properties_in(options: str) -> dict[str, str]:
    """Returns the properties that `-D` sets among Java's options."""
    try:
        words = shlex.split(options)
    except ValueError:  # Hadoop's scripts take a single quote, as in a password, literally.
        words = options.split()
    pairs = (word[2:].partition("=") for word in words if word.startswith("-D"))
    return {name: value for name, _, value in pairs if name}


def protections_in(options: str) -> str:
    """Returns only the options that may be about protection."""
    found = properties_in(options)
    return shlex.join(f"-D{name}={found[name]}" for name in found if name.startswith(_PROTECTIONS))


def daemon_options(environment: Mapping[str, str], daemon: str) -> str:
    """Returns all of HADOOP_OPTS and HDFS_<DAEMON>_OPTS, and from the other variables only the
    properties about protection. Those variables often set `user.home` or `java.io.tmpdir` for every
    Java program, which must not move the daemon's directories."""
    whole = ("HADOOP_OPTS", f"HDFS_{daemon.upper()}_OPTS")
    texts = ((name, environment.get(name, "")) for name in variables_of(daemon))
    parts = (text if name in whole else protections_in(text) for name, text in texts)
    return " ".join(filter(None, parts))
