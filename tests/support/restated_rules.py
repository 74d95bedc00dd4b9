"""Adapter. Finds the conditions of restated rules that a random comparison misses (base.twins)."""

from __future__ import annotations

import importlib
import linecache
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import cache
from pathlib import Path
from types import CodeType

import hdfsd
from hdfsd.base.twins import TWINS
from tests.support.branch_tracing import BranchTracer

SOURCES = Path(hdfsd.__file__).parent
AREAS = {
    "blocks": ("namenode.blocks.", "namenode.state.loaded_blocks.", "reports::"),
    "image.columns": ("namenode.image.columns.",),
    "image.usage": ("namenode.image.usage.",),
    "namespace": ("namenode.namespace.",),
    "tokens": ("datanode::token_checks::", "datanode::write_requests::is_allowed"),
    "writes": (
        "datanode::write_requests::parse",
        "datanode::pipeline_reply::",
        "datanode::relay::",
        "datanode::packet_writer::",
    ),
    "reads": ("datanode::read_runs::", "datanode::replica_reads::"),
    "directories": ("datanode::replica_lists::",),
    "packets": ("crate::read_packets::", "crate::packets::"),
    "journal": ("crate::journal::", "crate::frames::", "journal.node."),
    "requests": ("rpc::requests::",),
    "replies": ("rpc::client::",),
    "privacy": ("rpc::privacy::", "rpc::private_frames::"),
}
"""How the names of twins begin, for each comparison. The comparison of a NameNode's calls has the
area "extension", with all other twins in native/src/namenode."""


@cache
def all_marks() -> Mapping[Callable[..., object], tuple[str, ...]]:
    """Imports every module that has a mark, and returns the twins of each marked function."""
    for path in SOURCES.rglob("*.py"):
        if "@restated_in(" in path.read_text():
            parts = path.relative_to(SOURCES.parent).with_suffix("").parts
            importlib.import_module(".".join(parts))
    return TWINS


def area_of(twin: str) -> str:
    areas = [area for area, beginnings in AREAS.items() if twin.startswith(beginnings)]
    assert areas or twin.count("::") == 1, f"no comparison covers {twin}: add it to AREAS"
    return areas[0] if areas else "extension"


def marked_code(area: str) -> dict[CodeType, str]:
    """Returns the twins in `area` for each marked function, and for the lambdas, comprehensions
    and functions inside it."""
    return {
        code: " and ".join(own)
        for function, twins in all_marks().items()
        if (own := [twin for twin in twins if area_of(twin) == area])
        for code in _with_inner(function.__code__)
    }


def _with_inner(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType) and constant.co_name != "__annotate__":
            yield from _with_inner(constant)


def one_sided(
    tracer: BranchTracer, twins: Mapping[CodeType, str], exempt: Collection[str]
) -> Iterator[str]:
    """Yields a message for each condition that has not gone both ways. `exempt` has the stripped
    source lines of conditions that can't, so a line loses its exemption when it is changed. A
    common line is limited to one function, as in "status_by_id: if row < 0:"."""
    for code, twin in twins.items():
        for line in tracer.one_sided(code):
            text = linecache.getline(code.co_filename, line).strip()
            if text not in exempt and f"{code.co_name}: {text}" not in exempt:
                yield (
                    f"{Path(code.co_filename).name}:{line}: the comparison does not take"
                    f" both ways of `{text}` in {code.co_qualname}. Its twin is {twin}: add the"
                    " rule there or make the twin decline, and add the case to the comparison"
                )


def unreached(
    area: str, compare: Callable[[int], object], seeds_max: int, exempt: Collection[str] = ()
) -> list[str]:
    """Calls `compare` with seeds until every marked function of `area` has run, and each of its
    conditions has gone both ways. Returns a message for each that is left after the last seed."""
    twins = marked_code(area)
    assert twins, f"no function has a twin in {area}"
    tracer = BranchTracer(twins)
    uncalled = {code for code in twins if "<" not in code.co_name}
    for seed in range(seeds_max):
        with tracer.tracing(jumps=True) as called:
            compare(seed)
        uncalled -= called.keys()
        findings = [
            *(f"{code.co_qualname} is never compared with {twins[code]}" for code in uncalled),
            *one_sided(tracer, twins, exempt),
        ]
        if not findings:
            break
    return findings
