"""`hdfsd migrate check` on an image that Hadoop wrote. Its refusals are those of the daemons."""

from __future__ import annotations

import gzip
import json
import os
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from hdfsd.journal.editlog import codec, segment
from hdfsd.journal.editlog.ops import SetPermissionsOp, SetReplicationOp
from tests.interop.hadoop import GOLDEN, write_conf
from tests.interop.image_trees import loaded
from tests.support.archives import unpack
from tests.support.real.commands import run_hdfsd
from tests.support.real.ports import HOST, free_ports

pytestmark = pytest.mark.system

IMAGE = "fsimage_0000000000000000330"
EDITS = "edits_0000000000000000331-0000000000000000382"
OPEN = "edits_inprogress_0000000000000000383"


def site(root: Path, keys: dict[str, str] | None = None) -> str:
    """Writes the site files and the name directory of a cluster without HA."""
    current = root / "name/current"
    current.mkdir(parents=True)
    for name in (IMAGE, f"{IMAGE}.md5", EDITS):
        shutil.copy(GOLDEN / name, current)
    (current / OPEN).write_bytes(gzip.decompress((GOLDEN / f"{OPEN}.gz").read_bytes()))
    (current / "seen_txid").write_text("383\n")
    (current / "VERSION").write_text(
        f"namespaceID={loaded(GOLDEN / IMAGE)[1].namespace_id}\nclusterID=c\ncTime=1\n"
        "storageType=NAME_NODE\nblockpoolID=BP-1\nlayoutVersion=-67\n"
    )
    (current / "fsimage_0000000000000000001").write_bytes(b"an older image")
    servers = ("namenode.rpc-", "namenode.http-", "datanode.", "datanode.http.", "datanode.ipc.")
    hdfs = {f"dfs.{key}address": f"{HOST}:{port}" for key, port in zip(servers, free_ports(5))}
    hdfs |= {"dfs.namenode.name.dir": f"{root}/name", "dfs.datanode.data.dir": f"{root}/data"}
    return str(write_conf(root / "conf", {}, hdfs | (keys or {})))


def check(conf: str, *words: str) -> tuple[int, str, str]:
    done = run_hdfsd("--config", conf, "migrate", *words)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def report_of(conf: str, *options: str) -> tuple[int, Any]:
    code, out, err = check(conf, "check", "--json", *options)
    assert err == ""
    return code, json.loads(out)


def test_it_reads_the_newest_image_and_changes_nothing(tmp_path: Path) -> None:
    conf = site(tmp_path)
    before = {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")}
    code, out, err = check(conf, "check", "--json")
    assert (code, err) == (0, "")
    assert json.loads(out)["image"]["path"].endswith(IMAGE)
    rehearsal = json.loads(out)["rehearsal"]
    assert rehearsal["lastTxId"] == 330 + rehearsal["transactions"] >= 383
    assert rehearsal["peakBytes"] >= rehearsal["memoryBytes"]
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


def test_java_properties_in_the_sites_scripts_are_read(tmp_path: Path) -> None:
    conf = site(tmp_path)
    options = "-Dzookeeper.client.secure=true -Dzookeeper.ssl.crl=true"
    Path(conf, "hdfs-env.sh").write_text(f'export HDFS_ZKFC_OPTS="{options}"\n')
    code, report = report_of(conf, "--no-rehearsal")
    assert code == 2
    assert "zookeeper.ssl.crl is not implemented" in report["refused"][0]
    assert "Remove it in HDFS_ZKFC_OPTS" in report["refused"][0]


def test_a_failing_hadoop_env_prevents_no_other_check(tmp_path: Path) -> None:
    conf = site(tmp_path)
    code, expected = report_of(conf, "--no-rehearsal")
    Path(conf, "hadoop-env.sh").write_text("exit 7\n")
    found_code, found = report_of(conf, "--no-rehearsal")
    assert "hadoop-env.sh ended the shell, with exit code 7" in found["notChecked"].pop(0)
    assert (found_code, found) == (code, expected)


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
    "line",
    [
        "",
        "run",
        "check --fast",
        "check --memory much",
        "check --image",
        "check --image absent",
        "check",
    ],
)
def test_wrong_use_gets_one_line(tmp_path: Path, line: str) -> None:
    conf = site(tmp_path)
    shutil.rmtree(tmp_path / "name")
    code, out, err = check(conf, *line.split())
    assert (code, out, err.count("\n")) == (3, "", 1)


def test_a_skipped_edit_is_listed(tmp_path: Path) -> None:
    conf = site(tmp_path)
    frame = codec.encode(SetReplicationOp("/absent", 2), 383)
    (tmp_path / "name/current" / OPEN).write_bytes(segment.header() + frame)
    code, report = report_of(conf)
    assert (code, report["canTakeOver"]) == (1, True)
    (repair,) = report["rehearsal"]["repairs"]
    assert repair.startswith("skipped an edit OP_SET_REPLICATION")


def test_an_edit_that_stops_the_namenode_is_refused(tmp_path: Path) -> None:
    conf = site(tmp_path)
    frame = codec.encode(SetPermissionsOp("/absent", 0), 383)
    (tmp_path / "name/current" / OPEN).write_bytes(segment.header() + frame)
    code, report = report_of(conf)
    assert (code, report["canTakeOver"], report["stepsIn"]) == (2, False, [])
    assert "can't replay transaction 383" in report["refused"][0]
    assert run_hdfsd("--config", conf, "namenode").returncode != 0


@pytest.mark.parametrize("lost", [[EDITS], [EDITS, OPEN]])
def test_missing_edits_are_refused_only_after_the_newest_image(
    tmp_path: Path, lost: list[str]
) -> None:
    conf, current = site(tmp_path), tmp_path / "name/current"
    for name in lost:
        (current / name).unlink()
    assert "no edits directory has an intact transaction 331" in report_of(conf)[1]["refused"][0]
    code, report = report_of(conf, "--image", str(current / IMAGE))
    assert code == 0
    assert "edits after transaction 330" in report["notChecked"][-1]


def test_another_copy_replaces_a_damaged_segment(tmp_path: Path) -> None:
    conf = site(tmp_path, {"dfs.namenode.name.dir": f"{tmp_path}/name,{tmp_path}/second"})
    shutil.copytree(tmp_path / "name", tmp_path / "second")
    for directory, wanted in ("second", 0), ("name", 2):
        os.truncate(tmp_path / directory / "current" / EDITS, 1000)
        assert report_of(conf)[0] == wanted


def test_a_copied_directory_is_rehearsed_with_its_edits(tmp_path: Path) -> None:
    conf = site(tmp_path)
    copy = (tmp_path / "name").rename(tmp_path / "copy") / "current"
    assert report_of(conf, "--image", str(copy / IMAGE))[1]["rehearsal"]["lastTxId"] >= 383
    (copy / "VERSION").unlink()
    report = report_of(conf, "--image", str(copy / IMAGE))[1]
    assert report["rehearsal"]["transactions"] == 0
    assert "Later edits were not rehearsed" in check(conf, "check", "--image", str(copy / IMAGE))[1]
    assert "edits after transaction 330" in report["notChecked"][-1]


@pytest.mark.parametrize("options", ["--no-rehearsal", "--memory 1k"])
def test_it_claims_nothing_without_a_rehearsal(tmp_path: Path, options: str) -> None:
    code, out, _ = check(site(tmp_path), "check", *options.split())
    assert code == 3
    assert out.startswith("The start was not rehearsed")
    assert "can take over" not in out


def test_a_terminal_shows_the_progress(tmp_path: Path) -> None:
    ours, theirs = os.openpty()
    environment = {**os.environ, "TERM": "xterm"}
    run_hdfsd("--config", site(tmp_path), "migrate", "check", stderr=theirs, env=environment)
    os.close(theirs)
    shown = b""
    with open(ours, "rb", buffering=0) as terminal, suppress(OSError):
        while b"Replaying the edits" not in shown:
            shown += terminal.read(4096)
    assert b"Loading the image" in shown
    assert b"Replaying the edits" in shown


def test_a_site_of_hadoop_2_gets_its_commands_and_keeps_its_ports(tmp_path: Path) -> None:
    unpack(GOLDEN / "hadoop-2.10.2.tar.xz", tmp_path)
    core, hdfs = {"fs.defaultFS": f"hdfs://{HOST}"}, {"dfs.namenode.name.dir": f"{tmp_path}/name"}
    code, out, err = check(str(write_conf(tmp_path / "conf", core, hdfs)), "check")
    assert (code, err) == (1, ""), out
    with_hadoop_2 = out.partition("Steps out (")[0]
    assert "hdfs --daemon" not in with_hadoop_2
    assert "hadoop-daemon.sh stop namenode" in with_hadoop_2
    assert "hadoop-daemon.sh start datanode -rollback" in with_hadoop_2
    assert "1. Keep the ports of Hadoop 2: add dfs.namenode.http-address=0.0.0.0:50070" in out
    assert "-port 50070 -service NameNode" in out
