"""The source uses only what every build of Python has, and changes no library for its importer."""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from tests.style.test_tidy import MODULES, ROOT, problems, tree_of

SYSTEM_MODULES = {"fcntl", "mmap", "os", "resource", "select", "socket", "ssl", "termios", "time"}
"""The modules whose contents depend on the C libraries with which Python was built."""
PORTABLE = ROOT / "tests/pythons/portable_names.txt"


@cache
def foreign_names(path: Path) -> list[tuple[str, ast.AST]]:
    """Returns each import from a library, and each attribute or call of an imported name."""
    nodes = list(ast.walk(tree_of(path)))
    imported: dict[str, str] = {}
    found: list[tuple[str, ast.AST]] = []
    for node in nodes:
        if isinstance(node, ast.Import | ast.ImportFrom):
            prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
            for alias in node.names:
                imported[alias.asname or alias.name] = prefix + alias.name
                found.append((prefix + alias.name, node))
    for node in nodes:
        match node.func if isinstance(node, ast.Call) else node:
            case ast.Attribute(ast.Name(owner), member) if owner in imported:
                found.append((f"{imported[owner]}.{member}", node))
    return [(name, node) for name, node in found if not name.startswith("hdfsd")]


def system_names() -> set[str]:
    names = {name for path in MODULES for name, _ in foreign_names(path)}
    return {name for name in names if name.rpartition(".")[0] in SYSTEM_MODULES}


def test_all_names_of_the_system_are_known_to_be_portable() -> None:
    unknown = system_names() - set(PORTABLE.read_text().split())
    assert not unknown, f"add the names to {PORTABLE}, and run make test-conda"


def test_no_call_has_an_option_that_some_builds_refuse() -> None:
    def check(path: Path) -> Iterator[str]:
        for name, node in foreign_names(path):
            if not isinstance(node, ast.Call):
                continue
            if name == "os.posix_spawn" and any(word.arg == "setsid" for word in node.keywords):
                yield f"line {node.lineno}: use start_new_session of subprocess.Popen"
            if name in ("os.preadv", "os.pwritev") and node.args[3:]:
                yield f"line {node.lineno}: the flags of {name} need glibc 2.26"

    assert not problems(check)


def test_no_member_of_a_library_is_replaced() -> None:
    def check(path: Path) -> Iterator[str]:
        for name, node in foreign_names(path):
            is_assigned = isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
            if is_assigned and name.partition(".")[0] not in sys.stdlib_module_names:
                yield f"replaces {name} for the whole process"

    assert not problems(check)
