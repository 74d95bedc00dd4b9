"""Adapter. `hdfsd snapshots versions`: prints the distinct earlier states of a path."""

from __future__ import annotations

import argparse
import json
from datetime import datetime

from hdfsd.base.control_characters import one_line
from hdfsd.client.fs.modes import permission_text
from hdfsd.tools.copying.places import Clients
from hdfsd.tools.snapshots.changes import KINDS
from hdfsd.tools.snapshots.choice import Snapshot
from hdfsd.tools.snapshots.commands.columns import print_columns
from hdfsd.tools.snapshots.versions import Version, histories, live_place

_TITLES = ("SNAPSHOT", "TAKEN", "SNAPSHOTS", "PERMISSIONS", "OWNER", "SIZE", "MODIFIED", "")


def declare(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("paths", metavar="PATH", nargs="+", help="a path or a glob")
    parser.add_argument("--json", action="store_true", help="print a line of JSON for each path")


def run(clients: Clients, options: argparse.Namespace) -> int:
    found = (one for text in options.paths for one in histories(live_place(clients, text)))
    matched = [one for history in found for one in history.of_each_match()]
    for history in matched:
        versions = history.versions()
        if options.json:
            paths = {"path": history.place.path, "directory": history.directory.path}
            print(json.dumps({**paths, "versions": list(map(_facts, versions))}))
            continue
        if len(matched) > 1:
            print(one_line(f"{history.place.path}:"))
        rows = [_TITLES, *map(_row, versions)]
        if any(one.changes for one in versions):
            more = [("FILES", "SINCE THE VERSION BEFORE"), *map(_contents, versions)]
            rows = [
                (*row[:5], own[0], *row[5:], own[1]) for row, own in zip(rows, more, strict=True)
            ]
        print_columns(rows)
    return 0


def time_of(snapshot: Snapshot) -> str:
    return "before " * snapshot.is_time_lost + local_time(snapshot.taken_ms)


def local_time(time_ms: int, precision: str = "milliseconds") -> str:
    """Formats a time with its offset. With milliseconds, `--at` finds a snapshot by this text."""
    try:
        return datetime.fromtimestamp(time_ms / 1000).astimezone().isoformat(timespec=precision)
    except ValueError, OverflowError, OSError:  # Users may give a file any time.
        return f"{time_ms} ms"


def _row(version: Version) -> tuple[str, ...]:
    newest, status = version.snapshots[0], version.status
    return (
        newest.name,
        time_of(newest),
        str(len(version.snapshots)),
        ("d" if status.is_directory else "-") + permission_text(status.mode),
        f"{status.owner}:{status.group}",
        str((version.changes or status).length),
        local_time(status.modified_ms, "seconds"),
        "(current)" if version.is_current else "",
    )


def _contents(version: Version) -> tuple[str, str]:
    if (changes := version.changes) is None:
        return "1", ""
    said = [changes.describe(kind) for kind in KINDS if changes.counts[kind]]
    return str(changes.files), "; ".join(
        said + ["some directories are unreadable"] * changes.is_partial
    )


def _facts(version: Version) -> dict[str, object]:
    newest, status, changes = version.snapshots[0], version.status, version.changes
    return {
        "snapshot": newest.name,
        "taken": local_time(newest.taken_ms),
        "time_is_lost": newest.is_time_lost,
        "snapshots": [one.name for one in version.snapshots],
        "path": status.path,
        "type": "directory" if status.is_directory else "file",
        "length": None if status.is_directory else status.length,
        "modified": local_time(status.modified_ms),
        "permission": f"{status.mode:03o}",
        "owner": status.owner,
        "group": status.group,
        "current": version.is_current,
        "contents": changes
        and {
            "files": changes.files,
            "bytes": changes.length,
            **{kind: changes.counts[kind] for kind in KINDS},
            "first_paths": changes.named,
            "partial": changes.is_partial,
        },
    }
