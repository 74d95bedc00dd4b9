"""Adapter. Compares listings and summaries without the extension with those of another commit."""

from __future__ import annotations

import argparse
import shutil
import subprocess
import tempfile
from pathlib import Path

import hdfsd
from bench.report import pages
from bench.report.feature_table import LISTINGS, SITE_FEATURES, python_table
from bench.report.machine_facts import ROOT
from bench.rounds.call_costs import Meter, compare

REFERENCE = "659bb9c2"
"""The commit against which the target is set."""
TREES = {"bare tree": (), "site": tuple(SITE_FEATURES)}


def extract(commit: str, directory: str) -> str:
    """Returns a PYTHONPATH with the commit's package and the installed generated messages."""
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", commit, "src"])
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    shutil.copytree(Path(hdfsd.__file__).parent / "wire/pb", f"{directory}/src/hdfsd/wire/pb")
    return f"{directory}/src"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--reference", default=REFERENCE, help="the commit to compare with")
    parser.add_argument("--turns", type=int, default=7)
    options = parser.parse_args()
    found = {}
    with tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as directory:
        path = extract(options.reference, directory)
        for tree, features in TREES.items():
            with (
                Meter.started(features, HDFSD_NATIVE="0", PYTHONPATH=path) as reference,
                Meter.started(features, HDFSD_NATIVE="0") as current,
            ):
                found[tree] = compare(reference, current, LISTINGS, options.turns)
    table = python_table(found, options.reference)
    pages.show(table)


if __name__ == "__main__":
    main()
