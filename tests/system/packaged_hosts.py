"""Debian packages of hdfsd, and booted machines that follow the operators' pages.

A build takes minutes. If $HDFSD_DEBS names a directory, its `hdfsd_VERSION_*.deb` are used instead.
"""

from __future__ import annotations

import os
import platform
import re
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from hdfsd import __version__
from tests.conftest import missing
from tests.system.booted_hosts import BootedHosts, own_cgroup
from tests.system.page_commands import ROOT, Block, blocks_of

AS_HDFS = "runuser -u hdfs -- hdfsd"


def package_of(scratch: Path, version: str = __version__, commit: str | None = None) -> Path:
    """Returns the package of a commit, or of this checkout."""
    pattern, source = f"hdfsd_{version.replace('.dev', '~dev')}_*.deb", ROOT
    if (prebuilt := os.environ.get("HDFSD_DEBS")) and (found := list(Path(prebuilt).glob(pattern))):
        return found[0]
    if commit:
        tar = subprocess.run(["git", "archive", commit], cwd=ROOT, capture_output=True, check=False)
        if tar.returncode:
            pytest.skip(f"no commit {commit} here; try git fetch --unshallow")
        (source := scratch / commit).mkdir()
        subprocess.run(["tar", "-x"], cwd=source, input=tar.stdout, check=True)
    # The build of an earlier release would otherwise find the libraries of another compiler first.
    env = {**os.environ, "LD_LIBRARY_PATH": f"/lib/{platform.machine()}-linux-gnu"}
    subprocess.run(["make", "deb", f"DIST={scratch}/dist"], cwd=source, env=env, check=True)
    (package,) = (scratch / "dist").glob(pattern)
    return package


@contextmanager
def booted(
    root: Path, need_program: Callable[[str, str], str], *names: str
) -> Iterator[BootedHosts]:
    need_program("/usr/share/zookeeper/bin/zkServer.sh", "zookeeper")
    need_program("/lib/systemd/systemd", "systemd")
    cgroup = own_cgroup()
    if cgroup is None:
        missing("systemd can't run here: there is no writable cgroup2 hierarchy")
    assert cgroup is not None
    with closing(BootedHosts(root, cgroup, *names)) as hosts:
        hosts.make()
        yield hosts


def machines_of(block: Block) -> list[str]:
    return re.findall(r"\bnode\d\b", block.title)


def procedure(page: str, section: str = "") -> list[Block]:
    """Returns the blocks of an operators' page, or of one section, that name their machines."""
    found = [
        block
        for block in blocks_of(f"docs/operators/{page}.md")
        if machines_of(block) and block.mark != "not run" and section in ("", block.section)
    ]
    assert found
    return found
