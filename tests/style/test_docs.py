"""Generated pages are up to date."""

from __future__ import annotations

import importlib.util
import re
import subprocess
import sys
from pathlib import Path
from types import ModuleType

import pytest

from hdfsd.base.command_syntax import PATH, Syntax
from hdfsd.journal.editlog.ops import AddOp, SetGenstampV1Op
from hdfsd.protocol.wire.packets import Op
from hdfsd.protocol.wire.services import (
    ALIAS_MAP_PROTOCOL,
    CLIENT_PROTOCOL,
    INTER_DATANODE_PROTOCOL,
)
from hdfsd.tools.console.paths_and_commands import Command

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "page"),
    [
        ("coverage", "docs/reference/coverage.md"),
        ("configuration", "docs/reference/configuration.md"),
        ("state_machines", "docs/contributors/state-machines.md"),
        ("packages", "docs/contributors/packages.md"),
    ],
)
def test_a_generated_page_is_fresh(name: str, page: str) -> None:
    command = [sys.executable, str(ROOT / f"scripts/{name}.py")]
    made = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert (ROOT / page).read_text() == made, f"{page} is out of date: make docs"


@pytest.fixture(scope="module")
def probes() -> ModuleType:
    path = ROOT / "scripts/probes.py"
    spec = importlib.util.spec_from_file_location("probes", path)
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


class Idle(Command):
    """Accepts an option without using it."""

    SYNTAX = Syntax("-x", PATH)


@pytest.mark.slow
def test_probes_tell_what_is_there_from_what_is_not(
    probes: ModuleType, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(probes, "DFS_COMMANDS", {**probes.DFS_COMMANDS, "idle": Idle})
    assert probes.dfs_takes("ls", "-R")
    assert not probes.dfs_takes("ls", "-Z")
    assert probes.dfs_heeds("ls", "-R")
    assert probes.dfs_takes("idle", "-x")
    assert not probes.dfs_heeds("idle", "-x")
    assert probes.haadmin_takes("failover", "--forcefence")
    assert not probes.haadmin_takes("checkHealth", "--forcefence")
    assert probes.data_operation_is_built(Op.READ_BLOCK)
    assert not probes.data_operation_is_built(Op.CUSTOM)
    assert probes.is_issued(AddOp)
    assert not probes.is_issued(SetGenstampV1Op)
    assert probes.refusals()["INODE"] == []
    assert probes.refusals()["SNAPSHOT"] == []
    assert probes.refusals()["NS_INFO"] == []


@pytest.mark.slow
def test_probes_find_who_serves_a_protocol(probes: ModuleType) -> None:
    served = {name: kind.__name__ for name, (_, kind) in probes.served().items()}
    assert served[CLIENT_PROTOCOL] == "ClientService"
    assert served[INTER_DATANODE_PROTOCOL] == "InterDatanodeService"
    assert ALIAS_MAP_PROTOCOL not in served


def test_every_method_is_in_one_row() -> None:
    services = (ROOT / "docs/reference/coverage.md").read_text().partition("## RPC\n")[2]
    rows = [line for line in services.splitlines() if line.startswith("| ")]
    states = {row.split("|")[2].strip() for row in rows} - {"state"}
    assert states == {"built", "partly", "missing"}
    assert len(rows) - services.count("| method |") == 206


CITED = re.compile(r'ensure\(\s*"(\w+)"|InvariantBroken\(\s*f?"([A-Z]\d+):|\b([PQJFSTR]\d+)\b')
"""Invariant numbers in code. B and E also start other names, so they count only in `ensure`."""


@pytest.mark.slow
def test_every_cited_invariant_is_explained() -> None:
    page = (ROOT / "docs/contributors/invariants.md").read_text()
    explained = set(re.findall(r"^\| (\w+) \|", page, re.MULTILINE))
    cited = {
        name
        for path in (*ROOT.glob("src/hdfsd/**/*.py"), *ROOT.glob("simulator/**/*.py"))
        if "pb" not in path.parts
        for names in CITED.findall(path.read_text())
        for name in names
        if name
    }
    assert cited - explained == set()
    assert explained - cited == set(), "explained, but nobody holds it"
