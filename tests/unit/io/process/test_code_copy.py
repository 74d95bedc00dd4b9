"""Copies of the code are shared, repaired and removed, and a process works without one."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from hdfsd.io.child_module import end_child, start_child
from hdfsd.io.process.code_copy import InstalledFile, _held_copy

PROGRAM = """
import os, shutil
from hdfsd.io.process.code_copy import run_from_copy
run_from_copy()
shutil.rmtree(os.environ["HDFSD_CODE_DIR"], ignore_errors=True)
import hdfsd.io.process.stacks, webencodings
"""


def install(root: Path, text: str) -> list[InstalledFile]:
    (root / "a.py").write_text(text)
    return [InstalledFile(str(root), "a.py", len(text), (root / "a.py").stat().st_mtime_ns)]


def test_a_copy_is_shared_and_completed(tmp_path: Path) -> None:
    files = install(tmp_path, "old")
    copy = _held_copy(f"{tmp_path}/store", files)
    Path(copy, "a.py").unlink()
    assert _held_copy(f"{tmp_path}/store", files) == copy
    assert Path(copy, "a.py").read_text() == "old"


def test_no_copy_is_made_where_another_user_could_move_it(tmp_path: Path) -> None:
    (tmp_path / "open").mkdir()
    (tmp_path / "open").chmod(0o777)
    with pytest.raises(PermissionError, match="another user can change"):
        _held_copy(f"{tmp_path}/open/cache/store", install(tmp_path, "old"))
    assert not (tmp_path / "open/cache").exists()


def test_a_new_copy_removes_only_unused_ones(tmp_path: Path) -> None:
    store = tmp_path / "store"
    used = _held_copy(str(store), install(tmp_path, "old"))
    (store / "unused").mkdir()
    for copy in store.iterdir():
        os.utime(copy, (0, 0))
    new = _held_copy(str(store), install(tmp_path, "newer"))
    texts = {str(copy): (copy / "a.py").read_text() for copy in store.iterdir()}
    assert texts == {used: "old", new: "newer"}


def test_files_that_change_meanwhile_leave_no_copy(tmp_path: Path) -> None:
    files = install(tmp_path, "old")
    install(tmp_path, "newer")
    with pytest.raises(OSError, match="has changed"):
        _held_copy(f"{tmp_path}/store", files)
    assert not os.listdir(tmp_path / "store")


@pytest.mark.parametrize("mode", [0o700, 0o777])
def test_a_process_works_if_its_copy_is_deleted_or_refused(tmp_path: Path, mode: int) -> None:
    (store := tmp_path / f"code/hdfsd-code-{os.geteuid()}").mkdir(parents=True)
    store.chmod(mode)
    variables = {**os.environ, "HDFSD_CODE_DIR": str(store.parent)}
    command = [sys.executable, "-c", PROGRAM]
    done = subprocess.run(command, env=variables, capture_output=True, text=True, check=True)
    assert ("another user can change it" in done.stderr) == (mode == 0o777)


def test_a_child_has_its_oom_score_without_raising_it_itself() -> None:
    ours, theirs = socket.socketpair()
    with ours, theirs:
        pid = start_child("json.tool", theirs, 0)
        score = Path(f"/proc/{pid}/oom_score_adj").read_text()
        end_child(pid)
    assert score == "1000\n"
