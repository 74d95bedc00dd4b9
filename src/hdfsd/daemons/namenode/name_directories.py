"""Adapter. Options and questions of the commands that prepare name directories."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.command_parser import ARGUMENT, Messages, Types, not_empty, parse_line
from hdfsd.base.config.settings.namenode import NameNodeSettings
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
    """Parses the options of these commands. Raises UsageError for an unknown one.

    `ignores_names` is for -format, after which the scripts of container images put the name of the
    cluster. Hadoop ignores such a word (NameNode.parseArguments).
    """
    not_ids = ("", FORCE.name.lower(), NON_INTERACTIVE.name.lower())
    types: Types = {
        CLUSTER_ID.name: lambda text="": None if text.lower() in not_ids else text,
        FROM.name: not_empty,
        ARGUMENT: _ignore,
    }
    wrong = "{word}: unknown option, or its value is missing"
    messages = Messages(wrong, wrong, extra_argument="" if ignores_names else wrong)
    line = parse_line(PREPARING, words, messages, types, key=str.lower)
    return FormatOptions(
        force=FORCE.name in line,
        interactive=NON_INTERACTIVE.name not in line,
        cluster_id=line.get(CLUSTER_ID.name),
        skip_shared_edits_check=SKIP_CHECK.name in line,
        source=line.get(FROM.name),
    )


def _ignore(name: str) -> str:
    print(f"Ignoring {name!r}: only -clusterid names the cluster.", file=sys.stderr)
    return name


def name_storage(settings: NameNodeSettings, ports: RealPorts) -> NameStorage:
    return NameStorage(
        disk=ports.disk,
        image_dirs=settings.name_dirs,
        edits_dirs=settings.edits_dirs,
        check=checker(ports.disk, ForkingSnapshotWriter(), sizes=settings.sizes),
        check_received=checker(
            ports.disk, ForkingSnapshotWriter(), is_own=False, sizes=settings.sizes
        ),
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
