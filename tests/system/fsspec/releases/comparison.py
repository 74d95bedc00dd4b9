"""Runs a program in the workers of two releases, and finds the steps that differ."""

from __future__ import annotations

import difflib
import json
import re
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from tests.support.real.processes import Process
from tests.system.fsspec.releases.intended import INTENDED, Step
from tests.system.fsspec.releases.programs import Program
from tests.system.fsspec.releases.workspace import Workspace

RANDOM_NAMES = re.compile(r"DFSClient_[\w-]+|[0-9a-f]{16,32}(?=\._COPYING_)|(?<=inode )\d+")
"""The names that differ between any two runs."""
LAST_STEP = "disconnect()"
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


def observe(program: Program, space: Workspace, worker: Process) -> list[Observation]:
    """Returns the files at the start, and then the observation of each step."""
    space.prepare(program)
    found = [{"files": space.files()}]
    for step in (*program.steps, LAST_STEP):
        text = RANDOM_NAMES.sub("*", json.dumps(evaluate(worker, step) | {"files": space.files()}))
        # A mistake in a program would otherwise pass, because both releases fail alike.
        assert not re.search("raises (NameError|SyntaxError)", text), f"{step}: {text}"
        found.append(json.loads(text))
    assert found[1]["result"] is None, f"the program has no file system: {found[1]}"
    return found


def differences(
    program: Program, space: Workspace, old: Process, new: Process, *, is_today: bool
) -> Iterator[Difference]:
    """Yields the steps that differ although they began with the same files."""
    olds, news = (observe(program, space, worker) for worker in (old, new))
    for at, text in enumerate((*program.steps, LAST_STEP)):
        step = Step(text, news[at]["files"], deepcopy(olds[at + 1]), deepcopy(news[at + 1]))
        for allow in INTENDED if is_today else ():
            allow(step)
        if step.old != step.new:
            yield Difference(text, step.old, step.new)
        if olds[at + 1]["files"] != news[at + 1]["files"]:
            return
