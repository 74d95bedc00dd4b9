"""A new rule in a function that the extension restates can't pass unnoticed (base.twins)."""

from __future__ import annotations

import pkgutil
import re
import sys
import traceback
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import CodeType
from typing import Any

import pytest

from hdfsd.base.errors import HadoopIllegalArgument, RemoteFault
from hdfsd.namenode.namespace.mutate import names
from tests.conftest import ROOT
from tests.support import twin_seeds
from tests.support.branch_tracing import BranchTracer, has_conditions
from tests.support.fakes.served_namenode import ServedNameNode
from tests.support.restated_rules import SOURCES, all_marks, area_of, marked_code, one_sided
from tests.support.twin_edits import compare_edits, compare_shortened_file
from tests.support.twin_seeds import compare_calls, compare_unusual_calls, compare_unusual_reads

pytestmark = [pytest.mark.sim, pytest.mark.usefixtures("extension")]

SEEDS_MAX = 50
RULES = tuple(
    str(SOURCES / place)
    for place in (
        *(
            "namenode/namespace/mutate",
            "namenode/namespace/checks",
            "namenode/namespace/query/status.py",
            "namenode/namespace/apply.py",
        ),
        *(
            "namenode/namespace/edit_paths.py",
            "namenode/services",
            "namenode/blocks/manager_parts/locations.py",
        ),
    )
)
"""In these places, each function with a condition needs a mark if the extension bypasses it."""
ONE_SIDED = set(Path(__file__).with_name("one_sided_conditions.txt").read_text().splitlines())
COMPARISONS = (
    compare_unusual_calls,
    compare_unusual_reads,
    compare_edits,
    compare_shortened_file,
    compare_calls,
)
RUST = ROOT / "native/src"
WITHOUT_CHECKS = {
    # These modules hold containers, codecs of single values, threads and system calls.
    *("batch", "column", "crash_marks", "helpers", "input", "lib", "messages", "names"),
    *("objects", "outcome", "output", "system_calls", "datanode/mod", "rpc/mod"),
    *("datanode/gathering", "datanode/stream", "datanode/turnstile"),
    # These modules convert data that has been accepted.
    *("file_infos", "image", "datanode/read_packets", "rpc/audit"),
    # These modules move calls and replies, which `requests` and `private_frames` check.
    *("rpc/run", "rpc/sending", "rpc/socket_jobs", "rpc/sockets"),
}
"""The modules outside `namenode` that repeat no check of access or integrity."""


class Comparison:
    """Runs the random comparison, and watches what the NameNode without the extension does."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self._twins = marked_code("extension")
        self._tracer = BranchTracer(self._twins, RULES)
        self._native: dict[bytes, set[CodeType]] = {}
        """The functions that the extension has called, for each call that it has answered."""
        self._bypassed: set[CodeType] = set()
        """The functions that only the other NameNode has run for such a call."""
        self._refuser: CodeType | None = None
        """The innermost marked function that has refused the current call."""
        self._overruled: set[CodeType] = set()
        """The marked functions that have refused a call that the extension has answered."""
        exchange, replay_into = ServedNameNode.exchange, twin_seeds.replay_into
        new_fault = RemoteFault.__init__

        def traced_fault(fault: RemoteFault, *arguments: Any, **options: Any) -> None:
            new_fault(fault, *arguments, **options)
            callers = (frame.f_code for frame, _ in traceback.walk_stack(sys._getframe()))
            self._refuser = next(filter(self._twins.__contains__, callers), self._refuser)

        async def traced(node: ServedNameNode, transport: Any, frames: Sequence[bytes]) -> Any:
            if frames[1:]:
                return [reply for one in frames for reply in await traced(node, transport, [one])]
            before = node.answered_natively.total()
            with self._tracer.tracing(jumps=not node.has_extension) as called:
                replies = await exchange(node, transport, frames)
            self._note(node, frames[0], set(called), node.answered_natively.total() > before)
            return replies

        def traced_replay(node: ServedNameNode, frame: bytes, *, extension: bool) -> None:
            with self._tracer.tracing(jumps=not extension) as called:
                left_to_python = replay_into(node, frame, extension=extension)
            self._note(node, frame, set(called), not left_to_python)

        patch.setattr(RemoteFault, "__init__", traced_fault)
        patch.setattr(ServedNameNode, "exchange", traced)
        patch.setattr(twin_seeds, "replay_into", traced_replay)

    def _note(
        self, node: ServedNameNode, frame: bytes, called: set[CodeType], is_native: bool
    ) -> None:
        refuser, self._refuser = self._refuser, None
        if not node.has_extension and frame in self._native:
            if refuser is not None:
                self._overruled.add(refuser)
            self._bypassed |= called - self._native.pop(frame)
        elif is_native:
            self._native[frame] = called

    def compare(self, seed: int) -> None:
        for compare in COMPARISONS:
            self._native.clear()
            self._overruled.clear()
            try:
                compare(seed)
            except AssertionError as error:
                error.add_note(f"The twins differ in {compare.__name__}({seed}).")
                for code in self._overruled:
                    error.add_note(
                        f"{code.co_qualname} has refused a call that the extension has answered."
                        f" Its twin is {self._twins[code]}"
                    )
                raise

    def run(self, seeds_max: int) -> list[str]:
        """Runs seeds until nothing is left to report. Returns what is left after the last one."""
        for seed in range(seeds_max):
            self.compare(seed)
            if not (findings := list(self._findings())):
                break
        return findings

    def unmarked(self) -> Iterator[str]:
        for code in self._bypassed - self._twins.keys():
            if code.co_filename.startswith(RULES) and has_conditions(code):
                yield f"the extension bypasses {code.co_qualname}: mark it with `restated_in`"

    def _findings(self) -> Iterator[str]:
        yield from self.unmarked()
        yield from one_sided(self._tracer, self._twins, ONE_SIDED)


def module_of(twin: str) -> str:
    """Returns the path of a twin's file below native/src, without the suffix."""
    module = "/".join(twin.split("::")[:-1])
    return module.removeprefix("crate/") if "/" in module else f"namenode/{module}"


def test_every_twin_exists_and_has_a_comparison() -> None:
    for twin in set().union(*all_marks().values()):
        assert area_of(twin)
        if "::" in twin:
            function = twin.rpartition("::")[2]
            source = (RUST / f"{module_of(twin)}.rs").read_text()
            assert re.search(rf"\bfn {function}\b", source), twin
        else:
            assert callable(pkgutil.resolve_name(f"hdfsd.{twin}"))


def test_every_module_in_rust_is_named_by_a_mark_or_has_no_checks() -> None:
    modules = {str(path.relative_to(RUST).with_suffix("")) for path in RUST.rglob("*.rs")}
    named = {module_of(twin) for twins in all_marks().values() for twin in twins if "::" in twin}
    assert {one for one in modules - named if not one.startswith("namenode/")} == WITHOUT_CHECKS


@pytest.mark.timeout(3000)  # A new condition is reported only after the last seed.
def test_random_calls_take_every_branch_of_a_restated_rule(monkeypatch: pytest.MonkeyPatch) -> None:
    findings = Comparison(monkeypatch).run(SEEDS_MAX)
    assert not findings, "\n".join(findings)


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(SEEDS_MAX))
def test_the_twins_agree_in_every_seed(monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    """The gate needs its later seeds only for a new condition, which a failing seed would hide."""
    comparison = Comparison(monkeypatch)
    comparison.compare(seed)
    assert not list(comparison.unmarked())


@pytest.mark.planted
def test_a_new_rule_without_a_setting_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    def check_component(ns: Any, name: bytes, parent_path: str) -> None:
        if name.endswith(b" "):
            raise HadoopIllegalArgument("refused")

    # A code object keeps its file, by which the tracer finds the rules.
    old = names.check_component.__code__
    new = check_component.__code__.replace(co_filename=old.co_filename, co_qualname=old.co_name)
    monkeypatch.setattr(names.check_component, "__code__", new)
    found = [one for one in Comparison(monkeypatch).run(1) if " in check_component." in one]
    assert found
    assert "Its twin is writes::check_name" in found[0]
