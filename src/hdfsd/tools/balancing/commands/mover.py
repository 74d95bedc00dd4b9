"""Adapter. `hdfsd mover`: moves replicas to the storage types that their files' policies name.

Options, output and exit codes are those of Hadoop's Mover.
"""

from __future__ import annotations

import logging
import sys
import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import ExitStack, closing

from hdfsd.base import uris
from hdfsd.base.command_syntax import (
    CONFIG,
    HELP,
    SETTING,
    Argument,
    Either,
    Option,
    Source,
    Syntax,
)
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError, UsageError
from hdfsd.base.java.formats import bytes_text
from hdfsd.client.fs.filesystem_types import status_or_none
from hdfsd.io.process.code_copy import run_from_copy
from hdfsd.io.security.login import service_login
from hdfsd.io.site import configuration_of
from hdfsd.tools.balancing.commands.moving_tools import local_text, run_tool
from hdfsd.tools.balancing.engine import Engine
from hdfsd.tools.balancing.exit_status import ExitStatus
from hdfsd.tools.balancing.mover import files_below, satisfy
from hdfsd.tools.balancing.nameservice import MOVER_LOCK, Nameservice, authorities
from hdfsd.tools.balancing.progress import mover_took_text
from hdfsd.tools.balancing.settings import MoverSettings, MoveSettings, mover_client

log = logging.getLogger(__name__)

SHOWN_PATHS_MAX = 10
SYNTAX = Syntax(
    CONFIG,
    SETTING,
    Either(
        Option(
            "-p",
            Argument("<path>", Source.PATHS, repeated=True),
            description="the files and directories to check; the default is /",
        ),
        Option(
            "-f",
            Argument("<local file>", Source.LOCAL_FILES),
            description="a file that has one such path on each line",
        ),
    ),
)
USAGE = f"""\
Usage: hdfsd mover {SYNTAX}
Moves replicas to the storage types that the policies of their files name.

{SYNTAX.help_table()}"""


def main(arguments: Sequence[str]) -> int:
    """Returns the code of an ExitStatus."""
    conf, words = configuration_of(arguments, anywhere=True)
    if HELP.intersection(words):
        print(USAGE)
        return 0
    run_from_copy()
    return run_tool(lambda: _run(conf, words), lambda ms: f"Mover took {mover_took_text(ms)}").code


def typed_paths(words: Sequence[str]) -> list[str]:
    """Returns the paths of a command line, which are none for all files. Raises ConfigError."""
    match list(SYNTAX.scan(words)):
        case []:
            return []
        case [("-p", [_, *_] as paths, _)]:
            return paths
        case [("-f", [file], _)]:
            if paths := [line.strip() for line in local_text(file).splitlines() if line.strip()]:
                return paths
            raise UsageError(f"{file} lists no paths")
    raise UsageError(f"{' '.join(words)}: write either -p and paths, or -f and a local file")


def paths_by_authority(texts: Sequence[str], known: Sequence[str]) -> Mapping[str, list[str]]:
    """Assigns each path to its nameservice. Raises ConfigError."""
    found: dict[str, list[str]] = {} if texts else {authority: ["/"] for authority in known}
    for text in texts:
        location = uris.parse(text)
        if not location.path.startswith("/"):
            raise ConfigError(f"The path {text} is not absolute")
        if not location.authority and len(known) > 1:
            raise ConfigError(
                f"The path {text} does not contain scheme and authority thus cannot identify its"
                " name service"
            )
        authority = location.authority or known[0]
        if location.scheme.lower() not in ("", "hdfs") or authority not in known:
            listed = ", ".join(f"hdfs://{one}" for one in known)
            raise ConfigError(
                f"Cannot resolve the path {text}. The namenode services specified in the"
                f" configuration: [{listed}]"
            )
        found.setdefault(authority, []).append(uris.normalized(location.path))
    return found


def _run(conf: Configuration, words: Sequence[str]) -> ExitStatus:
    with ExitStack() as stack:
        try:
            texts = typed_paths(words)
            settings, moves = MoverSettings.from_configuration(conf), MoveSettings.of_mover(conf)
            client = mover_client(conf)
            wanted = paths_by_authority(texts, authorities(conf, client))
            if client.security.keytab is not None:
                service_login(client.security)
            work = []
            for authority, paths in wanted.items():
                nameservice = stack.enter_context(closing(Nameservice(conf, client, authority)))
                _require_one(nameservice, paths)
                stack.enter_context(nameservice.locked(MOVER_LOCK, "Mover"))
                work.append((Engine(nameservice, moves), paths))
        except ConfigError as error:
            print(f"java.lang.IllegalArgumentException: {error}.  Exiting ...")
            return ExitStatus.ILLEGAL_ARGUMENTS
        results = [_move(engine, paths, settings) for engine, paths in work]
    if failure := next((one for one in results if one is not ExitStatus.SUCCESS), None):
        return failure
    print("Mover Successful: all blocks satisfy the specified storage policy. Exiting...")
    return ExitStatus.SUCCESS


def _require_one(nameservice: Nameservice, paths: Sequence[str]) -> None:
    """Warns of the paths that do not exist. Raises ConfigError if none does."""
    missing = [path for path in paths if status_or_none(nameservice.files, path) is None]
    if len(missing) == len(paths):
        raise ConfigError(f"No such file or directory: {_listed(missing)}")
    if missing:
        log.warning("No such file or directory: %s", _listed(missing))


def _move(engine: Engine, paths: Collection[str], settings: MoverSettings) -> ExitStatus:
    """Passes over the paths, and then again over the files of which a move has failed."""
    stuck: set[str] = set()
    for attempt in range(settings.retries_max + 1):
        if attempt:
            time.sleep(engine.settings.report_delay_ms / 1000)
        left = satisfy(engine, files_below(engine.nameservice.files, paths))
        stuck = (stuck - set(paths)) | left.stuck
        if not (paths := left.failed):
            break
    print(f"Moved {engine.moved_blocks} replicas ({bytes_text(engine.moved_bytes)}).")
    if paths:
        log.warning("moves have failed in %s", _listed(paths))
        retries = settings.retries_max
        print(f"Failed to move some blocks after {retries} retries. Exiting...", file=sys.stderr)
        return ExitStatus.NO_MOVE_PROGRESS
    if stuck:
        log.warning("replicas are pinned, or no storage can take them, in %s", _listed(stuck))
        print("Some blocks can't be moved. Exiting...", file=sys.stderr)
        return ExitStatus.NO_MOVE_BLOCK
    return ExitStatus.SUCCESS


def _listed(paths: Collection[str]) -> str:
    more = len(paths) - SHOWN_PATHS_MAX
    return ", ".join(sorted(paths)[:SHOWN_PATHS_MAX]) + (f" and {more} more" if more > 0 else "")
