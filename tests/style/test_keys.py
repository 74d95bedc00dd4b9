"""Configuration keys that are marked as obeyed are read, and so is every field of the settings."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.base.config.keys import KEYS, Effect
from hdfsd.base.config.numbers import NUMBER_TYPES, Meaning

SOURCE = Path(__file__).resolve().parents[2] / "src/hdfsd"
TABLES = {
    "keys.py",
    "review.py",
    "client_timeouts.py",
    "outage_estimate.py",
    "site_defaults.py",
    "capacity.py",
}
"""The modules that name keys without obeying them, such as those of Java's client."""
MODULES = {
    path: ast.parse(path.read_text()) for path in SOURCE.rglob("*.py") if "pb" not in path.parts
}
SETTINGS = {
    node.name: node
    for path, module in MODULES.items()
    if path.name.endswith("settings.py")
    or (path.parts[-3] == "config" and path.parent.name != "checks")
    for node in module.body
    if isinstance(node, ast.ClassDef)
    and node.name != "DataDirectory"  # Its objects are only found in tuples.
}
GROUPS_OF_SETTINGS = ("settings.", "limits.", "replication.", "safemode.")
VALUES = {
    **dict.fromkeys(("int", "size", "ms", "s", "m"), "int"),
    **dict.fromkeys(("text", "path"), "str"),
    **dict.fromkeys(("list", "paths"), "tuple[str, ...]"),
    "float": "float",
    "bool": "bool",
    "address": "Address",
}
"""The Python type of each type of key."""


@pytest.mark.slow
def test_the_obeyed_keys_are_those_that_the_source_reads() -> None:
    read = {
        text
        for path, module in MODULES.items()
        if path.name not in TABLES and "minicluster" not in path.parts  # It writes site files.
        for text in strings(module)
    }
    obeyed = {name for name, key in KEYS.items() if key.effect is Effect.OBEYED}
    guards = {name for name, key in KEYS.items() if key.effect is Effect.GUARD}
    assert obeyed - read == set(), "marked as obeyed, and read nowhere"
    assert (read & set(KEYS)) - obeyed - guards == set(), (
        "read, and not marked: write `obeyed`, a type and a note in its table, then make docs"
    )


def strings(module: ast.Module) -> Iterator[str]:
    """The strings of a module, without docstrings."""
    docstrings = {id(node.value) for node in ast.walk(module) if isinstance(node, ast.Expr)}
    for node in ast.walk(module):
        if isinstance(node, ast.Constant) and id(node) not in docstrings:
            yield str(node.value)


@pytest.mark.slow
def test_every_setting_has_an_effect() -> None:
    """Each field is read from an object that has a name of its class, or by the class itself."""
    names = {(kind, name) for module in MODULES.values() for kind, name in declared(module)}
    names |= {(kind, "settings") for kind in SETTINGS}
    reads = {
        (last_name(node.value), node.attr)
        for module in MODULES.values()
        for node in ast.walk(module)
        if isinstance(node, ast.Attribute)
    }
    unread = {
        f"{kind}.{field}"
        for kind, node in SETTINGS.items()
        for field, _ in fields(node)
        if f"self.{field}" not in ast.unparse(node)
        and not any((name, field) in reads for known, name in names if known == kind)
    }
    assert unread == set()


def declared(module: ast.Module) -> Iterator[tuple[str, str]]:
    """The settings classes in annotations, each with the name that it annotates."""
    for node in ast.walk(module):
        if isinstance(node, ast.arg | ast.AnnAssign) and node.annotation is not None:
            name = node.arg if isinstance(node, ast.arg) else last_name(node.target)
            for part in ast.walk(node.annotation):
                if isinstance(part, ast.Name) and part.id in SETTINGS:
                    yield part.id, name


def last_name(node: ast.expr) -> str:
    """`self._settings.checkpoint` is checkpoint; a leading underscore does not count."""
    return ast.unparse(node).rpartition(".")[2].lstrip("_")


def fields(node: ast.ClassDef) -> Iterator[tuple[str, ast.AnnAssign]]:
    for item in node.body:
        if isinstance(item, ast.AnnAssign):
            yield ast.unparse(item.target), item


def test_fields_have_the_type_of_their_key() -> None:
    for kind, node in SETTINGS.items():
        for name, field in fields(node):
            if isinstance(field.value, ast.Call) and ast.unparse(field.value.func) == "setting":
                key = ast.literal_eval(field.value.args[0])
                wanted = VALUES[KEYS[key].type]
                assert ast.unparse(field.annotation).removesuffix(" | None") == wanted, (kind, name)


def test_a_setting_keeps_its_name_in_the_settings_of_lower_packages() -> None:
    """A name may only gain or lose a prefix, as in `safemode_threshold=safemode.threshold`."""
    renamed = [
        f"{path.name}: {ast.unparse(argument)}"
        for path, module in MODULES.items()
        for call in constructions_of_settings(module)
        for argument in call.keywords
        if isinstance(argument.value, ast.Attribute) and argument.arg
        if not argument.arg.endswith(argument.value.attr)
        and not argument.value.attr.endswith(argument.arg)
        if ast.unparse(argument.value).removeprefix("self._").startswith(GROUPS_OF_SETTINGS)
    ]
    assert renamed == []


def constructions_of_settings(module: ast.Module) -> Iterator[ast.Call]:
    """Yields the calls of classes of settings, also those that such a class makes as `cls`."""
    kinds = ("Settings", "Plan")
    for top in module.body:
        is_inside = isinstance(top, ast.ClassDef) and top.name.endswith(kinds)
        for node in ast.walk(top):
            if isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
                name = node.func.id
                if name.endswith(kinds) or name == "Limits" or (is_inside and name == "cls"):
                    yield node


def test_every_numeric_key_declares_what_zero_and_negative_values_mean() -> None:
    numeric = {name for name, key in KEYS.items() if key.type in NUMBER_TYPES}
    declared = {name for name, key in KEYS.items() if key.zero and key.negative}
    assert numeric == declared, "write the meanings after the type in keys.tsv, as in off/refused"
    for name in numeric:
        key = KEYS[name]
        assert key.zero not in (Meaning.SPECIAL, Meaning.NEVER), name
        if key.negative is Meaning.SPECIAL:
            assert "-1" in key.note or "negative" in key.note, name
