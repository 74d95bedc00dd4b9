"""The contributors' pages agree with the import rules, and name only code that exists."""

from __future__ import annotations

import re
import subprocess
import tomllib
from collections.abc import Iterator
from fnmatch import fnmatch
from functools import cache
from itertools import permutations
from pathlib import Path
from typing import Any

import pytest

ROOT = Path(__file__).resolve().parents[2]
ARCHITECTURE = (ROOT / "docs/contributors/architecture.md").read_text()
CONTRACTS = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"][
    "contracts"
]
PAGES = [
    ROOT / "CONTRIBUTING.md",
    ROOT / "docs/reference/protocol.md",
    *sorted(ROOT.glob("docs/contributors/*.md")),
]
NOT_CODE = {
    # These are files that a build, a test or a daemon writes.
    *("build/gate", "build/release", "dist/", "current/hdfsd-members", "current/hdfsd-size"),
    *("current/hdfsd-lineage", "current/hdfsd-starts", "paxos/N", "in_use.lock", "fsimage.ckpt_"),
    *("finalized.tmp", "lastcheckpoint.tmp", "previous.tmp", "removed.tmp"),
    # These are markers, commands, fixtures, campaigns and extras with the name of a nested package.
    *("calls", "doctor", "mount", "replicas", "server"),
    # These have dots for other reasons.
    *("ha.zookeeper.acl", "hdfsd.call", "os.memfd_create", "user.hdfsd*"),
}


def is_within(module: str, packages: list[str]) -> bool:
    return any(f"{module}.".startswith(f"{package}.") for package in packages)


def forbids(contract: dict[str, Any], importer: str, imported: str) -> bool:
    if contract["type"] == "forbidden":
        is_source = is_within(importer, contract["source_modules"])
        return is_source and is_within(imported, contract["forbidden_modules"])
    places = [
        (height, name)
        for module in (importer, imported)
        for height, layer in enumerate(reversed(contract.get("layers", [])))
        for name in layer.split(" | ")
        if is_within(module, [f"{container}.{name}" for container in contract["containers"]])
    ]
    return len(set(places)) == 2 and places[0][0] <= places[1][0]


def test_the_solid_arrows_are_exactly_the_allowed_imports() -> None:
    package_of = dict(re.findall(r'(\w+)\[".*<code>([\w.]+)</code>"]', ARCHITECTURE))
    packages = set(package_of.values())
    assert {"namenode", "failover", "journal.node"} <= packages

    def arrows(shape: str) -> set[tuple[str, str]]:
        ends = re.findall(rf"(\w+) {re.escape(shape)}(?:\|.*\|)? (\w+)", ARCHITECTURE)
        return {(package_of[start], package_of[end]) for start, end in ends}

    drawn = arrows("-->")
    while further := {(a, d) for a, b in drawn for c, d in drawn if b == c} - drawn:
        drawn |= further
    allowed = {
        (a, b)
        for a, b in permutations(packages, 2)
        if not any(forbids(contract, f"hdfsd.{a}", f"hdfsd.{b}") for contract in CONTRACTS)
    }
    assert drawn == allowed
    assert [(a, b) for a, b in arrows("-.->") if {(a, b), (b, a)} & allowed] == []


def test_the_order_of_packages_is_that_of_the_import_rules() -> None:
    (layers,) = (one["layers"] for one in CONTRACTS if one.get("containers") == ["hdfsd"])
    order = " > ".join(layers).replace(" | ", ", ").removeprefix("__main__ > ")
    assert order in ARCHITECTURE.splitlines()


@cache
def tracked_paths() -> frozenset[str]:
    """Returns the files and folders of the repository, including uncommitted ones."""
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard"]
    files = map(Path, subprocess.check_output(command, cwd=ROOT, text=True).splitlines())
    return frozenset(f"/{path}" for file in files for path in (file, *file.parents))


def is_path(name: str) -> bool:
    """A page may omit the beginning of a path. Words in capitals are placeholders."""
    pattern = "*/" + re.sub(r"(?<=/)[A-Z]+$", "*", name.rstrip("/"))
    return any(fnmatch(path, pattern) for path in tracked_paths())


def is_module(name: str, within: str = "") -> bool:
    """A module of hdfsd may be named without that prefix, or relative to the package `within`."""
    path = name.replace(".", "/")
    folders = ("", "/src", "/src/hdfsd", f"/src/hdfsd/{within}")
    candidates = {
        f"{folder}/{path}{suffix}" for folder in folders for suffix in ("", ".py", ".pyi")
    }
    return not candidates.isdisjoint(tracked_paths())


def stale_names(text: str) -> Iterator[str]:
    packages = {Path(path).parent for path in tracked_paths() if path.endswith("/__init__.py")}
    nested = {one.name for one in packages if one.is_relative_to("/src/hdfsd")}
    for line in text.splitlines():
        # The table of packages names modules relative to the package in the first cell.
        within = "".join(re.findall(r"^\| `(\w+)` \|", line))
        words = re.findall(r"`([^` ]+)`", line) + re.findall(r"python -m ((?!pytest)\S+\w)", line)
        if re.search("[→⇒]", line) and "`" not in line:
            words += re.findall(r"\w+[./][\w./]*\w", line)
        for word in set(words) - NOT_CODE:
            if re.fullmatch(r"\w[\w.*-]*(/[\w.*/-]*|\.(py|toml|tsv|lock|xml|yaml))", word):
                if not is_path(word):
                    yield word
            elif re.fullmatch(r"[a-z]\w*(\.[\w*]+)+", word) or word in nested:
                if not is_module(word, within):
                    yield word


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_named_modules_and_paths_exist(page: Path) -> None:
    assert sorted(set(stale_names(page.read_text()))) == []


@pytest.mark.parametrize(
    "text",
    ["`quorum.writer`", "`ports`", "`journal.nowhere`", "`sim/nowhere.py`", "a → rpc.intake"],
)
def test_a_stale_name_is_found(text: str) -> None:
    assert len(list(stale_names(text))) == 1
