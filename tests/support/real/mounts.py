"""Adapter. Runs `hdfsd mount`, and programs in the mounted directory."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from tests.support.real.commands import HDFSD
from tests.support.real.processes import Process


def is_mounted(directory: Path) -> bool:
    return f" {directory} " in Path("/proc/self/mounts").read_text()


@contextmanager
def mounted(
    env: Mapping[str, str], uri: str, directory: Path, options: str = ""
) -> Iterator[Process]:
    """Mounts a URI while the block runs. No operation may fail with an unexpected exception."""
    directory.mkdir(exist_ok=True)
    command = [*HDFSD, "mount", "-f", "-o", options, uri, directory]
    with Process(command, directory.with_suffix(".log"), env=env) as process:
        try:
            process.wait_for("the mount", lambda: is_mounted(directory))
            yield process
        finally:
            subprocess.run(["fusermount3", "-uqz", directory], check=False)
            assert "Traceback" not in process.output(), process.output()


def shell(script: str, directory: Path, *, user: str | None = None, fails: bool = False) -> str:
    """Runs commands until one fails, and returns their output and errors."""
    done = subprocess.run(
        ["bash", "-euo", "pipefail", "-c", f"export LC_ALL=C.UTF-8\n{script}"],
        cwd=directory,
        user=user,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=240,
        check=False,
    )
    assert bool(done.returncode) == fails, done.stdout
    return done.stdout
