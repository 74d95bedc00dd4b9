"""The commands of README.md and two pages for users, run as written in a copy of the checkout."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.soak.seeds import soak_after
from tests.support.real.commands import run_hdfsd
from tests.system.page_commands import ROOT, blocks_of, commands_of, files_of

STARTING_PAGE = "docs/users/getting-started.md"
PAGES = ["README.md", STARTING_PAGE]
TESTING_PAGE = "docs/users/tests.md"
OWN = ("MAKE", "MFLAGS", "PYTEST", "HADOOP", "PYTHONPATH")
"""Beginnings of variables that belong to whoever runs the tests."""
HADOOP = """\
#!/bin/sh
case $1 in
  classpath) echo '{lib}/*' ;;
  fs) shift; exec java -cp "$HADOOP_CONF_DIR:{lib}/*" org.apache.hadoop.fs.FsShell "$@" ;;
esac
"""
MAKE = """\
#!/bin/sh
exec {make} --old-file=.venv/.ready --old-file=.venv/.runtime "$@"
"""
"""Keeps make from installing into the environment that the other tests are running in."""

pytestmark = pytest.mark.timeout(600)


def checkout(directory: Path) -> Path:
    """Its files are those of this checkout; what the commands write stays in `directory`."""
    directory.mkdir()
    for path in ROOT.iterdir():
        if path.name not in (".git", ".venv", "hdfsd-cluster"):
            (directory / path.name).symlink_to(path)
    (directory / ".venv").symlink_to(sys.prefix)
    return directory


def run(page: str, directory: Path, *, with_hadoop: bool = False, path: str = "") -> None:
    for name, text in files_of(page):
        (directory / name).write_text(text)
    script = "\n".join(block.text for block in commands_of(page, with_hadoop=with_hadoop))
    environment = {k: v for k, v in os.environ.items() if not k.startswith(OWN)}
    make = directory.with_name("programs") / "make"
    make.parent.mkdir()
    make.write_text(MAKE.format(make=shutil.which("make")))
    make.chmod(0o755)
    if page == STARTING_PAGE:  # Its reader has installed hdfsd, as the README shows.
        path += f":{sys.prefix}/bin"
    environment["PATH"] = f"{make.parent}:{path}:{environment['PATH']}"
    try:
        done = subprocess.run(
            ["bash", "-euxc", script],
            cwd=directory,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout[-5000:]
        assert "/ has 0 files" not in done.stdout
    finally:
        run_hdfsd("cluster", "down", cwd=directory)


@pytest.mark.system
@pytest.mark.parametrize("page", soak_after([*PAGES, TESTING_PAGE], 1))
def test_the_commands_work(page: str, tmp_path: Path) -> None:
    run(page, checkout(tmp_path / "hdfsd"))


@pytest.mark.interop
@pytest.mark.parametrize("page", PAGES)
@pytest.mark.soak
def test_the_commands_work_with_hadoops_client(page: str, tmp_path: Path, hadoop_lib: Path) -> None:
    hadoop = tmp_path / "bin/hadoop"
    hadoop.parent.mkdir()
    hadoop.write_text(HADOOP.format(lib=hadoop_lib))
    hadoop.chmod(0o755)
    run(page, checkout(tmp_path / "hdfsd"), with_hadoop=True, path=str(hadoop.parent))


def test_few_blocks_are_not_run() -> None:
    pages = [*PAGES, "docs/operators/deployment.md"]
    assert sum(block.mark == "not run" for page in pages for block in blocks_of(page)) <= 6
