"""Checks the source tree: the kinds and imports of modules, the sizes of folders, and leftovers."""

from __future__ import annotations

import ast
import re
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SOURCE = ROOT / "src/hdfsd"
SIMULATOR = ROOT / "simulator"
UNIT_TESTS = ROOT / "tests/unit"

GRADES = ("Data", "Core", "Driver", "Adapter")
WORLD = frozenset(
    {
        *("asyncio", "socket", "socketserver", "select", "selectors", "ssl"),
        *("time", "random", "os", "threading", "multiprocessing", "subprocess", "signal"),
        *("logging", "shutil", "tempfile", "pathlib"),
        *("kazoo", "aiohttp", "uvloop", "hdfs_native"),
    }
)
FORBIDDEN = {
    # A core makes decisions: no I/O, no waiting, no randomness of its own.
    "Data": WORLD,
    "Core": WORLD,
    # A driver may wait with asyncio and log; everything else comes through a port.
    "Driver": WORLD - {"asyncio", "logging"},
}
ALLOWED = {
    # The ports' types use asyncio's protocols.
    SOURCE / "base/ports": "asyncio",
    # The simulated world has its own seeded random numbers.
    SIMULATOR: "random",
}
FILES_MAX = 25
BANNED_NAMES = {"util", "utils", "helper", "helpers", "impl", "common", "misc"}
LEFTOVER = re.compile(
    r"\b(TODO|FIXME|XXX|HACK)\b|\bbreakpoint\(|\bpdb\b|^<{7} |^>{7} ", re.MULTILINE
)
BANNED_CALLS = {
    "asyncio.get_event_loop": "asyncio.get_running_loop",
    "asyncio.create_task": "a TaskGroup of the daemon, or loop.create_task with its owner named",
    "datetime.utcnow": "the clock port",
    "time.time": "the clock port",
}


def modules() -> Iterator[Path]:
    for path in sorted((*SOURCE.rglob("*.py"), *SIMULATOR.rglob("*.py"))):
        if "pb" not in path.relative_to(ROOT).parts:
            yield path


MODULES = list(modules())


@cache
def tree_of(path: Path) -> ast.Module:
    return ast.parse(path.read_text())


def grade_of(path: Path) -> str:
    """The first word of the module's docstring: the kind of the module."""
    text = ast.get_docstring(tree_of(path)) or ""
    return text.partition(".")[0]


def imported_roots(path: Path) -> set[str]:
    """Top-level names of all imports, wherever they are in the file."""
    found = set()
    for node in ast.walk(tree_of(path)):
        if isinstance(node, ast.Import):
            found |= {alias.name.partition(".")[0] for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and node.module and node.level == 0:
            found.add(node.module.partition(".")[0])
    return found


def dotted_calls(path: Path) -> Iterator[tuple[int, str]]:
    for node in ast.walk(tree_of(path)):
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute):
            if isinstance(node.func.value, ast.Name):
                yield node.lineno, f"{node.func.value.id}.{node.func.attr}"


def problems(check: Callable[[Path], Iterator[str]], paths: Iterable[Path] = MODULES) -> str:
    """All complaints of a check, one per line, each with its file."""
    return "\n".join(
        f"{path.relative_to(ROOT)}: {complaint}" for path in paths for complaint in check(path)
    )


def test_there_is_something_to_check() -> None:
    assert len(MODULES) > 50


def test_first_word_is_a_grade_and_imports_keep_it() -> None:
    def check(path: Path) -> Iterator[str]:
        grade = grade_of(path)
        if grade not in GRADES:
            yield f"the docstring begins with {grade!r}, not with a grade"
        allowed = {name for folder, name in ALLOWED.items() if folder in path.parents}
        wrong = imported_roots(path) & FORBIDDEN.get(grade, frozenset()) - allowed
        if wrong:
            yield f"{grade} imports {sorted(wrong)}: ask a port, or have it passed in"

    assert not problems(check)


def test_each_package_says_which_module_to_read_first() -> None:
    def check(path: Path) -> Iterator[str]:
        text = " ".join((ast.get_docstring(ast.parse(path.read_text())) or "").split())
        named = re.search(r"[Rr]ead `([\w.]+)` first", text)
        if named is None or not (path.parent / f"{named[1].replace('.', '/')}.py").exists():
            yield "does not name a module to read first"

    packages = [path for path in MODULES if path.name == "__init__.py" and path.parent != SOURCE]
    assert not problems(check, packages)


def test_names_say_something() -> None:
    def check(path: Path) -> Iterator[str]:
        if path.stem in BANNED_NAMES:
            yield "says nothing: name what is in it"

    assert not problems(check)


def test_folders_are_small() -> None:
    def check(folder: Path) -> Iterator[str]:
        if (count := sum(one.is_file() for one in folder.iterdir())) > FILES_MAX:
            yield f"has {count} files: divide it by their jobs"

    assert not problems(check, {path.parent for path in (*MODULES, *SOURCE.rglob("*.js"))})


def test_docstrings_name_their_subject() -> None:
    def check(path: Path) -> Iterator[str]:
        for node in ast.walk(tree_of(path)):
            if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
                if found := re.match(r"(\w+\. )?(Of|Those|For|By)\b", str(node.value.value)):
                    yield f"line {node.lineno} begins with {found[2]!r}: write a full sentence"

    assert not problems(check)


def test_nothing_is_left_over() -> None:
    def check(path: Path) -> Iterator[str]:
        text = path.read_text()
        for found in LEFTOVER.finditer(text):
            yield f"line {text[: found.start()].count(chr(10)) + 1}: {found[0]!r}"

    assert not problems(check, [*MODULES, *unit_tests()])


def test_banned_calls() -> None:
    def check(path: Path) -> Iterator[str]:
        if grade_of(path) != "Adapter":
            for line, name in dotted_calls(path):
                if name in BANNED_CALLS:
                    yield f"line {line}: {name}: use {BANNED_CALLS[name]}"

    assert not problems(check)


def test_the_tests_do_not_import_the_benchmarks() -> None:
    def check(path: Path) -> Iterator[str]:
        if "bench" in path.read_text() and "bench" in imported_roots(path):
            yield "imports bench, which imports tests: move it to bench/tests"

    assert not problems(check, sorted((ROOT / "tests").rglob("*.py")))


def unit_tests() -> list[Path]:
    return sorted(UNIT_TESTS.rglob("test_*.py"))


def test_nothing_sleeps_to_synchronise_in_unit_tests() -> None:
    sleepers = [
        f"{path.relative_to(ROOT)}:{line}"
        for path in unit_tests()
        if "time.sleep" in path.read_text()
        for line, name in dotted_calls(path)
        if name == "time.sleep"
    ]
    assert not sleepers, f"wait for the thing itself: {sleepers}"
