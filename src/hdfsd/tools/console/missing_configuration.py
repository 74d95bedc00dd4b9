"""Adapter. The notice of a command that has no configuration at all. Hadoop's commands silently use
the local disk then, or fail with a message about it."""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence

from hdfsd.io.site import generic_options, has_site_files

CLUSTER_KEYS = ("fs.default", "dfs.nameservices", "dfs.namenode.rpc-address")
"""The beginnings of the keys with which `-D` and `-fs` choose a file system."""
_ADDRESS = re.compile(r"\w+:/|[^/]+:\d+$")
"""Matches a URI or a HOST:PORT."""


def is_unconfigured(arguments: Sequence[str]) -> bool:
    """Returns whether neither site files, their variables nor options choose a file system."""
    options = generic_options(arguments, warn=False)
    is_chosen = any(key.startswith(CLUSTER_KEYS) for key in options.overrides)
    return not (is_chosen or options.files or has_site_files(options.directory))


def report_missing_cluster(arguments: Sequence[str]) -> None:
    """Prints the notice for a command that needs a cluster, unless its arguments name one."""
    if not any(map(_ADDRESS.match, arguments)) and is_unconfigured(arguments):
        report("no cluster is known")


def report(consequence: str) -> None:
    print(
        f"hdfsd: no configuration was found, so {consequence}. Set HADOOP_CONF_DIR to a directory"
        " with site files, or start a cluster with: hdfsd cluster up",
        file=sys.stderr,
    )
