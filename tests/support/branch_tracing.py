"""Adapter. Records which way each condition of some functions has gone.

It looks at the jumps of the bytecode. Unlike a coverage of lines, it therefore notices a condition
that was added to an existing `if` with `and` or `or`.
"""

from __future__ import annotations

import dis
import threading
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from itertools import pairwise
from sys import monitoring
from types import CodeType
from typing import Any

_NO_CONDITIONS = ("CHECK_EXC_MATCH", "WITH_EXCEPT_START", "LOAD_COMMON_CONSTANT")
"""The jumps after these instructions belong to `except`, to `with`, and to the check that `any` or
`tuple` is still the built-in function."""

_TOOL = 4
monitoring.use_tool_id(_TOOL, __name__)
_EVENTS = monitoring.events
_WAYS = (_EVENTS.BRANCH_LEFT, _EVENTS.BRANCH_RIGHT)


class BranchTracer:
    def __init__(self, watched: Iterable[CodeType], places: tuple[str, ...] = ()) -> None:
        """Follows the jumps of the `watched` functions, and notes all calls in their files and
        in `places`, which are further files or directories."""
        self._ways: dict[CodeType, set[tuple[int, int]]] = {code: set() for code in watched}
        """The offset of each jump that has run, with the event that tells its way."""
        self._places = (*places, *{code.co_filename for code in self._ways})
        for code in self._ways:
            monitoring.set_local_events(_TOOL, code, sum(_WAYS))
        self.first_raiser: CodeType | None = None
        """The first followed function that has met an exception in the latest `with` block."""

    @contextmanager
    def tracing(self, *, jumps: bool) -> Iterator[dict[CodeType, int]]:
        """Yields a dictionary that counts the calls of each function inside the `with` block."""
        called: dict[CodeType, int] = defaultdict(int)
        self.first_raiser = None

        thread = threading.get_ident()

        def on_call(code: CodeType, _offset: int) -> None:
            if code.co_filename.startswith(self._places) and threading.get_ident() == thread:
                called[code] += 1

        def on_raise(code: CodeType, *_: object) -> None:
            if jumps and self.first_raiser is None and code in self._ways:
                self.first_raiser = code

        def on_jump(way: int, code: CodeType, offset: int, _target: int) -> None:
            if jumps and code in self._ways:
                self._ways[code].add((offset, way))

        callbacks: dict[int, Callable[..., None] | None] = {
            _EVENTS.PY_START: on_call,
            _EVENTS.PY_RESUME: on_call,
            _EVENTS.RAISE: on_raise,
            **{way: partial(on_jump, way) for way in _WAYS},
        }
        for event, callback in callbacks.items():
            monitoring.register_callback(_TOOL, event, callback)
        monitoring.set_events(_TOOL, _EVENTS.PY_START | _EVENTS.PY_RESUME | _EVENTS.RAISE)
        try:
            yield called
        finally:
            monitoring.set_events(_TOOL, _EVENTS.NO_EVENTS)
            for event in callbacks:
                monitoring.register_callback(_TOOL, event, None)

    def one_sided(self, code: CodeType) -> list[int]:
        """Returns the lines with a condition that has not been both true and false."""
        # The compiler repeats some conditions, so they are told apart by their place.
        is_two_sided: dict[Any, bool] = defaultdict(bool)
        for place, offset in _conditions(code):
            is_two_sided[place] |= all((offset, way) in self._ways[code] for way in _WAYS)
        return sorted({place.lineno for place, is_done in is_two_sided.items() if not is_done})


def has_conditions(code: CodeType) -> bool:
    return any(_conditions(code))


def _conditions(code: CodeType) -> Iterator[tuple[Any, int]]:
    """Yields the place of each condition in the source, and the offset of its jump."""
    skipped = ("EXTENDED_ARG", "TO_BOOL", "IS_OP")
    instructions = [one for one in dis.get_instructions(code) if one.opname not in skipped]
    for test, jump in pairwise(instructions):
        if jump.opname.startswith("POP_JUMP_IF_") and test.opname not in _NO_CONDITIONS:
            yield test.positions, jump.offset
