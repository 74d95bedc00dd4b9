"""A daemon comes back with its old files after a way back in time. It stays out (P24, Q8)."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path
from urllib.request import urlopen

import pytest

from hdfsd.journal.node import layout
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.interop.hadoop import HADOOP, HDFSD, NAMESERVICE, Hadoop, without_jars
from tests.soak.seeds import soak_after
from tests.support.real.commands import run_hdfsd
from tests.support.real.namenode_pair import NameNodePair
from tests.support.real.rpc_calls import call
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

EAGER = {
    "dfs.namenode.checkpoint.txns": "1",
    "dfs.namenode.checkpoint.check.period": "1",
    "dfs.namenode.checkpoint.recent.image.check": "false",
    "dfs.ha.tail-edits.in-progress": "true",
    "dfs.ha.tail-edits.period": "100ms",
}
MISSED = "One of them has missed a way back in time"


def newest_image(pair: NameNodePair, node: str) -> int:
    return max(int(one.stem[8:]) for one in pair.directory(node).glob("current/fsimage_0*.md5"))


def write(pair: NameNodePair, prefix: str, count: int) -> set[str]:
    paths = {f"/{prefix}{number}" for number in range(count)}
    for path in sorted(paths):
        pair.client("nn1").mkdirs(path, 0o755, True)
    return paths


def diverge(pair: NameNodePair, *, prepares: bool = False) -> None:
    """Leaves both NameNodes stopped, and nn2 with an image that has /kept0 and the discarded."""
    pair.start(*pair.named("jn"))
    pair.prepare("nn1", "-format")
    pair.lead("nn1")
    pair.prepare("nn2", "-bootstrapStandby")
    write(pair, "kept", 1)
    pair.start("nn2")
    if prepares:
        request = pb.RollingUpgradeRequestProto(action=pb.START)
        call(pair.address("nn1"), CLIENT_PROTOCOL, "rollingUpgrade", request)
        for node in ("nn1", "nn2"):
            current = pair.directory(node) / "current"
            wait_for("a rollback image", lambda at=current: list(at.glob("fsimage_rollback*.md5")))
    first = newest_image(pair, "nn2")
    write(pair, "discarded", 6)
    wait_for("an image with them", lambda: newest_image(pair, "nn2") >= max(first + 6, 8))
    pair.kill("nn1", "nn2")


def spoil_an_edit(pair: NameNodePair, segments: str) -> None:
    """Damages the journal's first discarded edit, and takes the later images from nn1."""
    current = pair.directory("nn1") / "current"
    for image in current.glob("fsimage_0*"):
        if int(image.name[8:27]):
            image.unlink()
    (segment,) = (pair.directory("jn") / NAMESERVICE / "current").glob(segments)
    segment.write_bytes(segment.read_bytes().replace(b"/discarded0", b"/damaged!!!"))


def roll_back(pair: NameNodePair) -> None:
    diverge(pair, prepares=True)
    pair.start("nn1", options=["-rollingUpgrade", "rollback"])
    pair.wait_until_active("nn1")
    write(pair, "new", 1)
    assert "Nothing was rolled back" in pair.refusal("nn2", "-rollingUpgrade", "rollback")


def salvage(pair: NameNodePair) -> None:
    """nn1 has seen none of the lost edits, so only the journal can tell it of the way back."""
    diverge(pair)
    pair.kill("jn")
    spoil_an_edit(pair, "edits_inprogress_*[0-9]")
    for own in pair.directory("nn1").glob("current/edits_*"):
        own.unlink()
    (pair.directory("nn1") / "current/seen_txid").write_text("0\n")
    journal = str(pair.directory("jn") / NAMESERVICE)
    assert not run_hdfsd("journal", "salvage", journal, "--accept-loss").returncode
    pair.start("jn")
    pair.lead("nn1")


def skip_an_edit(pair: NameNodePair) -> None:
    diverge(pair)
    pair.lead("nn1")  # The takeover finalizes the segment.
    pair.kill("nn1", "jn")
    spoil_an_edit(pair, "edits_0*")
    pair.start("jn")
    pair.prepare("nn1", "-recover", "-force", typed="y\n")


def recover(pair: NameNodePair) -> None:
    skip_an_edit(pair)
    pair.lead("nn1")
    for path in pair.names("nn1") - {"/kept0"}:
        pair.client("nn1").delete(path, True)


@pytest.mark.parametrize(
    "way_back", soak_after([roll_back, salvage, recover], 1), ids=lambda way: way.__name__
)
def test_a_namenode_with_old_files_stays_out(
    tmp_path: Path, way_back: Callable[[NameNodePair], None]
) -> None:
    with NameNodePair(without_jars(tmp_path), EAGER) as pair:
        way_back(pair)
        wanted = {"/kept0"} | write(pair, "new", 12)
        pair.launch("nn2")
        wait_for("its refusal", lambda: MISSED in pair.log("nn2"))
        assert not pair.becomes_active("nn2")
        pair.kill("nn2")
        assert MISSED in pair.refusal("nn2", "-initializeSharedEdits", "-force")
        assert pair.names("nn1") == wanted

        pair.prepare("nn2", "-bootstrapStandby", "-force")
        pair.kill("nn1")
        pair.lead("nn2")
        assert pair.names("nn2") == wanted


def test_a_journalnode_with_old_files_stays_out(tmp_path: Path) -> None:
    with NameNodePair(without_jars(tmp_path), EAGER, ("jn", "jn2", "jn3")) as pair:
        pair.hdfs_site["dfs.namenode.shared.edits.dir"] = pair.quorum
        diverge(pair, prepares=True)
        pair.lead("nn1")  # The takeover finalizes the segment with the discarded edits.
        pair.kill("nn1", "jn")
        journal, old_copy = pair.directory("jn") / NAMESERVICE, tmp_path / "copy"
        shutil.copytree(journal, old_copy)
        pair.start("jn")
        pair.start("nn1", options=["-rollingUpgrade", "rollback"])
        pair.kill("nn1", "jn")
        shutil.rmtree(journal)
        old_copy.rename(journal)
        pair.start("jn")

        pair.written = {"/kept0"}
        pair.check_and_write("/new")
        assert "This journal has missed a way back in time" in pair.log("nn1")
        said = run_hdfsd("--config", str(pair.conf_of("nn1")), "doctor").stdout.decode()
        assert f"JournalNode {pair.at('jn')}: it has another history" in " ".join(said.split())
        pair.kill("nn1", "jn3")
        pair.start("nn1")
        assert not pair.becomes_active("nn1")

        pair.start("jn3")
        pair.kill("jn")
        journal.rename(old_copy)
        cure = run_hdfsd("--config", str(pair.conf_of("jn")), "prepare", "journalnode")
        assert not cure.returncode, cure.stderr
        pair.start("jn")
        pair.kill("nn1")
        pair.check_and_write("/cured")
        # If no segment had edits in progress, `prepare` has already ended the learning.
        mark = journal / "current" / layout.LEARNING_UNTIL
        wait_for("the end of its learning", lambda: not mark.exists())
        pair.kill("nn1", "jn3")
        pair.check_and_write("/with-its-vote")


def test_daemons_that_return_after_an_unannounced_rewind_stay_out(tmp_path: Path) -> None:
    keys = EAGER | {"dfs.journalnode.sync.interval": "500"}
    with NameNodePair(without_jars(tmp_path), keys, ("jn", "jn2", "jn3")) as pair:
        pair.hdfs_site["dfs.namenode.shared.edits.dir"] = pair.quorum
        diverge(pair)
        rewound = ("nn1", "jn", "jn2")
        pair.kill("jn", "jn2")
        for node in rewound:
            shutil.copytree(pair.directory(node), tmp_path / f"copy of {node}")
        pair.start("jn", "jn2", "nn2")
        pair.lead("nn1")
        pair.written, txid = pair.names("nn1"), newest_image(pair, "nn2")
        write(pair, "lost", 9)
        wait_for("an image with them", lambda: newest_image(pair, "nn2") >= txid + 9)
        pair.kill(*rewound, "nn2", "jn3")
        for node in rewound:
            shutil.rmtree(pair.directory(node))
            (tmp_path / f"copy of {node}").rename(pair.directory(node))
        pair.start("jn", "jn2")
        pair.lead("nn1")
        pair.written |= write(pair, "new", 20)

        pair.start("jn3")
        pair.launch("nn2")
        wait_for("its refusal", lambda: MISSED in pair.log("nn2"))
        metric = f'hdfsd_journal_diverged{{journal="{NAMESERVICE}"}} 1'.encode()
        wait_for("its metric", lambda: metric in metrics_of(pair, "jn3"))
        pair.kill("nn1", "nn2")
        pair.check_and_write("/last")
        assert any(b"/lost0" in one.read_bytes() for one in pair.directory("jn3").rglob("edits_*"))


def metrics_of(pair: NameNodePair, node: str) -> bytes:
    with urlopen(f"http://{pair.at(node, 'http')}/metrics", timeout=60) as answer:
        return bytes(answer.read())


@pytest.mark.parametrize("has_image", [False, True])
def test_a_name_directory_with_old_files_stops_the_start(tmp_path: Path, has_image: bool) -> None:
    with NameNodePair(without_jars(tmp_path)) as pair:
        pair.journal, spare, old_copy = None, tmp_path / "spare", tmp_path / "copy"
        pair.own_settings["nn1"]["dfs.namenode.name.dir"] = f"{pair.directory('nn1')},{spare}"
        pair.prepare("nn1", "-format")
        pair.check_and_write("/kept")
        admin = ("--config", str(pair.conf_of("nn1")), "dfsadmin")
        assert not run_hdfsd(*admin, "-safemode", "enter").returncode
        assert not run_hdfsd(*admin, "-rollingUpgrade", "prepare").returncode
        assert not run_hdfsd(*admin, "-safemode", "leave").returncode
        write(pair, "discarded", 8)
        assert not run_hdfsd(*admin, "-saveNamespace" if has_image else "-rollEdits").returncode
        pair.kill("nn1")
        shutil.copytree(spare, old_copy)
        pair.start("nn1", options=["-rollingUpgrade", "rollback"])
        pair.written |= write(pair, "new", 12)
        pair.kill("nn1")
        shutil.rmtree(spare)
        old_copy.rename(spare)

        said = pair.refusal("nn1")
        assert MISSED in said
        assert f"{spare} continues another one" in said
        (spare / "current").rename(old_copy)
        pair.check_and_write("/cured")


def test_a_recovered_namenode_does_not_follow_an_intact_one(tmp_path: Path) -> None:
    with NameNodePair(without_jars(tmp_path), EAGER) as pair:
        skip_an_edit(pair)
        pair.lead("nn2")
        pair.client("nn2").mkdirs("/later", 0o755, True)
        pair.launch("nn1")
        wait_for("its refusal", lambda: MISSED in pair.log("nn1"))
        assert not pair.becomes_active("nn1")
        assert "/discarded0" in pair.names("nn2")


@pytest.mark.interop
@pytest.mark.soak
def test_the_images_of_a_hadoop_with_old_files_are_refused(
    hadoop_lib: Path, tmp_path: Path
) -> None:
    with NameNodePair(
        Hadoop(hadoop_lib, tmp_path), EAGER | {"dfs.ha.log-roll.period": "1s"}
    ) as pair:
        roll_back(pair)
        wanted = {"/kept0"} | write(pair, "new", 12)
        pair.start("nn2", kind=HADOOP)
        wait_for("the refusal of its image", lambda: MISSED in pair.log("nn1"))
        pair.kill("nn2")

        pair.prepare("nn2", "-bootstrapStandby", "-force", kind=HADOOP)
        before = newest_image(pair, "nn1")
        pair.start("nn2", kind=HADOOP)
        wait_for("an image from Hadoop", lambda: newest_image(pair, "nn1") > before)
        pair.kill("nn1")
        pair.wait_until_active("nn2")
        pair.client("nn2").mkdirs("/by-hadoop", 0o755, True)
        pair.kill("nn2")
        pair.lead("nn1", HDFSD)
        assert pair.names("nn1") == wanted | {"/by-hadoop"}
