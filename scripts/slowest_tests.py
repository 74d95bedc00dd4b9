"""Adapter. Prints the processor time of each folder and of the costliest tests, and the failures,
from pytest's JUnit reports: slowest_tests.py REPORT...

A test's time includes its child processes, and the fixtures that were set up or torn down for it.
"""

from __future__ import annotations

import sys
from collections import Counter
from xml.etree import ElementTree

SHOWN = 30


def main() -> None:
    tests: Counter[str] = Counter()
    folders: Counter[str] = Counter()
    failed = []
    for report in sys.argv[1:]:
        for case in ElementTree.parse(report).iter("testcase"):
            name = f"{case.attrib['classname']}::{case.attrib['name']}"
            parts = name.partition(".test_")[0].split(".")
            for time in case.iterfind("properties/property[@name='cpu_s']"):
                tests[name] += (cpu_ms := round(1000 * float(time.attrib["value"])))
                folders.update({"/".join(parts[:depth]): cpu_ms for depth in (2, 3)})
            if any(child.tag in ("failure", "error") for child in case):
                failed.append(name)
    print(f"The {SHOWN} of {len(tests):,} tests that took the most processor time:")
    for name, cpu_ms in tests.most_common(SHOWN):
        print(f"{cpu_ms / 1000:7.1f} s  {name}")
    print(f"The tests took {tests.total() / 1000:.0f} s of processor time, in these folders:")
    for folder, cpu_ms in sorted(folders.items()):
        print(f"{cpu_ms / 1000:7.1f} s  {folder}")
    for name in failed:
        print("FAILED", name)


if __name__ == "__main__":
    main()
