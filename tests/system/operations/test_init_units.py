"""systemd accepts the units that `hdfsd init` writes."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from hdfsd.tools.deploy.commands import init
from hdfsd.tools.doctor.commands import doctor
from tests.support.real.commands import IGNORE_SPACE

pytestmark = pytest.mark.system


def test_the_doctor_and_systemd_accept_the_files(
    tmp_path: Path, need_program: Callable[[str, str], str]
) -> None:
    umask = os.umask(0o077)
    try:
        assert init.main(["a", "b", "--out", str(tmp_path), "c"]) == 0
    finally:
        os.umask(umask)
    assert all(path.stat().st_mode & 0o004 for path in tmp_path.rglob("*"))
    assert doctor.main(["--config", str(tmp_path), "--offline", *IGNORE_SPACE]) == 0
    analyze = need_program("systemd-analyze", "systemd")
    command = [analyze, "verify", str(tmp_path / "systemd/hdfsd@.service")]
    verified = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (verified.returncode, "hdfsd" in verified.stderr) == (0, False), verified.stderr


def test_systemd_accepts_the_units_of_an_address(
    tmp_path: Path, need_program: Callable[[str, str], str], capsys: pytest.CaptureFixture[str]
) -> None:
    need_program("keepalived", "keepalived")
    assert init.main(["a,b,c", "--address", "10.0.0.9", "--out", str(tmp_path)]) == 0
    assert "enable --now hdfsd@tickler hdfsd-keepalived" in capsys.readouterr().out
    assert doctor.main(["--config", str(tmp_path), "--offline", *IGNORE_SPACE]) == 0
    units = [f"{tmp_path}/systemd/hdfsd{name}.service" for name in ("-keepalived", "@tickler")]
    command = [need_program("systemd-analyze", "systemd"), "verify", *units]
    verified = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (verified.returncode, "hdfsd" in verified.stderr) == (0, False), verified.stderr
