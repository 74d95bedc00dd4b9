"""Running daemons keep working when their installed files are replaced."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from importlib.metadata import distribution
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, build_opener

import pytest

from hdfsd.io.process.code_copy import installed_files
from hdfsd.io.process.outdated_processes import outdated_processes
from tests.conftest import ROOT
from tests.support.real.ports import free_ports
from tests.support.real.processes import Processes
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

PACKAGE = ROOT / "src/hdfsd"


class Site:
    """A virtual environment with hdfsd and its dependencies, and the settings of one NameNode."""

    def __init__(self, directory: Path, processes: Processes) -> None:
        self.directory, self._processes = directory, processes
        self.prefix = directory / "venv"
        venv.create(self.prefix, symlinks=True)
        self.packages = Path(sysconfig.get_path("purelib", "venv", {"base": str(self.prefix)}))
        for file in installed_files():
            (self.packages / file.name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(Path(file.root, file.name), self.packages / file.name)
        (info := self.packages / "hdfsd-0.dist-info").mkdir()
        (info / "METADATA").write_text(distribution("hdfsd").read_text("METADATA") or "")
        rpc, self._http, gateway = free_ports(3)
        for name, settings in {
            "core": {"fs.defaultFS": f"hdfs://127.0.0.1:{rpc}"},
            "hdfs": {
                "dfs.namenode.http-address": f"127.0.0.1:{self._http}",
                "dfs.namenode.name.dir": f"{directory}/name",
            },
            "httpfs": {"httpfs.http.hostname": "127.0.0.1", "httpfs.http.port": str(gateway)},
        }.items():
            row = "<property><name>{}</name><value>{}</value></property>"
            rows = "".join(row.format(*setting) for setting in settings.items())
            (directory / f"{name}-site.xml").write_text(f"<configuration>{rows}</configuration>")

    def start(self, daemon: str, ready: str) -> None:
        python = ["env", "-u", "PYTHONDONTWRITEBYTECODE", f"HDFSD_CODE_DIR={self.directory}"]
        python += [f"{self.prefix}/bin/python", "-m", "hdfsd.cli.main"]
        log = self._processes.directory / f"{daemon}.log"
        log.unlink(missing_ok=True)
        self._processes.start(daemon, [*python, "--config", self.directory, daemon])
        wait_for(ready, lambda: ready in log.read_text(), details=log.read_text)

    def start_namenode(self) -> None:
        """Starts a NameNode with enough inodes that it needs numpy for its images."""
        self.run("namenode", "-format")
        self.start("namenode", "up: RPC")
        self.run("dfs", "-mkdir", "-p", *(f"/{number}{'/d' * 100}" for number in range(105)))

    def run(self, *words: str, check: bool = True) -> str:
        command = [sys.executable, "-m", "hdfsd", "--config", str(self.directory), *words]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=check).stdout

    def get(self, path: str) -> bytes:
        url = f"http://127.0.0.1:{self._http}{path}?user.name={self.directory.owner()}"
        with build_opener(ProxyHandler({})).open(url) as reply:
            return bytes(reply.read())

    def rules(self) -> set[str]:
        report = json.loads(self.run("doctor", "--json", check=False))
        return {finding["rule"] for finding in report["findings"]}

    def save_rollback_image(self) -> None:
        """Saves an image, which the NameNode also loads before it replies."""
        self.run("dfsadmin", "-safemode", "enter")
        assert "Proceed" in self.run("dfsadmin", "-rollingUpgrade", "prepare")

    def usage(self) -> Any:
        return wait_for(
            "the usage",
            lambda: json.loads(self.get("/usage")).get("report"),
            details=lambda: self.get("/usage"),
        )

    def fail_to_save(self) -> None:
        """Lets one save fail, because a directory has the name of the new image."""
        txid = int(self.run("dfsadmin", "-rollEdits").split()[-1]) + 1
        (obstacle := self.directory / f"name/current/fsimage.ckpt_{txid:019}").mkdir()
        assert "successful" not in self.run("dfsadmin", "-saveNamespace", check=False)
        obstacle.rmdir()


@pytest.fixture
def site(tmp_path: Path, processes: Processes) -> Site:
    return Site(tmp_path, processes)


def test_a_namenode_and_its_children_outlive_their_installation(site: Site) -> None:
    site.start_namenode()
    for module in site.packages.rglob("*.py"):
        module.write_text("raise ImportError('another release')")
    shutil.rmtree(site.prefix)

    site.save_rollback_image()
    assert "10606" in json.dumps(site.usage())
    assert json.loads(site.get("/verdict"))["not_checked"] == []
    assert site.get("/static/page.js") == (PACKAGE / "daemons/web/static/page.js").read_bytes()

    site.fail_to_save()
    assert b"Is a directory" in site.get("/jmx")
    assert "checkpoint-fails" in site.rules()
    site.run("dfsadmin", "-saveNamespace")
    assert not {"checkpoint-fails", "daemon-outdated"} & site.rules()


def test_the_doctor_finds_an_older_gateway_on_its_machine(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    module = site.packages / "hdfsd/io/process/outdated_processes.py"
    monkeypatch.setattr("hdfsd.io.process.outdated_processes.__file__", str(module))
    monkeypatch.setattr(sys, "executable", f"{site.prefix}/bin/python")
    site.start("httpfs", "STARTUP_MSG")
    assert not list(outdated_processes(["httpfs"]))
    os.utime(module)
    (found,) = outdated_processes(["httpfs"])
    assert found.startswith("httpfs (pid ")
