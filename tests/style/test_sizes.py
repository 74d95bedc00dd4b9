"""Every size of a step, a batch or a batch path stands in config.sizes, where seeds draw it."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

SOURCE = Path(__file__).resolve().parents[2] / "src/hdfsd"
PACKAGES = (
    *("namenode", "daemons/web/namenode", "base/storage", "datanode"),
    *("journal/node", "journal/quorum", "journal/editlog", "journal/shared_dir"),
    *("journal/contact", "journal/history", "journal/rules"),
)
SIZE_NAME = re.compile(r"(^|_)(STEPS?|BATCH(ES)?|CHUNKS?|THRESHOLD|SLICE|ROWS)(_|$)|_FROM$")
OTHER_NAME = re.compile(r"_(MS|S|COST|WORK|BITS|MASK)(_MIN|_MAX)?$|_PER_(COST|WORK)$")
"""Time limits, the costs that steps count, and the fields of formats."""
BUFFER_NAME = re.compile(r"(READ|PIECE|COPY|REWRITE|SEARCH|BUFFER|SECTOR|PAGE)_BYTES$")
"""The sizes of I/O buffers and of the disk's units."""
GIVES_UP = "a search gives up, which changes its result"
EXCEPTIONS = {
    "namenode/blocks/manager_parts/movable.py:EXAMINED_MAX": GIVES_UP,
    "namenode/blocks/placement/choice.py:CONDITION_TRIES": GIVES_UP,
    "journal/editlog/segment_end.py:_SUCCESSORS_MAX": GIVES_UP,
    "namenode/image/columns/decode.py:WORD": "the width of a number",
    "namenode/image/viewer/distribution.py:STEP_BYTES": "the default of Hadoop's option -step",
    "namenode/namespace/state/removal.py:_ROWS_PER_SNAPSHOT_INODE": "a cost",
    "daemons/web/namenode/beans/checkpoint_metrics.py:FILES_SHOWN_MAX": "the length of a list",
}
"""The constants that only look like sizes, with the reason."""


def _is_number(node: ast.expr | None) -> bool:
    if isinstance(node, ast.BinOp):
        return _is_number(node.left) or _is_number(node.right)
    return isinstance(node, ast.Constant) and type(node.value) is int


def _constants(tree: ast.Module) -> Iterator[str]:
    """Yields the names of the integers that a module and its classes define."""
    classes = [node for node in tree.body if isinstance(node, ast.ClassDef)]
    for node in (*tree.body, *(one for each in classes for one in each.body)):
        if isinstance(node, ast.Assign | ast.AnnAssign):
            target = node.target if isinstance(node, ast.AnnAssign) else node.targets[0]
            pairs = zip(
                getattr(target, "elts", [target]), getattr(node.value, "elts", [node.value])
            )
            for name, value in pairs:
                if isinstance(name, ast.Name) and name.id.isupper() and _is_number(value):
                    yield name.id


def _pauses(statement: ast.stmt) -> bool:
    return ast.unparse(statement) in ("yield", "await asyncio.sleep(0)")


def _sizing(node: ast.AST) -> list[ast.expr]:
    """Returns the expressions with which a node cuts work into pieces or chooses by its amount."""
    match node:
        case ast.If(test=test, body=body) if any(map(_pauses, body)):
            return [test]
        case ast.Call(func=ast.Name("range"), args=[_, _, stride]):
            return [stride]
        case ast.Call(
            func=ast.Name("islice" | "batched") | ast.Attribute(attr="islice" | "batched")
        ):
            return node.args[1:]
        case ast.If(test=ast.Compare(left=ast.Call(func=ast.Name("len")), comparators=[bound])):
            # A limit that refuses input or trims a list ends in MAX. A threshold has no such name.
            is_limit = isinstance(node.body[-1], ast.Raise) or ast.unparse(bound).endswith("MAX")
            return [] if is_limit or isinstance(bound, ast.BinOp) else [bound]
    return []


def sizes_in(text: str) -> set[str]:
    """Returns the constants of a module whose name or use shows that they are sizes."""
    tree = ast.parse(text)
    used = {
        getattr(part, "id", None) or getattr(part, "attr", None)
        for node in ast.walk(tree)
        for expression in _sizing(node)
        for part in ast.walk(expression)
    }
    return {
        name
        for name in _constants(tree)
        if (name in used or SIZE_NAME.search(name))
        and not (OTHER_NAME.search(name) or BUFFER_NAME.search(name))
    }


def test_no_size_is_declared_elsewhere() -> None:
    found = {
        f"{path.relative_to(SOURCE)}:{name}"
        for package in PACKAGES
        for path in (SOURCE / package).rglob("*.py")
        for name in sizes_in(path.read_text())
    }
    assert sorted(found - EXCEPTIONS.keys()) == [], "make these fields of config.sizes.Sizes"
    assert sorted(EXCEPTIONS.keys() - found) == []


@pytest.mark.parametrize(
    "text",
    [
        "REMOVAL_STEP = 6000",
        "COLUMNS_FROM: Final = 10_000",
        "class Walk:\n BATCH_ROWS, TAG = 1 << 13, 'x'",
        "N = 9\ndef f(n):\n if n % N == 0:\n  yield",
        "N = 9\nasync def f(n):\n if n > N:\n  await asyncio.sleep(0)",
        "N = 9\ndef f(n): return range(0, n, N)",
        "N = 9\ndef f(rows): return islice(rows, N)",
        "N = 9\ndef f(rows):\n if len(rows) >= N:\n  return together(rows)",
    ],
)
def test_each_form_of_a_size_is_noticed(text: str) -> None:
    assert len(sizes_in(text)) == 1
