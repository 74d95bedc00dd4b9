"""pyproject.toml declares what the source imports, and the manual gives each a reason."""

from __future__ import annotations

import re
import tomllib
from importlib.metadata import packages_distributions, version
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())
DECLARED = PROJECT["project"]["dependencies"]
PAGE = ROOT / "docs/contributors/dependencies.md"
RUNTIME, DEVELOPMENT, *OTHERS = PAGE.read_text().split("\n## ")
IMPORT = re.compile(r'(?:^\s*(?:from|import) |find_spec\(")(\w+)', re.MULTILINE)
"""An import, or the search for a package of which only the files are used."""


def test_the_source_imports_exactly_the_declared_dependencies() -> None:
    sources = [path.read_text() for path in (ROOT / "src").rglob("*.py")]
    imported = {name for text in sources for name in IMPORT.findall(text)} - {"hdfsd"}
    installed = packages_distributions()
    packages = {package for name in imported for package in installed.get(name, ())}
    packages.add("pyasn1")  # It is declared only to bound the version that ldap3 gets.
    packages.discard("pip")  # An error message only asks whether it is installed.
    packages.add("s3fs")  # fsspec imports it.
    extras = PROJECT["project"]["optional-dependencies"].values()
    assert sorted(packages) == names_of(DECLARED + [one for extra in extras for one in extra])


def test_the_page_gives_each_dependency_one_reason() -> None:
    assert documented(RUNTIME) == names_of(DECLARED)
    assert documented(DEVELOPMENT) == names_of(PROJECT["dependency-groups"]["dev"])


def test_the_page_gives_each_upper_bound_a_reason() -> None:
    (bounds,) = (section for section in OTHERS if section.startswith("Upper bounds"))
    bounded = [one for one in DECLARED if re.search("<|==", one.partition(";")[0])]
    assert documented(bounds) == names_of(bounded)


def names_of(requirements: list[str]) -> list[str]:
    """Without versions: `google-crc32c>=1.7` is google-crc32c."""
    return sorted(re.split(r"[>=;]", requirement)[0] for requirement in requirements)


def documented(section: str) -> list[str]:
    """The first column of its table; a row may have several names."""
    rows = re.findall(r"^\| (.+?) \|", section, re.MULTILINE)
    return sorted(name for row in rows[1:] for name in row.split(", "))


def test_the_oldest_accepted_protobuf_runs_the_generated_messages() -> None:
    """They refuse a runtime that is older than their generator, which must therefore be pinned."""
    generated = (ROOT / "src/hdfsd/protocol/wire/pb/hdfs_pb2.py").read_text()
    (needed,) = re.findall(r"Protobuf Python Version: ([\d.]+)", generated)
    assert f"protobuf>={needed}" in DECLARED
    assert f"grpcio-tools=={version('grpcio-tools')}" in PROJECT["build-system"]["requires"]
