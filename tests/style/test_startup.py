"""Commands start quickly: the shell and the administrators' tools load no package that only daemons
need."""

from __future__ import annotations

import subprocess
import sys

import pytest

SLOW = frozenset(
    {
        "numpy",
        "importlib.metadata",
        "hdfsd.base.config.settings.namenode",
        "rich",
        "psutil",
        "urllib3",
    }
)


@pytest.mark.parametrize("module", ["dfs.shell", "dfsadmin.command", "getconf", "admin.haadmin"])
def test_a_command_loads_nothing_slow(module: str) -> None:
    code = f"import sys, hdfsd.cli.{module}; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert SLOW.intersection(done.stdout.split()) == set()
