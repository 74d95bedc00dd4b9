"""A NameNode without HA whose files are damaged (R7), or whose disk hangs (R8)."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from hdfsd.io.files.disk import RealDisk
from hdfsd.journal.editlog import segment
from tests.support.real.commands import HDFSD
from tests.support.real.deployments import SingleSite
from tests.support.real.files import damage_in_place, edit_in_place
from tests.support.real.loop_disks import LoopDisks
from tests.support.real.processes import Process
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system


def refusal_of(site: SingleSite, *words: str) -> str:
    ended = site.hdfsd("namenode", *words, stdin=b"Y\n")
    assert ended.returncode
    return ended.stderr.decode()


def damage(directory: Path, pattern: str, text: bytes) -> Path:
    """Flips a bit in the file that contains this text."""
    (path,) = (p for p in (directory / "current").glob(pattern) if text in p.read_bytes())
    path.write_bytes(path.read_bytes().replace(text, text[:-1] + bytes([text[-1] ^ 1])))
    return path


@pytest.mark.parametrize("is_edit", [True, pytest.param(False, marks=pytest.mark.soak)])
def test_a_start_undoes_a_flipped_bit_but_no_edit(tmp_path: Path, is_edit: bool) -> None:
    with SingleSite(tmp_path) as site:
        site.create()
        site.must("dfsadmin", "-rollEdits")
        site.processes["namenode"].kill()
        seen, version = (tmp_path / "name/current" / name for name in ("seen_txid", "VERSION"))
        if not RealDisk().read_spare(str(seen)):
            pytest.skip("the file system has no extended attributes")
        assert seen.read_bytes() == b"3\n"
        former = version.read_bytes()
        changed = former.replace(b"clusterID=CID", b"clusterID=BID")
        assert changed != former
        for path, content in (seen, b"2\n"), (version, changed):
            if is_edit:
                edit_in_place(path, content)
            else:
                damage_in_place(path, 0, content)
        site.start("namenode")
        site.must("dfs", "-mkdir", "/started")
        assert (f"{seen} is damaged" in site.processes["namenode"].output()) != is_edit
        assert version.read_bytes() == (changed if is_edit else former)


def test_damaged_edits_come_from_another_directory_or_stop_the_start(tmp_path: Path) -> None:
    first, second = tmp_path / "first", tmp_path / "second"
    with SingleSite(tmp_path, {"dfs.namenode.name.dir": f"{first},{second}"}) as site:
        site.create()
        site.must("dfs", "-mkdir", "/finalized")
        site.must("dfsadmin", "-rollEdits")
        site.must("dfs", "-mkdir", "/header")
        site.must("dfsadmin", "-rollEdits")
        site.must("dfs", "-mkdir", "/unclosed")
        site.processes["namenode"].kill()
        damage(first, "edits_*", b"/finalized")
        damage(first, "edits_*", b"/unclosed")
        damage(first, "edits_*5-*", segment.header()[:4])
        damage(first, "fsimage_*", b"HDFSIMG1")
        site.start("namenode")
        site.must("dfs", "-mkdir", "/finalized/a", "/unclosed/last")

        def content(directory: Path) -> dict[str, bytes]:
            return {p.name: p.read_bytes() for p in directory.glob("current/*[es]_0*[0-9]")}

        wait_for("the repairs", lambda: content(first) == content(second))
        site.processes["namenode"].kill()
        paths = [damage(directory, "edits_*", b"/last") for directory in (first, second)]
        refusal = site.run("namenode").stderr.splitlines()[-1]
        assert str(paths[0]) in refusal
        assert "-recover" in refusal
        site.must("namenode", "-recover", "-force", stdin=b"Y\n")
        site.start("namenode")
        site.must("dfs", "-ls", "/finalized/a")


@pytest.mark.parametrize("emptied", ["first", "second"])
@pytest.mark.soak
def test_an_empty_directory_is_filled_at_the_start(tmp_path: Path, emptied: str) -> None:
    both = {name: tmp_path / name for name in ("first", "second")}
    with SingleSite(tmp_path, {"dfs.namenode.name.dir": ",".join(map(str, both.values()))}) as site:
        site.create()
        site.must("dfs", "-mkdir", "/kept")
        site.processes["namenode"].kill()
        shutil.rmtree(both.pop(emptied) / "current")
        assert "-format" not in site.run("namenode", "-metadataVersion").stderr
        site.start("namenode")
        site.processes["namenode"].wait_for_output("is used again")
        site.must("dfs", "-mkdir", "/kept/later")
        current = tmp_path / emptied / "current"
        wait_for("the segments", lambda: len(list(current.glob("edits_0*"))) == 2)
        site.processes["namenode"].kill()
        shutil.rmtree(both.popitem()[1] / "current")
        site.start("namenode")
        site.must("dfs", "-ls", "/kept/later")


@pytest.mark.soak
def test_no_command_creates_an_absent_directory_or_mixes_two(tmp_path: Path) -> None:
    first, second, away = (tmp_path / name for name in ("first", "second", "away"))
    journal = f"-Ddfs.namenode.shared.edits.dir=file://{tmp_path}/shared"
    loading = [(), ("-upgrade",), ("-recover", "-force"), (journal, "-initializeSharedEdits")]
    others = [("-rollback",), ("-rollingUpgrade", "rollback"), ("-importCheckpoint",)]
    with SingleSite(tmp_path, {"dfs.namenode.name.dir": f"{first},{second}"}) as site:
        site.create()
        shutil.copytree(first, away)
        site.must("dfs", "-mkdir", "/only-in-second")
        site.processes["namenode"].kill()
        shutil.rmtree(first)
        away.rename(first)
        second.rename(away)
        for words in (*loading, *others):
            said = refusal_of(site, *words)
            assert f"{second} can't be used: it does not exist" in said
        second.mkdir()
        site.start("namenode")
        site.must("dfs", "-mkdir", "/only-in-first")
        site.processes["namenode"].kill()
        shutil.rmtree(second)
        away.rename(second)
        for words in loading:
            assert "went on separately" in refusal_of(site, *words)


def test_a_directory_that_takes_no_image_is_left(tmp_path: Path) -> None:
    first, second = tmp_path / "first", tmp_path / "second"
    with SingleSite(tmp_path, {"dfs.namenode.name.dir": f"{first},{second}"}) as site:
        site.create()
        for txid in range(20):
            (first / f"current/fsimage.ckpt_{txid:019d}").mkdir()
        site.must("dfsadmin", "-saveNamespace")
        site.processes["namenode"].wait_for_output(f"{first} is no longer used")
        assert len(list(second.glob("current/fsimage_*.md5"))) == 2


def test_the_version_of_another_daemon_is_not_repaired(tmp_path: Path) -> None:
    with SingleSite(tmp_path, {"dfs.namenode.name.dir": f"{tmp_path}/a,{tmp_path}/b"}) as site:
        site.must("namenode", "-format")
        version = tmp_path / "b/current/VERSION"
        version.write_text("storageType=DATA_NODE\n")
        assert "storageType=DATA_NODE" in site.run("namenode").stderr
        assert version.read_text() == "storageType=DATA_NODE\n"


@pytest.mark.soak
def test_a_hanging_directory_is_left_and_restored(tmp_path: Path, loop_disks: LoopDisks) -> None:
    disk = loop_disks.add(tmp_path / "disk")
    keys = {
        "dfs.namenode.name.dir": f"{disk.mount_point}/name,{tmp_path}/name",
        "dfs.namenode.name.dir.restore": "true",
    }
    with SingleSite(tmp_path, keys) as site:
        namenode = [*loop_disks.enter, *HDFSD, "--config", str(site.conf_dir), "namenode"]
        assert site.processes.start("format", [*namenode, "-format"]).wait() == 0
        environment = {"HADOOP_LOG_DIR": str(disk.mount_point), "HADOOP_LOGFILE": "log"}
        site.processes.start("namenode", namenode, env=environment).wait_for_port(site.address.port)
        disk.freeze()
        try:
            site.must("dfs", "-mkdir", "/during")
            site.must("dfsadmin", "-rollEdits")
        finally:
            disk.thaw()

        def is_restored() -> bool:
            site.must("dfsadmin", "-rollEdits")
            return "is used again" in (disk.path / "log").read_text()

        wait_for("the directory's return", is_restored)


@pytest.mark.usefixtures("loop_devices")
def test_a_bare_mount_point_is_no_new_disk(tmp_path: Path) -> None:
    first, second = tmp_path / "first", tmp_path / "second"
    second.mkdir()
    with SingleSite(tmp_path, {"dfs.namenode.name.dir": f"{first},{second}"}) as site:

        def start_with(mount: str) -> Process:
            """Starts the NameNode in a mount namespace of its own, with or without a disk."""
            script = f'{mount} && exec "$@"'
            words = [*HDFSD, "--config", site.conf_dir, "namenode"]
            return site.processes.start(
                "namenode", ["unshare", "-m", "sh", "-c", script, "", *words]
            )

        site.must("namenode", "-format", "-force")
        shutil.rmtree(second / "current")
        new_disk = f"mount -t tmpfs disk {second}"
        start_with(new_disk).wait_for_output("is used again")
        site.processes["namenode"].kill()
        assert start_with("true").wait() != 0
        assert f"its disk is not mounted on {second}" in site.processes["namenode"].output()
        start_with(new_disk).wait_for_port(site.ports["namenode"])
        site.must("dfs", "-mkdir", "/healed")
