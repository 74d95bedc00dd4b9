"""Adapter. Divides the files of `make test-soak` into numbered parts, and prints one of them.

The division follows the times in seconds.tsv. To renew them, run the parts with `REPORTS=DIR`, and
pass the reports to `python -m tests.soak.parts --record`.
"""

from __future__ import annotations

import argparse
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from math import ceil
from pathlib import Path

from defusedxml import ElementTree

TIMES = Path(__file__).with_name("seconds.tsv")
WORKERS, PART_S = 3, 20 * 60
"""A part is planned for 20 minutes on two cores, so that it ends within 30 on a slower machine."""
NEW_FILE_S = 120


def divide(files: Iterable[str], recorded: Mapping[str, float]) -> list[list[str]]:
    """Returns parts of about equal length. In each, the longest files start first."""
    seconds = {file: recorded.get(file, NEW_FILE_S) for file in sorted(files)}
    parts: list[list[str]] = [[] for _ in range(ceil(sum(seconds.values()) / WORKERS / PART_S))]
    for file in sorted(seconds, key=lambda one: -seconds[one]):
        min(parts, key=lambda part: sum(seconds[one] for one in part)).append(file)
    return parts


def recorded_times() -> dict[str, float]:
    return {file: float(time) for file, time in map(str.split, TIMES.read_text().splitlines())}


def record(reports: Iterable[str]) -> None:
    """Replaces the times of the files that these JUnit reports cover."""
    found: dict[str, float] = defaultdict(float)
    for report in reports:
        for case in ElementTree.parse(report).iter("testcase"):
            module = case.attrib["classname"].partition(".Test")[0]
            found[f"{module.replace('.', '/')}.py"] += float(case.attrib["time"])
    times = sorted((recorded_times() | found).items())
    TIMES.write_text("".join(f"{file}\t{ceil(s)}\n" for file, s in times if Path(file).exists()))


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    choose = parser.add_mutually_exclusive_group().add_argument
    choose("--part", type=int, help="print the files of this part instead of the parts' numbers")
    choose("--record", action="store_true", help="take the times from the files, which are reports")
    parser.add_argument("files", nargs="+")
    options = parser.parse_args(arguments)
    if options.record:
        record(options.files)
        return
    parts = dict(enumerate(divide(options.files, recorded_times()), 1))
    if options.part not in (None, *parts):
        parser.error(f"the parts are numbered from 1 to {len(parts)}")
    print(*parts.get(options.part, parts))


if __name__ == "__main__":
    main()
