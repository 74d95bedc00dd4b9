"""A command that lacks an optional library names the cure for its own installation."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from hdfsd.io.installation import PACKAGE_PREFIX, how_to_install


@pytest.mark.parametrize(
    ("library", "command"),
    [("pyarrow", "oiv -p Parquet -i image -o out"), ("s3fs", "distcp file://{}/image s3://a/b")],
)
def test_the_error_names_this_python(library: str, command: str, tmp_path: Path) -> None:
    (tmp_path / "image").touch()
    program = f"import runpy, sys; sys.modules['{library}'] = None\n"
    program += "runpy.run_module('hdfsd', run_name='__main__')"
    words = [sys.executable, "-c", program, *command.format(tmp_path).split()]
    done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode
    assert how_to_install(library) in done.stderr
    assert sys.executable in done.stderr


def test_an_environment_without_pip_is_changed_with_uv(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "pip", None)
    monkeypatch.setattr(sys, "executable", "/my env/python")
    assert how_to_install("s3fs") == "uv pip install --python '/my env/python' s3fs"


def test_the_package_is_never_changed_with_pip(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "prefix", PACKAGE_PREFIX)
    assert how_to_install("s3fs").startswith("apt-get")
    assert "a second hdfsd" in how_to_install("gcsfs")
