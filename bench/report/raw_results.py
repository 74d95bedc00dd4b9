"""Adapter. Stores every measurement of a run, so that its tables can be written again later."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from bench.report.figures import Figures
from bench.report.machine_facts import ROOT

LATEST = ROOT / "build/bench-java.json"


def save(file: Path, sides: Mapping[str, Figures], measured_with: str) -> None:
    """Replaces the file atomically."""
    stored = {
        name: {
            "values": side.values,
            "details": [[*cell, values] for cell, values in side.details.items()],
            "failures": side.failures,
        }
        for name, side in sides.items()
    }
    file.parent.mkdir(parents=True, exist_ok=True)
    unfinished = file.with_suffix(".tmp")
    unfinished.write_text(json.dumps({"measured_with": measured_with, "sides": stored}))
    unfinished.replace(file)


def load(file: Path) -> tuple[dict[str, Figures], str]:
    """Returns the figures of each side, and the description of the run."""
    stored = json.loads(file.read_text())
    sides = {
        name: Figures(
            side["values"],
            {(key, detail): values for key, detail, values in side["details"]},
            side["failures"],
        )
        for name, side in stored["sides"].items()
    }
    return sides, stored["measured_with"]
