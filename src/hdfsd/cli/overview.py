"""Core. The commands of `hdfsd` by task, and the other words that users type for them."""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.command_syntax import help_table

FIRST_STEPS = {
    "hdfsd cluster up": "start a cluster on this machine",
    'eval "$(hdfsd cluster env)"': "let this shell use it",
    "hdfsd dfs -put FILE /": "store a file",
    "hdfsd cluster down": "stop the cluster; its data is kept",
}
GROUPS = {
    "Set up a cluster": "cluster init prepare await-mounts migrate",
    "Work with files": "dfs fs distcp mount snapshots lsSnapshottableDir lsSnapshot snapshotDiff",
    "Administer a cluster": "dfsadmin haadmin ok-to-stop journal backup mirror",
    "Find faults": "doctor fsck daemonlog jmxget debug oiv oev",
    "Manage storage": "usage balancer diskbalancer storagepolicies mover sps ec cacheadmin",
    "Manage users and secrets": "groups kerbname fetchdt credential key crypto",
    "Run a daemon": "namenode datanode journalnode zkfc secondarynamenode httpfs s3 kms tickler",
    "Other commands": "getconf envvars classpath completion version",
}
_MEANT = {
    "start": "cluster up",
    "stop": "cluster down",
    "format": "namenode -format",
    "hdfs": "dfs",
    "hadoop": "fs",
}
"""The commands for words that users know from other programs."""


def overview(descriptions: Mapping[str, str]) -> str:
    """Lists the first steps, and then each group of commands."""
    width = max(map(len, descriptions))
    parts = [f"First steps:\n{help_table(FIRST_STEPS)}"]
    for title, names in GROUPS.items():
        rows = {name: descriptions[name] for name in names.split()}
        parts.append(f"{title}:\n{help_table(rows, width)}")
    return "\n\n".join(parts)


def meanings(subcommands: Mapping[str, list[str]]) -> dict[str, str]:
    """Returns the command line for each word that a user may type after `hdfsd`. If two tools have
    the same subcommand, the first tool gets the word."""
    found = {name: name for names in GROUPS.values() for name in names.split()} | _MEANT
    for tool, names in subcommands.items():
        for name in names:
            found.setdefault(name.lstrip("-"), f"{tool} {name}")
    return found
