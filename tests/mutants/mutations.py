"""Core. Lists the mutants of a module: those of cosmic-ray, and swaps of any/all and min/max.

These changes are left out, because they change no decision: those in annotations, in the arguments
of log calls and in the options of `dataclass`, and swaps between `is` and `==`.
"""

from __future__ import annotations

import ast
import re
import warnings
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from cosmic_ray.ast import ast_nodes, get_ast
from cosmic_ray.mutating import mutate_code
from cosmic_ray.operators.operator import Example, Operator
from cosmic_ray.plugins import get_operator, operator_names

Position = tuple[int, int]
OPPOSITES = {"any": "all", "all": "any", "min": "max", "max": "min"}
EQUIVALENT = ("_Is_Eq", "_Eq_Is", "_IsNot_NotEq", "_NotEq_IsNot")
IGNORED_CALL = re.compile(r"dataclass|(.*[._])?log\.(debug|info|warning|error|exception|log)")


class SwapOpposites(Operator):
    def mutation_positions(self, node: Any) -> Iterator[tuple[Position, Position]]:
        if node.type == "name" and node.value in OPPOSITES and node.get_next_leaf() == "(":
            yield node.start_pos, node.end_pos

    def mutate(self, node: Any, index: int) -> Any:
        node.value = OPPOSITES[node.value]
        return node

    @classmethod
    def examples(cls) -> tuple[Example, ...]:
        return (Example("all(votes)", "any(votes)"),)


OPERATORS = {"SwapOpposites": SwapOpposites()} | {
    name: get_operator(name)()
    for name in sorted(operator_names())
    if not get_operator(name).arguments() and not name.endswith(EQUIVALENT)
}


@dataclass(frozen=True, order=True)
class Mutant:
    module: str
    line: int
    operator: str
    occurrence: int

    def applied_to(self, source: str) -> str:
        return mutate_code(source, OPERATORS[self.operator], self.occurrence)

    def is_valid_in(self, source: str) -> bool:
        """Returns whether the mutant compiles. If not, any test would seem to notice it."""
        try:
            with warnings.catch_warnings(action="error"):
                compile(self.applied_to(source), self.module, "exec")
        except SyntaxError:
            return False
        return True

    def lines_in(self, source: str) -> range:
        """Returns the lines of the changed statement, because coverage skips a line like `if (`."""
        starts = [
            node.lineno
            for node in ast.walk(ast.parse(source))
            if isinstance(node, ast.stmt | ast.ExceptHandler)
        ]
        first = max(start for start in starts if start <= self.line)
        return range(first, min((s for s in starts if s > self.line), default=self.line + 1))


def mutants_of(module: str, source: str) -> Iterator[Mutant]:
    ignored = [
        ((node.lineno, node.col_offset), (node.end_lineno, node.end_col_offset))
        for node in _ignored_nodes(ast.parse(source))
    ]
    nodes = [node for node in ast_nodes(get_ast(source)) if _can_change(node)]
    for name, operator in OPERATORS.items():
        starts = (start for node in nodes for start, _ in operator.mutation_positions(node))
        for occurrence, start in enumerate(starts):
            if not any(first <= start < end for first, end in ignored):
                yield Mutant(module, start[0], name, occurrence)


def _can_change(node: Any) -> bool:
    """Skips the most frequent nodes, which would each be offered to 200 operators in vain."""
    if node.type == "name":
        return node.value in OPPOSITES
    if node.type == "operator":
        return node.value not in ".,:=()[]{}"
    return node.type not in ("newline", "string", "trailer", "atom_expr", "simple_stmt")


def _ignored_nodes(tree: ast.AST) -> Iterator[ast.expr]:
    for node in ast.walk(tree):
        if annotation := getattr(node, "annotation", None) or getattr(node, "returns", None):
            yield annotation
        if isinstance(node, ast.Call) and IGNORED_CALL.fullmatch(ast.unparse(node.func)):
            yield node
