"""Runs a program in the workers of two releases, and finds the steps that differ."""

from __future__ import annotations

import difflib
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from tests.support.real.processes import Process
from tests.system.fsspec.releases.programs import Program
from tests.system.fsspec.releases.workspace import Workspace

INTENDED: dict[str, tuple[str, str]] = {}
"""The intended differences from the last sound release. Each key is a reason. Its value is a
pattern and a replacement, which apply to the JSON of both releases."""
RANDOM_NAMES = re.compile(r"DFSClient_[\w-]+|[0-9a-f]{32}(?=\._COPYING_)|(?<=inode )\d+")
"""The names that differ between any two runs."""
Observation = dict[str, Any]
"""The `result` of a step, its `events`, and the `files` after it."""


@dataclass(frozen=True)
class Difference:
    step: str
    old: Observation
    new: Observation

    def __str__(self) -> str:
        old, new = (json.dumps(one, indent=1).splitlines() for one in (self.old, self.new))
        return "\n".join([self.step, *difflib.unified_diff(old, new, "old", "new", lineterm="")])


def evaluate(worker: Process, step: str) -> Observation:
    worker.stdin.write(f"{step}\n".encode())
    return json.loads(worker.read(int(worker.read_line())))


def observe(program: Program, space: Workspace, worker: Process) -> list[tuple[str, Observation]]:
    space.prepare(program)
    found = []
    for step in (*program.steps, "disconnect()"):
        text = RANDOM_NAMES.sub("*", json.dumps(evaluate(worker, step) | {"files": space.files()}))
        # A mistake in a program would otherwise pass, because both releases fail alike.
        assert not re.search("raises (NameError|SyntaxError)", text), f"{step}: {text}"
        for pattern, replacement in INTENDED.values():
            text = re.sub(pattern, replacement, text)
        found.append((step, json.loads(text)))
    assert found[0][1]["result"] is None, f"the program has no file system: {found[0]}"
    return found


def differences(
    program: Program, space: Workspace, old: Process, new: Process
) -> Iterator[Difference]:
    """Yields the steps that differ although they began with the same files."""
    runs = [observe(program, space, worker) for worker in (old, new)]
    for (step, before), (_, after) in zip(*runs, strict=True):
        if before != after:
            yield Difference(step, before, after)
        if before["files"] != after["files"]:
            return
