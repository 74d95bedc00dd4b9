"""Every route in the source has an entry in the table of access rules."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

import pytest

import hdfsd
from hdfsd.daemons.gateways.kms import KMS_RULES
from hdfsd.daemons.web.server.access_rules import DATANODE_RULES, RULES, Access, listed_rule
from hdfsd.daemons.web.server.page_files import page_routes

SOURCE = Path(hdfsd.__file__).parent
MAKERS = {"router.py", "page_files.py"}
"""The modules that define `Route`, and the routes whose names `page_routes` is given."""


def _calls(node: ast.AST, name: str) -> bool:
    return isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == name


def _paths_in(file: Path, text: str) -> Iterator[str]:
    """Yields the keys under which a module stores a `Route`. A key that is no constant of the
    module raises an error."""
    names = vars(import_module(".".join(file.relative_to(SOURCE.parent).with_suffix("").parts)))

    def value(node: ast.expr) -> str:
        return str(eval(ast.unparse(node), dict(names)))

    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.Dict):
            for key, route in zip(node.keys, node.values):
                if key is not None and any(_calls(part, "Route") for part in ast.walk(route)):
                    yield value(key)
        elif isinstance(node, ast.Assign) and _calls(node.value, "Route"):
            yield from (value(one.slice) for one in node.targets if isinstance(one, ast.Subscript))
        elif isinstance(node, ast.Call) and _calls(node, "page_routes"):
            yield from page_routes(*map(value, (*node.args, *(k.value for k in node.keywords))))


def test_the_table_has_exactly_the_routes_of_the_source() -> None:
    found: set[str] = set()
    for file in (SOURCE / "daemons").rglob("*.py"):
        text = file.read_text()
        if file.name not in MAKERS and "hdfsd.daemons.web.server.router import" in text:
            found.update(_paths_in(file, text))
    assert {path for path in found if listed_rule(KMS_RULES, path) is None} == set()
    assert {path.removesuffix("/*") for path in KMS_RULES} - found == {"/static", "/favicon.ico"}


@pytest.mark.parametrize(
    ("path", "access"),
    [
        ("/logs", Access.ADMINISTRATOR),
        ("/logs/a/b", Access.ADMINISTRATOR),
        ("/logsx", None),
        ("/jmx/", None),
        ("//jmx", None),
        ("/webhdfs/v1/jmx", Access.USER_OR_TOKEN),
    ],
)
def test_the_rule_of_a_path(path: str, access: Access | None) -> None:
    assert listed_rule(RULES, path) is access


def test_a_datanode_asks_for_no_ticket_in_webhdfs() -> None:
    assert listed_rule(DATANODE_RULES, "/webhdfs/v1/f") is Access.TOKEN
