"""Each file of `make dist` is installed outside the checkout, and takes a file through a failover.

The build takes minutes. If $HDFSD_DIST names a directory, its files are used instead.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tarfile
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.support.real.commands import output_of
from tests.system.containers.image import ROOT, Stage, run_step

pytestmark = [pytest.mark.soak, pytest.mark.timeout(3000)]

FAILOVER = """
import os, signal
from hdfsd.testing import Cluster

data, patient = os.urandom(1 << 20), {"ha.health-monitor.rpc-timeout.ms": 60_000}
with Cluster(datanodes=1, settings=patient, timeout=300) as cluster:
    cluster.wait_until_healthy()
    cluster.fs.pipe_file("/before", data)
    os.kill(pid := cluster.active.pid, signal.SIGKILL)
    cluster.fs.pipe_file("/after", data)
    assert cluster.active.pid != pid
    assert cluster.fs.cat_file("/before") == cluster.fs.cat_file("/after") == data
"""
"""The program does not use `Daemon.kill`, which recognises the launcher by its start time. Under
qemu, a process reads a false start time for itself."""
PYTHON_VERSION = (ROOT / ".python-version").read_text().strip()
ARM_PYTHON = """#!/bin/sh
PYTHONHOME={root}/env exec {qemu} -L {root} -0 "$0" {root}/env/bin/python3 "$@"
"""
"""Python takes this script for its executable, so its children are emulated too."""


def run(*command: str | Path, cwd: Path = ROOT) -> str:
    return output_of(subprocess.run(command, cwd=cwd, capture_output=True, check=False))


@pytest.fixture(scope="module")
def dist(tmp_path_factory: pytest.TempPathFactory) -> Path:
    if prebuilt := os.environ.get("HDFSD_DIST"):
        return Path(prebuilt)
    directory = tmp_path_factory.mktemp("dist")
    run("make", "dist", f"DIST={directory}")
    return directory


def version_after_a_failover(machine: Stage, python: str) -> str:
    """Runs a cluster as an ordinary user, and returns the output of `hdfsd version`."""
    (machine.root / "failover.py").write_text(FAILOVER)
    run_step(machine, f"useradd -m ann && runuser -u ann -- {python} /failover.py")
    run_step(machine, f"{python} -m hdfsd.cli.main version > /said")
    return (machine.root / "said").read_text()


def install_with_pip(machine: Stage, file: Path) -> str:
    """Installs the file without a compiler, and returns the environment's Python."""
    shutil.copy(file, machine.root)
    shutil.copytree(ROOT / "scripts", machine.root / "scripts")
    run_step(machine, f"/scripts/from-conda-forge /env python={PYTHON_VERSION} pip")
    run_step(machine, f"/env/bin/pip install /{file.name}")
    return "/env/bin/python"


def test_every_file_has_its_checksum(dist: Path) -> None:
    checked = run("sha256sum", "--check", "SHA256SUMS", cwd=dist).splitlines()
    files = {path.name for path in dist.iterdir()} - {"SHA256SUMS"}
    assert {line.removesuffix(": OK") for line in checked} == files
    assert sorted(Path(name).suffix for name in files) == [".deb", ".gz", ".whl", ".whl"]


def test_the_source_archive(dist: Path, fresh_debian: Stage) -> None:
    (source,) = dist.glob("*.tar.gz")
    with tarfile.open(source) as archive:
        names = {name.partition("/")[2] for name in archive.getnames()}
    assert set(run("git", "ls-files", "native").splitlines()) <= names
    python = install_with_pip(fresh_debian, source)
    assert "Native extension: missing" in version_after_a_failover(fresh_debian, python)


def test_the_wheel_of_this_processor(dist: Path, fresh_debian: Stage) -> None:
    (wheel,) = dist.glob(f"*_{os.uname().machine}.whl")
    python = install_with_pip(fresh_debian, wheel)
    assert "Native extension: present" in version_after_a_failover(fresh_debian, python)


def test_the_package(dist: Path, fresh_debian: Stage) -> None:
    (package,) = dist.glob("*.deb")
    shutil.copy(package, fresh_debian.root)
    run_step(fresh_debian, f"apt-get install -y --no-install-recommends /{package.name}")
    version = version_after_a_failover(fresh_debian, "/usr/lib/hdfsd/bin/python")
    assert "Native extension: present" in version


def test_the_wheel_for_arm_in_an_emulator(
    dist: Path, tmp_path: Path, need_program: Callable[[str, str], str]
) -> None:
    qemu = need_program("qemu-aarch64-static", "qemu-user-static")
    root, downloads, python = tmp_path / "arm", tmp_path / "downloads", tmp_path / "python"
    options = "--download-only", "--arch=arm64", "--variant=minbase"
    run(need_program("debootstrap", "debootstrap"), *options, "bookworm", downloads)
    for package in downloads.glob("var/cache/apt/archives/*.deb"):
        run("dpkg", "--extract", package, root)
    run(
        *(
            need_program("micromamba", "micromamba"),
            "create",
            "-qy",
            "--no-pyc",
            "-p",
            root / "env",
        ),
        *("--platform=linux-aarch64", "--override-channels", "-c", "conda-forge"),
        f"python={PYTHON_VERSION}",
    )
    (wheel,) = dist.glob("*_aarch64.whl")
    platforms = (f"--platform=manylinux_2_{minor}_aarch64" for minor in range(17, 37))
    run(
        *(sys.executable, "-m", "pip", "install", wheel, "--only-binary=:all:"),
        *(f"--python-version={PYTHON_VERSION}", "--platform=manylinux2014_aarch64", *platforms),
        f"--target={root}/env/lib/python{PYTHON_VERSION}/site-packages",
    )
    python.write_text(ARM_PYTHON.format(root=root, qemu=qemu))
    python.chmod(0o755)
    assert "Native extension: present" in run(python, "-m", "hdfsd.cli.main", "version", cwd=root)
    run(python, "-c", FAILOVER, cwd=tmp_path)
