"""Parameters that an operation needs."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalArgument
from hdfsd.daemons.web.webhdfs.steps import Operation, check_required


def test_required_parameters() -> None:
    operation = Operation(lambda asked: (yield from ()), ("a", "b"))
    check_required(operation, "X", {"a": 0, "b": False})
    for missing in (None, "", frozenset()):
        with pytest.raises(IllegalArgument, match="Required param b for op: X is null or empty"):
            check_required(operation, "X", {"a": 0, "b": missing})
