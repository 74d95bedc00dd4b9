"""Site files, lists, addresses and generic options mean the same to hdfsd and to Hadoop."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import DEPRECATED
from hdfsd.base.errors import ConfigError
from hdfsd.io.site import configuration_of
from tests.interop.hadoop import Hadoop
from tests.support.site_files import ADDRESSES, LISTS, SITE_FILES, row, site, write_site

pytestmark = [pytest.mark.interop, pytest.mark.timeout(120)]

COMMAND_LINES = (
    ("-D", "k=v", "-format"),
    ("-format", "-D", "k=v"),
    ("-Dk=v", "x"),
    ("-D=k=v",),
    ("--D", " k = v ", "x"),
    ("-fs", "h:8020", "x"),
    ("-fs=h", "-ls"),
    ("-fs", "local"),
    ("-D", "dfs.name.dir=/z", "-ls", "-fs", "x"),
)
OWN_DEFAULTS = (
    *(f"dfs.namenode.{name}.dir" for name in ("name", "edits", "checkpoint", "checkpoint.edits")),
    *("dfs.datanode.data.dir", "dfs.journalnode.edits.dir"),
    "dfs.namenode.retrycache.expirytime.millis",
)
Ask = Callable[..., dict[str, Any]]


@pytest.fixture(scope="module")
def ask(module_hadoop: Hadoop) -> Any:
    """Returns Hadoop's values for a configuration directory and a command line."""
    options = {"stdin": True, "stdout": True, "cwd": Path.cwd()}  # Both expand ${user.dir}.
    java = module_hadoop.start("java", module_hadoop.root, "SiteFiles", **options)
    with open(java.stdout.fileno(), "rb", closefd=False) as answers:  # They are long.

        def ask(directory: Path, *arguments: str) -> Any:
            java.stdin.write("\t".join([str(directory), *arguments]).encode() + b"\n")
            return json.loads(answers.readline())

        yield ask


def _on_one_line(values: dict[str, str]) -> dict[str, str]:
    """Our table of defaults has no line breaks. Hadoop's option parser adds MapReduce keys."""
    return {
        key: " ".join(value.split())
        for key, value in values.items()
        if not key.startswith("mapreduce.")
    }


def _differences(conf: Configuration, theirs: dict[str, str]) -> dict[str, str]:
    """Returns our values that are not Hadoop's, except for the defaults that we have changed."""
    ours, theirs = _on_one_line({key: conf.get(key) or "" for key in theirs}), _on_one_line(theirs)
    return {
        key: value
        for key, value in ours.items()
        if value != theirs[key] and not (key in OWN_DEFAULTS and conf.source(key) == "default")
    }


@pytest.mark.parametrize("name", SITE_FILES)
def test_every_value_of_a_site_file(ask: Ask, tmp_path: Path, name: str) -> None:
    content, expected = SITE_FILES[name]
    write_site(tmp_path, content)
    theirs = ask(tmp_path)["values"]
    conf, _ = configuration_of(["--config", str(tmp_path)])
    assert _differences(conf, theirs) == {}
    assert {key: theirs.get(DEPRECATED.get(key, key)) for key in expected} == expected


def test_hadoops_defaults_override_keys_of_hdfs_in_core_site(ask: Ask, tmp_path: Path) -> None:
    write_site(tmp_path, site())
    rows = row("dfs.replication", "2"), row("dfs.replication.max", "9", "<final>true</final>")
    (tmp_path / "core-site.xml").write_text(site(*rows))
    theirs = ask(tmp_path)["values"]
    assert (theirs["dfs.replication"], theirs["dfs.replication.max"]) == ("3", "9")


@pytest.mark.parametrize("words", COMMAND_LINES)
def test_a_command_line(ask: Ask, tmp_path: Path, words: tuple[str, ...]) -> None:
    write_site(tmp_path, site(row("k", "1")))
    answer = ask(tmp_path, *words)
    conf, rest = configuration_of(["--config", str(tmp_path), *words])
    assert rest == answer["rest"]
    assert _differences(conf, answer["values"]) == {}


def test_lists_and_addresses(ask: Ask, tmp_path: Path) -> None:
    rows = [row(f"list.{number}", text) for number, text in enumerate(LISTS)]
    rows += [row(f"address.{number}", text) for number, text in enumerate(ADDRESSES)]
    answer = ask(write_site(tmp_path, site(*rows)))
    conf, _ = configuration_of(["--config", str(tmp_path)])
    assert {key: list(conf.get_list(key)) for key in answer["lists"]} == answer["lists"]
    assert {key: _address(conf, key) for key in answer["addresses"]} == answer["addresses"]


def _address(conf: Configuration, key: str) -> str | None:
    try:
        address = conf.get_address(key, 99)
    except ConfigError:
        return None
    return None if address is None else f"{address.host} {address.port}"


def test_former_names_of_keys(ask: Ask, tmp_path: Path) -> None:
    """Without those that only Hadoop's HttpFS knows."""
    assert ask(write_site(tmp_path, site()))["deprecated"] == {
        old: new
        for old, new in DEPRECATED.items()
        if old != "hadoop.native.lib" and not old.startswith("httpfs.")
    }
