"""`hdfsd migrate check` on an image that Hadoop wrote. Its refusals are those of the daemons."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from tests.interop.hadoop import GOLDEN, write_conf
from tests.support.real.commands import run_hdfsd
from tests.support.real.ports import HOST, free_ports

pytestmark = pytest.mark.system

IMAGE = "fsimage_0000000000000000330"


def site(root: Path, keys: dict[str, str] | None = None) -> str:
    """Writes the site files and the name directory of a cluster without HA."""
    current = root / "name/current"
    current.mkdir(parents=True)
    for name in (IMAGE, f"{IMAGE}.md5"):
        shutil.copy(GOLDEN / name, current)
    (current / "fsimage_0000000000000000001").write_bytes(b"an older image")
    servers = ("namenode.rpc-", "namenode.http-", "datanode.", "datanode.http.", "datanode.ipc.")
    hdfs = {f"dfs.{key}address": f"{HOST}:{port}" for key, port in zip(servers, free_ports(5))}
    hdfs |= {"dfs.namenode.name.dir": f"{root}/name", "dfs.datanode.data.dir": f"{root}/data"}
    return str(write_conf(root / "conf", {}, hdfs | (keys or {})))


def check(conf: str, *words: str) -> tuple[int, str, str]:
    done = run_hdfsd("--config", conf, "migrate", *words)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def test_it_reads_the_newest_image_and_changes_nothing(tmp_path: Path) -> None:
    conf = site(tmp_path)
    before = {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")}
    code, out, err = check(conf, "check", "--json")
    assert (code, err) == (0, "")
    assert json.loads(out)["image"]["path"].endswith(IMAGE)
    assert {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")} == before


@pytest.mark.parametrize(
    ("daemon", "keys"),
    [
        ("namenode", {"dfs.namenode.inode.attributes.provider.class": "org.example.Ranger"}),
        ("namenode", {"dfs.image.compress": "true", "dfs.image.compression.codec": "a.Codec"}),
        ("namenode", {"dfs.namenode.shared.edits.dir": "qjournal://127.0.0.1:1/ns"}),
        ("datanode", {"dfs.datanode.data.dir": "[PROVIDED]/data"}),
    ],
)
def test_a_refusal_is_the_daemons_own(tmp_path: Path, daemon: str, keys: dict[str, str]) -> None:
    conf = site(tmp_path, keys)
    code, out, _ = check(conf, "check", "--json")
    (refusal,) = json.loads(out)["refused"]
    started = run_hdfsd("--config", conf, daemon)
    assert (code, started.returncode) == (2, 1)
    assert refusal in started.stderr.decode()


def test_a_missing_list_of_hosts_is_refused(tmp_path: Path) -> None:
    code, out, _ = check(site(tmp_path, {"dfs.hosts": f"{tmp_path}/absent"}), "check")
    assert code == 2
    assert f"{tmp_path}/absent" in out


def test_a_damaged_image_is_refused(tmp_path: Path) -> None:
    conf, image = site(tmp_path), tmp_path / "name/current" / IMAGE
    image.write_bytes(image.read_bytes()[:-1])
    assert "MD5" in check(conf, "check")[1]
    code, out, _ = check(conf, "check", "--image", str(shutil.copy(image, tmp_path)))
    assert code == 2
    assert "cut short" in out
    assert "Not checked:\n  - key stores" in out


@pytest.mark.parametrize(
    "line", ["", "run", "check --fast", "check --image", "check --image absent", "check"]
)
def test_wrong_use_gets_one_line(tmp_path: Path, line: str) -> None:
    conf = site(tmp_path)
    shutil.rmtree(tmp_path / "name")
    code, out, err = check(conf, *line.split())
    assert (code, out, err.count("\n")) == (3, "", 1)
