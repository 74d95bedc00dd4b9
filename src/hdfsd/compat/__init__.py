"""Adapter. Keeps the Python names of earlier releases working. No other package knows this one.

This file has the import hooks that apply two tables. Read `members` first, which explains the
second table. The other modules hold retired code, and are loaded only when it is needed.

`modules.tsv` has one line for each module that has moved: its former name and its present name.
Python asks `Finder` only after all other finders have failed, so that table is not read until a
program uses a former name. Both names then refer to the same module object.

`members.tsv` names the modules that have lost or renamed a member. `MemberFinder` lets Python load
such a module as usual, and then has `compat.members` add the former names to it.
"""

from __future__ import annotations

import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader

TYPE_CHECKING = False  # Importing `typing` for this constant would slow down every command.
if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import CodeType, ModuleType

_table: dict[str, str] = {}


def install() -> None:
    sys.meta_path.insert(sys.meta_path.index(PathFinder), MemberFinder())
    sys.meta_path.append(Finder())


def read_table(name: str) -> str:
    with open(f"{__file__.removesuffix('__init__.py')}{name}.tsv", "rb") as file:
        return file.read().decode()


def present_name(name: str) -> str:
    """Returns the present name of a module, or `name` itself if no module has moved from there."""
    if not _table:
        names = read_table("modules").split()
        _table.update(zip(names[::2], names[1::2]))
    return _table.get(name, name)


def keep_attributes(package: str) -> None:
    """Gives a package the attributes of the module that formerly had its name."""
    _add_former_names(sys.modules[package], [f"*\t{present_name(package)}"])


def _add_former_names(module: ModuleType, rows: list[str]) -> None:
    from hdfsd.compat.members import add_former_names

    add_former_names(module, dict(row.split("\t") for row in rows))


class Finder:
    """The finder and loader of former module names."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not name.startswith("hdfsd.") or present_name(name) == name:
            return None
        return ModuleSpec(name, self, origin=name)  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Lets Python create a placeholder, which `exec_module` replaces."""

    def exec_module(self, module: ModuleType) -> None:
        present = present_name(module.__name__)
        __import__(present)
        sys.modules[module.__name__] = sys.modules[present]

    def get_code(self, name: str) -> CodeType:
        """Serves `python -m`, with which a NameNode of an earlier release starts its helper."""
        source = f"import runpy; runpy.run_module({present_name(name)!r}, run_name='__main__')"
        return compile(source, name, "exec")


class MemberFinder:
    """The finder of the modules that `members.tsv` names."""

    def __init__(self) -> None:
        self._rows: dict[str, list[str]] = {}
        for line in read_table("members").splitlines():
            module, _, row = line.partition("\t")
            self._rows.setdefault(module, []).append(row)

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: object = None
    ) -> ModuleSpec | None:
        package = name.rpartition(".")[0]
        if package in _table and sys.modules[package].__name__ != package:
            # The package has moved too. Python would find the file there, and load a second copy.
            return Finder().find_spec(name)
        if name not in self._rows:
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is not None and spec.origin is not None:
            spec.loader = _MemberLoader(name, spec.origin, self._rows[name])
        return spec


class _MemberLoader(SourceFileLoader):
    def __init__(self, name: str, path: str, rows: list[str]) -> None:
        super().__init__(name, path)
        self._rows = rows

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        _add_former_names(module, self._rows)
