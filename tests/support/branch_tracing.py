"""Adapter. Records which way each condition of some functions has gone.

It looks at the jumps of the bytecode. Unlike a coverage of lines, it therefore notices a condition
that was added to an existing `if` with `and` or `or`.
"""

from __future__ import annotations

import dis
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from itertools import pairwise
from types import CodeType, FrameType
from typing import Any

_HANDLERS = ("CHECK_EXC_MATCH", "WITH_EXCEPT_START")
"""The jumps after these instructions belong to `except` and `with`, and not to a condition."""


class BranchTracer:
    def __init__(self, watched: Iterable[CodeType], places: tuple[str, ...] = ()) -> None:
        """Follows the jumps of the `watched` functions, and notes all calls in their files and
        in `places`, which are further files or directories."""
        self._steps: dict[CodeType, set[tuple[int, int]]] = {code: set() for code in watched}
        """The offsets of the instructions that have followed each other."""
        self._places = (*places, *{code.co_filename for code in self._steps})
        self._finished: set[CodeType] = set()
        """The functions whose conditions have all gone both ways. Tracing them would cost time."""
        self.first_raiser: CodeType | None = None
        """The first followed function that has met an exception in the latest `with` block."""

    @contextmanager
    def tracing(self, *, jumps: bool) -> Iterator[dict[CodeType, int]]:
        """Yields a dictionary that counts the calls of each function inside the `with` block."""
        called: dict[CodeType, int] = defaultdict(int)
        self.first_raiser = None

        def on_call(frame: FrameType, *_: object) -> Any:
            code = frame.f_code
            if not code.co_filename.startswith(self._places):
                return None
            called[code] += 1
            is_followed = jumps and code in self._steps and code not in self._finished
            return self._follow(frame) if is_followed else None

        former = sys.gettrace()
        sys._getframe().f_trace_opcodes = True  # Python 3.12 needs that before `settrace`.
        sys.settrace(on_call)
        try:
            yield called
        finally:
            sys.settrace(former)

    def _follow(self, frame: FrameType) -> Any:
        steps, last = self._steps[frame.f_code], -1

        def on_event(frame: FrameType, event: str, _: object) -> Any:
            nonlocal last
            if event == "opcode":
                steps.add((last, frame.f_lasti))
                last = frame.f_lasti
            elif event == "exception" and self.first_raiser is None:
                self.first_raiser = frame.f_code
            return on_event

        frame.f_trace_lines, frame.f_trace_opcodes = False, True
        return on_event

    def one_sided(self, code: CodeType) -> list[int]:
        """Returns the lines with a condition that has not been both true and false."""
        if code in self._finished:
            return []
        followers = defaultdict(set)
        for offset, following in self._steps[code]:
            followers[offset].add(following)
        # The compiler repeats the condition of a loop, so conditions are told apart by their place.
        is_two_sided: dict[Any, bool] = defaultdict(bool)
        for place, offsets in _conditions(code):
            ways = set().union(*(followers[offset] for offset in offsets)) - set(offsets)
            is_two_sided[place] |= len(ways) > 1
        if all(is_two_sided.values()):
            self._finished.add(code)
        return sorted({place.lineno for place, is_done in is_two_sided.items() if not is_done})


def has_conditions(code: CodeType) -> bool:
    return any(_conditions(code))


def _conditions(code: CodeType) -> Iterator[tuple[Any, list[int]]]:
    """Yields the place of each condition in the source, and the offsets of its jump. A long jump
    begins with EXTENDED_ARG."""
    instructions = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
    prefixes = {one.offset for one in dis.get_instructions(code) if one.opname == "EXTENDED_ARG"}
    for test, jump in pairwise(instructions):
        if "JUMP" in jump.opname and "_IF_" in jump.opname and test.opname not in _HANDLERS:
            yield test.positions, [jump.offset, *({jump.offset - 2} & prefixes)]
