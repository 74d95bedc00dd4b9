"""Adapter. `hdfsd snapshots keep`, `end`, `run` and `list`."""

from __future__ import annotations

import argparse
import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from hdfsd.base.control_characters import one_line
from hdfsd.base.errors import HdfsdError, InvariantBroken, UsageError
from hdfsd.base.snapshot_policy import COUNT_MAX, Policy, is_overdue, scheduled_among
from hdfsd.cli.snapshots.columns import print_columns
from hdfsd.copying.places import Clients, Place, snapshots_of
from hdfsd.copying.tally import reason_of
from hdfsd.io.clock import RealClock
from hdfsd.io.process.logs import print_error
from hdfsd.snapshots import schedule
from hdfsd.snapshots.policy import (
    administered,
    end_policy,
    set_policy,
    snapshottable_within,
    stored_policy,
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
        meaning = f"keep the newest snapshot of each of the last N {periods} (default: 0)"
        parser.add_argument(f"--{name}", type=_count, default=0, metavar="N", help=meaning)


def _declare_tops(parser: argparse.ArgumentParser) -> None:
    meaning = "use the policies at or below these directories (default: /)"
    parser.add_argument("tops", nargs="*", default=["/"], metavar="DIRECTORY", help=meaning)


def declare_run(parser: argparse.ArgumentParser) -> None:
    _declare_tops(parser)
    parser.add_argument("--dry-run", action="store_true", help="only say what would be done")


def declare_list(parser: argparse.ArgumentParser) -> None:
    _declare_tops(parser)
    parser.add_argument("--json", action="store_true", help="print JSON")


def keep(clients: Clients, options: argparse.Namespace) -> int:
    policy = Policy(options.hourly, options.daily, options.weekly)
    if not any(policy):
        raise UsageError("give --hourly, --daily or --weekly; `hdfsd snapshots end` ends a policy")
    directory = administered(clients, options.directory)
    set_policy(directory, policy)
    print(one_line(f"{directory} keeps {policy} snapshots; let a timer call `hdfsd snapshots run`"))
    schedule.take_due(directory, policy, RealClock().wall_ms(), _report)
    return 0


def end(clients: Clients, options: argparse.Namespace) -> int:
    directory = administered(clients, options.directory)
    end_policy(directory)
    print(one_line(f"{directory} has no policy now; its snapshots stay until you delete them"))
    return 0


def run(clients: Clients, options: argparse.Namespace) -> int:
    apply = schedule.rehearse if options.dry_run else schedule.run

    def visit(directory: Place, stored: bytes) -> None:
        apply(directory, Policy.decoded(stored), RealClock().wall_ms(), _report)

    return _visit_policies(clients, options.tops, visit)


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

    code = _visit_policies(clients, options.tops, visit)
    if options.json:
        print(json.dumps(rows))
    elif rows:
        _print_table(rows)
    elif code == 0:
        print("No directory has a policy; `hdfsd snapshots keep` sets one.")
    return code


def _print_table(rows: Sequence[dict[str, Any]]) -> None:
    lines = [[name.upper() for name in rows[0]]]
    for row in rows:
        shown = row | {"newest": row["newest"] or "-", "overdue": "yes" if row["overdue"] else "no"}
        lines.append([str(value) for value in shown.values()])
    print_columns(lines)


def _report(verb: str, snapshot: Place) -> None:
    print(one_line(f"{verb} {snapshot}"), flush=True)


def _visit_policies(
    clients: Clients, tops: Sequence[str], visit: Callable[[Place, bytes], None]
) -> int:
    """Visits each directory that has a policy, even if others fail. Returns the exit code."""
    failed: list[object] = []

    @contextmanager
    def going_on(subject: object) -> Iterator[None]:
        try:
            yield
        except InvariantBroken:
            raise
        except HdfsdError as error:
            failed.append(subject)
            print_error(one_line(f"hdfsd snapshots: {subject}: {reason_of(error)}"))

    directories: list[Place] = []
    for top in tops:
        with going_on(top):
            directories += snapshottable_within(administered(clients, top))
    for directory in dict.fromkeys(directories):
        with going_on(directory):
            if (stored := stored_policy(directory)) is not None:
                visit(directory, stored)
    return 1 if failed else 0
