"""The load program makes the calls that it is asked for, and notices wrong replies."""

from __future__ import annotations

from typing import Any

import pytest

from bench.clients import load
from bench.servers.single_namenode import HdfsdSide

pytestmark = pytest.mark.system
LONG = "x" * 200
"""The length of a path with this name takes two bytes."""


def test_replies_are_counted_by_their_outcome(need_program: Any) -> None:
    need_program("cargo", "cargo")
    with HdfsdSide.formatted() as side, side.running():

        def run(operation: str, calls: int) -> load.Result:
            return load.run(load.Load(str(side.address), operation, calls=calls, label=LONG))

        first, again, deleted = run("create", 300), run("create", 310), run("delete", 320)
    assert (first.answered, first.errors, first.empty) == (300, 0, 0)
    assert (again.answered, again.errors, again.empty) == (310, 300, 0)
    assert (deleted.answered, deleted.errors, deleted.empty) == (320, 0, 10)
    with pytest.raises(RuntimeError, match="AlreadyBeingCreatedException"):
        again.checked()
