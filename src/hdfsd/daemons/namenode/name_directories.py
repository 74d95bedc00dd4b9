"""Adapter. Options and questions of the commands that prepare name directories."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.errors import ConfigError
from hdfsd.config.settings.namenode import NameNodeSettings
from hdfsd.daemons.command_lines import (
    CLUSTER_ID,
    FORCE,
    FROM,
    NON_INTERACTIVE,
    PREPARING,
    SKIP_CHECK,
)
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.process.forked_writer import ForkingSnapshotWriter
from hdfsd.io.prompt import confirm
from hdfsd.namenode.storage.image_check import checker
from hdfsd.namenode.storage.name_directories import NameStorage


@dataclass(slots=True)
class FormatOptions:
    force: bool = False
    interactive: bool = True
    cluster_id: str | None = None
    skip_shared_edits_check: bool = False
    source: str | None = None
    """The journal from which -initializeSharedEdits copies the edits."""


def parse_options(words: Sequence[str], *, ignores_names: bool = False) -> FormatOptions:
    """Parses the options of these commands. Raises ConfigError for an unknown one.

    `ignores_names` is for -format, after which the scripts of container images put the name of the
    cluster. Hadoop ignores such a word (NameNode.parseArguments).
    """
    options = FormatOptions()
    not_ids = ("", FORCE.name.lower(), NON_INTERACTIVE.name.lower())
    for option, values, word in PREPARING.scan(words, ignore_case=True):
        match option, values:
            case FORCE.name, _:
                options.force = True
            case NON_INTERACTIVE.name, _:
                options.interactive = False
            case SKIP_CHECK.name, _:
                options.skip_shared_edits_check = True
            case CLUSTER_ID.name, [cluster_id] if cluster_id.lower() not in not_ids:
                options.cluster_id = cluster_id
            case FROM.name, [source] if source:
                options.source = source
            case _ if ignores_names and not word.startswith("-"):
                print(f"Ignoring {word!r}: only -clusterid names the cluster.", file=sys.stderr)
            case _:
                raise ConfigError(f"{word}: unknown option, or its value is missing")
    return options


def name_storage(settings: NameNodeSettings, ports: RealPorts) -> NameStorage:
    return NameStorage(
        disk=ports.disk,
        image_dirs=settings.name_dirs,
        edits_dirs=settings.edits_dirs,
        check=checker(ports.disk, ForkingSnapshotWriter()),
        mode=settings.directory_mode,
    )


def may_destroy(what: Sequence[str], options: FormatOptions) -> bool:
    """Returns whether the user agrees to lose the existing data (Storage.confirmFormat)."""
    for name in what:
        if options.force:
            print(f"Data exists in {name}. Formatting anyway.", file=sys.stderr)
        elif not options.interactive:
            print(
                "Running in non-interactive mode, and data appears to exist in "
                f"{name}. Not formatting.",
                file=sys.stderr,
            )
            return False
        elif not confirm(f"Re-format filesystem in {name} ?"):
            print(f"Format aborted in {name}", file=sys.stderr)
            return False
    return True
