"""Adapter. Compares the checks of access and integrity with their twins in Rust (base.twins).

A case should differ from an ordinary input in one respect. With a second fault, the extension would
decline the input anyway, and a rule that it lacks would not show.
"""

from __future__ import annotations

import dis
import gc
from collections.abc import Callable, Collection, Iterable, Iterator
from types import CodeType
from unittest.mock import patch

from hdfsd.base import native
from tests.support.branch_tracing import BranchTracer, has_conditions
from tests.support.restated_rules import SOURCES, all_marks, marked_code, one_sided


def damaged(data: bytes, masks: Collection[int] = (1, 128)) -> Iterator[bytes]:
    """Yields the data with each byte changed by each mask."""
    for at, byte in enumerate(data):
        for mask in masks:
            yield data[:at] + bytes([byte ^ mask]) + data[at + 1 :]


def cut(data: bytes) -> list[bytes]:
    return [data[:size] for size in range(len(data))]


def require_agreement[T](
    area: str, observe: Callable[[T], object], cases: Iterable[T], exempt: Collection[str] = ()
) -> None:
    """Observes each case with and without the extension, in this thread. Fails if the results
    differ, if a condition of a function that is marked for `area` has not gone both ways, or if the
    extension bypasses an unmarked function that can refuse. `exempt` has the qualified names of
    such functions, and lines for `one_sided`."""
    twins = marked_code(area)
    tracer = BranchTracer(twins, (str(SOURCES),))
    uncalled = {code for code in twins if "<" not in code.co_name}
    bypassed: set[CodeType] = set()
    gc.collect()  # The finalizers of an earlier test would count as calls.
    for case in cases:
        with tracer.tracing(jumps=True) as with_rust:
            found = observe(case)
        with patch.object(native, "AVAILABLE", False), tracer.tracing(jumps=True) as called:
            expected = observe(case)
        skipped = [code for code, count in called.items() if count > with_rust.get(code, 0)]
        if found != expected:
            suspects = [tracer.first_raiser] if tracer.first_raiser in skipped else called
            rules = (f"{one.co_qualname} from {twins[one]}" for one in suspects if one in twins)
            raise AssertionError(
                f"A rule differs from its twin: {', or '.join(rules)}\n"
                f"case: {case!r}\nPython: {expected!r}\nRust: {found!r}"
            )
        uncalled -= called.keys()
        bypassed.update(skipped)
    assert bypassed & twins.keys(), f"the extension has declined every case of {area}"
    findings = [
        *(f"{code.co_qualname} is never compared with {twins[code]}" for code in uncalled),
        *(
            f"the extension bypasses {code.co_qualname} for {area}: mark it with `restated_in`"
            for code in bypassed - {function.__code__ for function in all_marks()}
            if _can_refuse(code) and code.co_qualname not in exempt
        ),
        *one_sided(tracer, twins, exempt),
    ]
    assert not findings, "\n".join(findings)


def _can_refuse(code: CodeType) -> bool:
    raises = any(one.opname == "RAISE_VARARGS" for one in dis.get_instructions(code))
    return raises and has_conditions(code)
