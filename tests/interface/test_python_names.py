"""The former names of modules lead to the present ones."""

from __future__ import annotations

import socket
import subprocess
import sys
from importlib import import_module

import pytest

from hdfsd.compat import present_name, read_table


def python(*arguments: str) -> str:
    command = [sys.executable, "-W", "error", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


@pytest.mark.parametrize(
    ("module", "name", "value"),
    [
        ("client.direct_lookups", "LOOKUPS", ("getFileInfo", "getListing", "getBlockLocations")),
        ("client.direct_lookups", "CALLS_MIN", 8),
        ("client.direct_lookups", "PATIENCE_S", 0.25),
        ("client.direct_lookups", "REST_S", 10.0),
        ("client.direct_lookups", "RECEIVE_BYTES", 65536),
        ("doctor.security_rules", "NAMES_MAX", 5),
    ],
)
def test_a_former_constant_keeps_its_value(module: str, name: str, value: object) -> None:
    assert getattr(import_module(f"hdfsd.{module}"), name) == value


def test_a_former_name_is_the_same_module() -> None:
    former = import_module("hdfsd.base.config")
    assert former is import_module("hdfsd.config.configuration")
    assert former.__spec__ is not None
    assert former.__name__ == former.__spec__.name == "hdfsd.config.configuration"


@pytest.mark.parametrize(
    "program",
    [
        "from hdfsd.base.config import Configuration as found",
        "from hdfsd.base import config; found = config.Configuration",
        "import hdfsd.base.config; found = hdfsd.base.config.Configuration",
        "from hdfsd.cli.dfs import main as found",
        "from hdfsd.cli import dfs; found = dfs.main",
        "from hdfsd.cli.dfs import *; found = main",
        "import pickle; found = pickle.loads(b'chdfsd.base.config\\nConfiguration\\n.')",
    ],
)
def test_every_form_of_import_works_in_a_new_process(program: str) -> None:
    assert python("-c", f"{program}; print(callable(found))") == "True\n"


def test_a_module_of_a_renamed_package_is_loaded_only_once() -> None:
    program = "import hdfsd.archive.manifest as a, hdfsd.metadata_backup.manifest as b"
    assert python("-c", f"{program}; print(a is b, a.__name__)") == (
        "True hdfsd.metadata_backup.manifest\n"
    )


def test_a_former_name_can_be_run_as_a_program() -> None:
    """A NameNode that runs during an upgrade in place starts this helper by its former name."""
    ours, theirs = socket.socketpair()
    ours.close()
    with theirs:
        command = [sys.executable, "-P", "-m", "hdfsd.io.shared_steps"]
        served = subprocess.run(command, stdin=theirs.fileno(), capture_output=True, check=False)
    assert (served.returncode, served.stderr) == (0, b"")
    refused = subprocess.run(command, input=b"", capture_output=True, check=False)
    assert b"non-socket" in refused.stderr


def test_unknown_names_are_refused_as_usual() -> None:
    with pytest.raises(ModuleNotFoundError, match=r"hdfsd\.base\.nothing"):
        import_module("hdfsd.base.nothing")
    assert not hasattr(import_module("hdfsd.cli.dfs"), "nothing")


def test_the_source_uses_only_present_names() -> None:
    """The table is still unread after all modules were imported."""
    program = """
import hdfsd, importlib, pkgutil
for module in pkgutil.walk_packages(hdfsd.__path__, "hdfsd."):
    importlib.import_module(module.name)
print(len(hdfsd.compat._table))
"""
    assert python("-c", program) == "0\n"


def test_the_table_leads_to_modules_that_exist() -> None:
    table = read_table("modules")
    for former, present in map(str.split, table.splitlines()):
        assert present_name(former) == import_module(present).__name__
