"""A new rule in a function that the extension restates can't pass unnoticed (base.twins)."""

from __future__ import annotations

import pkgutil
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import CodeType
from typing import Any

import pytest

from hdfsd.base.errors import HadoopIllegalArgument
from hdfsd.namespace import mutate
from hdfsd.namespace.mutate import names
from tests.conftest import ROOT
from tests.support.branch_tracing import BranchTracer
from tests.support.fakes.served_namenode import ServedNameNode
from tests.support.restated_rules import all_marks, area_of, marked_code, one_sided
from tests.support.twin_seeds import compare_unusual_calls

pytestmark = [pytest.mark.sim, pytest.mark.usefixtures("extension")]

SEEDS_MAX = 80
RULES = (str(Path(mutate.__file__).parent),)

ONE_SIDED = {
    # `resolve` has refused the other cases.
    "if at.directory == NO_ROW and at.row != ROOT:",
    "if at.directory != NO_ROW and ns.kinds[at.directory] != DIRECTORY:",
    "if ns.kinds[at.row] != FILE:",
    # The handler has committed the block, or has refused it.
    "if not _same(last, blocks[-1]):",
    # Only an image or an edit of Hadoop has such a policy.
    "if not policy.has_groups:",
    # The other way needs time to pass, which stands still in the comparison.
    "return plan._replace(failure=plan.failure or exists, again=False)",
    "or blocks.has_minimum_replicas(file.blocks[behind].block_id)",
    # The comparison has a KMS, and a key in stock for each call.
    "key = None if new.take_key is None else new.take_key(zone.keyName)",
    "if key is None:",
}
"""The conditions that the comparison can't take both ways. A changed line is no longer listed."""


class Comparison:
    """Runs the random comparison, and watches what the NameNode without the extension does."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self._twins = marked_code("extension")
        self._tracer = BranchTracer(self._twins, RULES)
        self._native: dict[bytes, set[CodeType]] = {}
        """The functions that the extension has called, for each call that it has answered."""
        self._bypassed: set[CodeType] = set()
        """The functions that only the other NameNode has run for such a call."""
        exchange = ServedNameNode.exchange

        async def traced(node: ServedNameNode, transport: Any, frames: Sequence[bytes]) -> Any:
            if frames[1:]:
                return [reply for one in frames for reply in await traced(node, transport, [one])]
            before = node.answered_natively.total()
            with self._tracer.tracing(jumps=not node.has_extension) as called:
                replies = await exchange(node, transport, frames)
            self._note(node, frames[0], called, node.answered_natively.total() > before)
            return replies

        patch.setattr(ServedNameNode, "exchange", traced)

    def _note(
        self, node: ServedNameNode, frame: bytes, called: set[CodeType], is_native: bool
    ) -> None:
        if not node.has_extension and frame in self._native:
            self._bypassed |= called - self._native.pop(frame)
        elif is_native:
            self._native[frame] = called

    def run(self, seeds_max: int) -> list[str]:
        """Runs seeds until nothing is left to report. Returns what is left after the last one."""
        for seed in range(seeds_max):
            compare_unusual_calls(seed)
            if not (findings := list(self._findings())):
                break
        return findings

    def _findings(self) -> Iterator[str]:
        for code in self._bypassed - self._twins.keys():
            if "<" not in code.co_name:
                yield f"the extension bypasses {code.co_qualname}: mark it with `restated_in`"
        yield from one_sided(self._tracer, self._twins, ONE_SIDED)


def test_every_twin_exists_and_has_a_comparison() -> None:
    for twin in set().union(*all_marks().values()):
        assert area_of(twin)
        if "::" in twin:
            module, function = twin.split("::")
            source = (ROOT / f"native/src/namenode/{module}.rs").read_text()
            assert re.search(rf"\bfn {function}\b", source), twin
        else:
            assert callable(pkgutil.resolve_name(f"hdfsd.{twin}"))


def test_random_calls_take_every_branch_of_a_restated_rule(monkeypatch: pytest.MonkeyPatch) -> None:
    findings = Comparison(monkeypatch).run(SEEDS_MAX)
    assert not findings, "\n".join(findings)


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
