"""Adapter. Makes a NameNode that a bug has ended start with the plain rules (P27).

All NameNodes replay the same edits, so a bug in a fast path would end each of them at each start.
The plain rules handle one row at a time, in Python. A crash leaves a mark in the name directories,
which `namenode.ha.crash_recovery` removes once the fast paths are safe again.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from hdfsd.base import native
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.settings.namespace import PLAIN_RULES_KEY
from hdfsd.base.errors import bug_in
from hdfsd.base.ports.disk import Disk
from hdfsd.namenode.storage.crash_mark import CAUSE_BYTES_MAX, mark_paths, read_mark
from hdfsd.protocol.transfer.threads import start_thread

log = logging.getLogger(__name__)

PATIENCE_S = 2
"""How long a disk that hangs may delay the end of the process."""


def with_chosen_rules(settings: NameNodeSettings, disk: Disk) -> NameNodeSettings:
    """Returns the settings, changed to the plain rules if a name directory has the mark of a crash.
    Turns the extension off if the mark or the configuration asks for the plain rules."""
    if cause := read_mark(settings, disk):
        settings = settings.after_crash(cause)
        log.warning(
            "using the plain rules, without batches and without the native extension, because this"
            " NameNode has crashed (%s). Once it has saved and checked an image, a restart"
            " returns to the fast paths",
            cause,
        )
    elif settings.plain_rules:
        log.warning(
            "using the plain rules, without batches and without the native extension, because %s"
            " is set",
            PLAIN_RULES_KEY,
        )
    if settings.uses_plain_rules:
        native.turn_off()
    return settings


@contextmanager
def marking_crashes(settings: NameNodeSettings) -> Iterator[None]:
    """Leaves the mark of a crash if a bug ends the enclosed code or the process."""
    paths = mark_paths(settings)
    if native.AVAILABLE:
        native.extension.mark_crashes(paths)
    try:
        yield
    except Exception as error:
        if (bug := bug_in(error)) is not None:
            cause = f"{type(bug).__name__}: {bug}"
            _write_all(paths, cause.encode(errors="replace")[:CAUSE_BYTES_MAX] + b"\n")
            then = "uses the plain rules"
            if settings.uses_plain_rules:
                then = "may fail too, because the plain rules were in use already"
            # If another error wraps the bug, the command prints no traceback, so it is logged here.
            log.critical(
                "a bug has ended this NameNode (%s); its next start %s",
                cause,
                then,
                exc_info=None if bug is error else bug,
            )
        raise


def _write_all(paths: Sequence[str], content: bytes) -> None:
    """Writes each file in a thread of its own, because a disk may hang. No sync is needed, because
    a lost mark costs only one more restart."""

    def write(path: str) -> None:
        with suppress(OSError):
            Path(path).write_bytes(content)

    threads = [start_thread("crash mark", write, path) for path in paths]
    end_s = time.monotonic() + PATIENCE_S
    for thread in threads:
        thread.join(max(0, end_s - time.monotonic()))
