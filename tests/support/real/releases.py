"""Adapter. Takes the code of an earlier release from the Git history."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import ROOT

LAST_VERSION, LAST_RELEASE = "0.7.0", "3f9602a6"


def release_environment(commit: str, source: Path) -> dict[str, str]:
    """Unpacks a commit into `source`, and returns the environment in which `hdfsd` is that one."""
    command = ["git", "-C", str(ROOT), "archive", commit]
    archive = subprocess.run(command, capture_output=True, check=False)
    if archive.returncode:
        reason = archive.stderr.decode().strip()
        pytest.skip(f"no commit {commit} here ({reason}); try git fetch --unshallow")
    subprocess.run(["tar", "-x", "-C", str(source)], input=archive.stdout, check=True)
    subprocess.run([sys.executable, "hatch_build.py"], cwd=source, check=True)
    return {"PYTHONPATH": str(source / "src")}
