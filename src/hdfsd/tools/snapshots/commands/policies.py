"""Adapter. `hdfsd snapshots keep`, `end`, `run` and `list`."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Sequence
from typing import Any

from hdfsd.base.control_characters import one_line
from hdfsd.base.snapshot_policy import COUNT_MAX, Policy, is_overdue, scheduled_among
from hdfsd.io.clock import RealClock
from hdfsd.tools.copying.places import Clients, Place, snapshots_of
from hdfsd.tools.snapshots import retention, schedule
from hdfsd.tools.snapshots.commands.columns import print_columns
from hdfsd.tools.snapshots.commands.policy_search import is_of_site, place_of, visit_policies
from hdfsd.tools.snapshots.policy import (
    administered,
    changed_policy,
    check_room,
    end_policy,
    refuse_mount_points,
    set_policy,
)


def _count(text: str) -> int:
    if not text.isdecimal() or int(text) > COUNT_MAX:
        raise argparse.ArgumentTypeError(f"write a number from 0 to {COUNT_MAX}")
    return int(text)


def declare_end(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("directory", metavar="DIRECTORY")


def declare_keep(parser: argparse.ArgumentParser) -> None:
    declare_end(parser)
    for name, periods in zip(Policy._fields, ("hours", "days", "weeks"), strict=True):
        meaning = f"keep the newest snapshot of each of the last N {periods} (default: as before)"
        parser.add_argument(f"--{name}", type=_count, metavar="N", help=meaning)


def _declare_tops(parser: argparse.ArgumentParser) -> None:
    meaning = "use the policies at or below these directories (default: as with --all)"
    parser.add_argument("tops", nargs="*", metavar="DIRECTORY", help=meaning)
    meaning = "also use those of the default file system and of each nameservice of the site"
    parser.add_argument("--all", action="store_true", help=meaning)


def declare_run(parser: argparse.ArgumentParser) -> None:
    _declare_tops(parser)
    parser.add_argument("--dry-run", action="store_true", help="only say what would be done")


def declare_list(parser: argparse.ArgumentParser) -> None:
    _declare_tops(parser)
    parser.add_argument("--json", action="store_true", help="print JSON")


def keep(clients: Clients, options: argparse.Namespace) -> int:
    # HTTP and TLS would slow down the start of each run of the timer.
    from hdfsd.tools.snapshots.limits import limits_of

    counts = {name: n for name in Policy._fields if (n := getattr(options, name)) is not None}
    directory = administered(place_of(clients, options.directory))
    refuse_mount_points(directory)
    policy = changed_policy(directory, counts)
    check_room(directory, policy, limits_of(directory))
    set_policy(directory, policy)
    timer = "hdfsd snapshots run" + ("" if is_of_site(directory) else f" {directory.root}")
    print(one_line(f"{directory} keeps {policy} snapshots; let a timer call `{timer}`"))
    schedule.take_due(directory, policy, RealClock().wall_ms(), _report)
    if expired := retention.expired(policy, snapshots_of(directory)):
        print(f"the next run deletes {len(expired)} of its snapshots; `run --dry-run` names them")
    return 0


def end(clients: Clients, options: argparse.Namespace) -> int:
    directory = administered(place_of(clients, options.directory))
    end_policy(directory)
    print(one_line(f"{directory} has no policy now; its snapshots stay until you delete them"))
    return 0


def run(clients: Clients, options: argparse.Namespace) -> int:
    apply = schedule.rehearse if options.dry_run else schedule.run

    def visit(directory: Place, stored: bytes) -> None:
        apply(directory, Policy.decoded(stored), RealClock().wall_ms(), _report)

    return visit_policies(clients, options.tops, visit, with_site=options.all)


def show(clients: Clients, options: argparse.Namespace) -> int:
    rows: list[dict[str, Any]] = []

    def visit(directory: Place, stored: bytes) -> None:
        policy, names = Policy.decoded(stored), snapshots_of(directory)
        taken = sorted(scheduled_among(names))
        rows.append(
            {
                "directory": str(directory),
                **policy._asdict(),
                "snapshots": len(taken),
                "newest": taken[-1].name if taken else None,
                "overdue": is_overdue(stored, names, RealClock().wall_ms()),
            }
        )

    code = visit_policies(clients, options.tops, visit, with_site=options.all)
    rows.sort(key=lambda row: row["directory"])
    if options.json:
        print(json.dumps(rows))
    elif rows:
        _print_table(rows)
    elif code == 0:
        where = f" at or below {' or '.join(options.tops)}" if options.tops else ""
        print(one_line(f"No directory{where} has a policy; `hdfsd snapshots keep` sets one."))
    return code


def _print_table(rows: Sequence[dict[str, Any]]) -> None:
    lines = [[name.upper() for name in rows[0]]]
    for row in rows:
        shown = row | {"newest": row["newest"] or "-", "overdue": "yes" if row["overdue"] else "no"}
        lines.append([str(value) for value in shown.values()])
    print_columns(lines)


def _report(verb: str, snapshot: Place) -> None:
    # Several threads report, and `print` would write the line's end separately.
    sys.stdout.write(one_line(f"{verb} {snapshot}") + "\n")
    sys.stdout.flush()
