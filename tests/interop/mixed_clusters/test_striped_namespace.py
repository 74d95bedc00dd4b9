"""Hadoop's NameNode and ours take over from each other, with striped files in edits and images.

`HDFSD_RECORD=1` also stores the golden files `edits_striped` and `fsimage_striped`.
"""

from __future__ import annotations

import gzip
import os
import random
import re
import shutil
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from hdfs_native import Client

from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import configuration_of
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.interop.clusters import MixedCluster, other_than
from tests.interop.hadoop import HADOOP, HDFSD, NewHadoop
from tests.interop.storage.test_viewers import records
from tests.interop.tool_transcript import By, Outcome, assert_equal, transcript
from tests.support.real.files import files_in
from tests.support.real.units import check_stored_units
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(900)]

GOLDEN = Path(__file__).parents[2] / "golden/data"
KINDS = {"nn1": HADOOP, "nn2": HDFSD}
SETTINGS = {"dfs.namenode.redundancy.considerLoad": "false", "dfs.ha.log-roll.period": "1h"}
SIZES = {"empty": 0, "tiny": 100, "cell": 4097, "groups": 40_000}
CONTENTS = {name: random.Random(size).randbytes(size) for name, size in SIZES.items()}
OPEN = random.Random(1).randbytes(3 << 20)
POLICY_FILE = """<?xml version="1.0"?>
<configuration><layoutversion>1</layoutversion>
<schemas>
  <schema id="a"><codec>xor</codec><k>2</k><m>1</m><options> </options><b>c</b></schema>
  <schema id="b"><codec>rs</codec><k>2</k><m>1</m></schema>
  <schema id="wide"><codec>rs</codec><k>14</k><m>3</m></schema>
  <schema id="other"><codec>lrc</codec><k>2</k><m>1</m></schema>
</schemas>
<policies>
  <policy><schema>a</schema><cellsize>4096</cellsize></policy>
  <policy><schema>b</schema><cellsize>2048</cellsize></policy>
  <policy><schema>b</schema><cellsize>1024</cellsize></policy>
  <policy><schema>b</schema><cellsize>8388608</cellsize></policy>
  <policy><schema>wide</schema><cellsize>1024</cellsize></policy>
  <policy><schema>other</schema><cellsize>1024</cellsize></policy>
</policies></configuration>
"""
WORK = """
ec -addPolicies -policyFile LOCAL/policies.xml
ec -enablePolicy -policy XOR-2-1-4k
ec -enablePolicy -policy RS-2-1-2k
ec -enablePolicy -policy XOR-2-1-1024k
dfs -mkdir -p @/x/plain @/x/below @/r @/warm @/open
dfs -put tiny @/x/before
ec -setPolicy -path @/x -policy XOR-2-1-4k
ec -setPolicy -path @/x/plain -replicate
ec -setPolicy -path @/r -policy RS-2-1-2k
storagepolicies -setStoragePolicy -path @/warm -policy WARM
ec -setPolicy -path @/warm -policy RS-2-1-2k
ec -setPolicy -path @/open -policy XOR-2-1-1024k
ec -removePolicy -policy RS-2-1-2k
dfsadmin -setSpaceQuota 1g @
dfsadmin -allowSnapshot @
dfs -Ddfs.blocksize=8192 -put empty tiny cell groups @/x
dfs -Ddfs.blocksize=8192 -put empty tiny cell groups @/r
dfs -put tiny @/x/plain
dfs -put cell @/warm
dfs -createSnapshot @ s1
dfs -appendToFile -n tiny @/x/cell
dfs -chmod 600 @/x/tiny
dfs -rm -skipTrash @/r/groups
ec -unsetPolicy -path @/r
dfs -createSnapshot @ s2
dfs -rm -skipTrash @/x/cell
dfs -mkdir -p @-other/x
ec -setPolicy -path @-other/x -policy XOR-2-1-4k
dfs -Ddfs.blocksize=8192 -put tiny cell groups @-other/x
dfs -Ddfs.blocksize=8192 -put cell @-other/x/last
dfs -concat @-other/x/tiny @-other/x/cell @-other/x/last
dfsadmin -allowSnapshot @-other
dfs -createSnapshot @-other s1
dfs -mv @-other/x/groups @-other/moved
dfs -createSnapshot @-other s2
dfs -appendToFile -n cell @-other/moved
"""
"""Renaming and concat have a tree without a quota. Hadoop counts a renamed file in both places, and
charges the parity of a concat again until its next start or failover."""
FILES = {
    "/x/before": ["tiny"],
    "/x/empty": [],
    "/x/plain/tiny": ["tiny"],
    "/r/tiny": ["tiny"],
    "/.snapshot/s1/x/cell": ["cell"],
    "/.snapshot/s1/r/groups": ["groups"],
    "/.snapshot/s2/x/cell": ["cell", "tiny"],
    "-other/x/tiny": ["tiny", "cell", "cell"],
    "-other/moved": ["groups", "cell"],
    "-other/.snapshot/s1/x/groups": ["groups"],
    "-other/.snapshot/s2/moved": ["groups"],
}
"""The parts of each file after WORK."""
LOOKS = """
ec -listPolicies
dfs -ls -R -e @ @-other
dfs -ls -R @/.snapshot
dfs -du @ @/x @/.snapshot/s1/x/groups
dfs -count -e -q @ @/x @/x/plain @/x/below @/x/tiny @/x/before @-other/moved @/warm
dfs -count -q -t -u @/warm
dfs -count -u @
dfs -stat %r,%o,%b @-other/moved @/x/empty
ec -getPolicy -path @/x/below
ec -getPolicy -path @/x/before
ec -getPolicy -path @/x/plain
ec -getPolicy -path @/r
ec -getPolicy -path @/.snapshot
ec -getPolicy -path @/.snapshot/s1/r
ec -getPolicy -path @/.snapshot/s1/r/groups
ec -getPolicy -path @/.snapshot/s2/r
storagepolicies -getStoragePolicy -path @/warm/cell
snapshotDiff @ s1 s2
dfsadmin -listOpenFiles
"""
SNAPSHOT_TIME = re.compile(r"^(d.*) [\d-]{10} \d\d:\d\d(?= @/\.snapshot/s\d/)", re.MULTILINE)
"""The time of a directory in a snapshot, where Hadoop shows that of a later change to its entries
(docs/users/snapshots.md)."""
COMMANDS = """
ec -listCodecs
ec -addPolicies -policyFile LOCAL/policies.xml
ec -addPolicies -policyFile LOCAL/no-policies.xml
ec -addPolicies -policyFile LOCAL/bad-cell.xml
alice: ec -addPolicies -policyFile LOCAL/policies.xml
ec -enablePolicy -policy RS-2-1-1k
ec -enablePolicy -policy RS-10-4-1024k
ec -enablePolicy -policy none
alice: ec -enablePolicy -policy RS-2-1-1k
alice: ec -listPolicies
ec -verifyClusterSetup
ec -verifyClusterSetup -policy XOR-2-1-1024k RS-2-1-1k
ec -verifyClusterSetup -policy none
ec -verifyClusterSetup -policy replication
ec -verifyClusterSetup -policy
ec -verifyClusterSetup more
ec -disablePolicy -policy RS-10-4-1024k
ec -disablePolicy -policy RS-10-4-1024k
ec -disablePolicy -policy none
dfs -mkdir -p /c/d /c/quota
ec -setPolicy -path /c
java: dfs -put tiny /c/d/too-few-nodes
ec -getPolicy -path /c/d
ec -unsetPolicy -path /c/d
ec -setPolicy -path /c/d -policy REPLICATION
ec -getPolicy -path /c/d
ec -setPolicy -path /c -policy RS-3-2-1024k
ec -setPolicy -path /c -policy rs-2-1-1k
ec -setPolicy -path /c -policy RS-2-1-1k -replicate
ec -setPolicy -path /none -policy RS-2-1-1k
alice: ec -setPolicy -path /c -policy RS-2-1-1k
ec -setPolicy -path /c -policy RS-2-1-1k
dfs -put tiny /c/f
dfs -put tiny /c/d/f
dfs -mv /c/d/f /c/plain
ec -setPolicy -path /c/f -policy RS-2-1-1k
ec -unsetPolicy -path /c/f
ec -getPolicy -path hdfs://mycluster/c/f
ec -getPolicy -path /none
java: dfs -appendToFile tiny /c/f
java: dfs -truncate 0 /c/f
java: dfs -setrep 2 /c/f
java: dfs -concat /c/f /c/plain /c/none
java: dfs -Ddfs.blocksize=512 -put tiny /c/small
dfsadmin -setSpaceQuota 24575 /c/quota
java: dfs -Ddfs.blocksize=8192 -put tiny /c/quota
ec -removePolicy -policy RS-6-3-1024k
ec -removePolicy -policy none
alice: ec -removePolicy -policy RS-2-1-1k
ec -removePolicy -policy RS-2-1-1k
ec -setPolicy -path /c -policy RS-2-1-1k
ec -listPolicies
alice: ec -unsetPolicy -path /c
ec -unsetPolicy -path /c
ec -unsetPolicy -path /none
ec -listPolicies more
ec -getPolicy -path / more
ec -getPolicy -path
dfs -rm -r -skipTrash /c
"""
"""Commands that leave the cluster as it was, from their second run on."""
MISUSES = """
ec
ec what
ec -addPolicies
ec -getPolicy
ec -removePolicy
ec -setPolicy -policy RS-6-3-1024k
ec -unsetPolicy
ec -enablePolicy
ec -disablePolicy
"""
"""Commands whose help text, after the first line, is our own."""


@pytest.fixture(scope="module")
def cluster(new_hadoop: NewHadoop) -> Iterator[MixedCluster]:
    kinds = KINDS | {"jn0": HDFSD, "dn0": HADOOP, "dn1": HDFSD, "dn2": HDFSD}
    # A new NameNode of Hadoop would rebuild units that are not reported yet, and so add locations.
    settings = SETTINGS | {"dfs.namenode.redundancy.interval.seconds": "3600s"}
    with MixedCluster(new_hadoop(), kinds, settings) as made:
        for name, content in CONTENTS.items():
            (made.local / name).write_bytes(content)
        for name, text in {
            "policies": POLICY_FILE,
            "no-policies": re.sub("<policy>.*", "", POLICY_FILE),
            "bad-cell": POLICY_FILE.replace("4096", "4k"),
        }.items():
            (made.local / f"{name}.xml").write_text(text)
        made.create()
        yield made


def by(kind: str, *, first_line: bool = False) -> By:
    """Runs `ec` with the tool of this kind. Other commands are always Java's, and the user `java`
    marks those whose errors come from the NameNode: their Java stacks are left out."""

    def run(cluster: MixedCluster, user: str, words: list[str]) -> Outcome:
        words = [word.replace("LOCAL", str(cluster.local)) for word in words]
        if "-verifyClusterSetup" in words:  # A standby would answer too, with its older state.
            words[1:1] = cluster.only(cluster.active())
        shell = cluster.shell_of(kind if words[0] == "ec" else HADOOP)
        found = shell.run(*words, user="root" if user == "java" else user)
        err = found.err.partition("\n")[0] if first_line or user == "java" else found.err
        return Outcome(found.code & 255, found.out, err)

    return run


def ask(cluster: MixedCluster, method: str, request: Any) -> Any:
    conf, _ = configuration_of(["--config", str(cluster.conf)])
    with closing(FileSystems(conf)) as filesystems:
        return filesystems.of("/").call_active(method, request)


def replies(cluster: MixedCluster, top: str) -> dict[str, object]:
    """Returns the messages that describe striped files and their directories, and checks the
    units on the disks against them."""
    found: dict[str, object] = {}
    for path in ("/x", "/x/plain", "/x/below", "/x/tiny", "/warm", "/warm/cell", "/open/f"):
        request = c.GetListingRequestProto(src=top + path, startAfter=b"", needLocation=False)
        found[f"listing {path}"] = ask(cluster, "getListing", request)
        found[path] = ask(cluster, "getFileInfo", c.GetFileInfoRequestProto(src=top + path))
    for path, parts in FILES.items():
        request = c.GetBlockLocationsRequestProto(src=top + path, offset=0, length=1 << 40)
        located = ask(cluster, "getBlockLocations", request).locations
        if located.HasField("ecPolicy"):
            data = b"".join(CONTENTS[part] for part in parts)
            check_stored_units(located, [cluster.root / "data"], data)
        found[f"locations {path}"] = [
            (block.b, block.offset, {*zip(block.blockIndices, block.storageIDs, strict=False)})
            for block in located.blocks
        ] + [located.ecPolicy, located.fileLength]
    return found


def events(cluster: MixedCluster, first_txid: int, last_txid: int) -> dict[int, Any]:
    """Returns the inotify events of a range of transactions. Hadoop may send them twice, and also
    shows the xattr in which hdfsd records its settings for snapshots."""
    found = {}
    while first_txid <= last_txid:
        request = c.GetEditsFromTxidRequestProto(txid=first_txid)
        page = ask(cluster, "getEditsFromTxid", request).eventsList
        found |= {batch.txid: batch for batch in page.batch if batch.txid <= last_txid}
        assert page.lastTxid >= first_txid
        first_txid = page.lastTxid + 1
    return {txid: one for txid, one in found.items() if b"hdfsd." not in one.SerializeToString()}


def current_txid(cluster: MixedCluster) -> int:
    return int(ask(cluster, "getCurrentEditLogTxid", c.GetCurrentEditLogTxidRequestProto()).txid)


def looks(cluster: MixedCluster, top: str) -> dict[str, Outcome]:
    client = Client("hdfs://mycluster", config_dir=str(cluster.conf))
    for path, parts in FILES.items():
        with client.read(top + path) as file:
            assert file.read() == b"".join(CONTENTS[part] for part in parts), path
    found = transcript(cluster, by(HADOOP), LOOKS, top)
    return {
        line: replace(one, out=SNAPSHOT_TIME.sub(r"\1", one.out)) for line, one in found.items()
    }


def saved(cluster: MixedCluster, namenode: str) -> dict[str, list[str]]:
    """Returns the records of a new image, without the snapshot differences, which each kind of
    NameNode stores in its own way."""
    cluster.save(namenode)
    found = records(cluster.shell.xml_of("oiv", cluster.newest_image(namenode)))
    kept = ("NameSection", "ErasureCodingSection", "INodeSection", "FileUnderConstructionSection")
    return {name: found[name] for name in kept}


def record(cluster: MixedCluster, namenode: str) -> None:
    """Stores the newest image and the edits that lead to it, with Hadoop's XML of both."""
    edits = min(cluster.current(namenode).glob("edits_0*1-*"))
    for tool, source, name in (
        ("oiv", cluster.newest_image(namenode), "fsimage_striped"),
        ("oev", edits, "edits_striped"),
    ):
        shutil.copy(source, GOLDEN / name)
        shown = cluster.root / "shown.xml"
        cluster.shell.must(tool, "-p", "XML", "-i", str(source), "-o", str(shown))
        (GOLDEN / f"{name}.xml.gz").write_bytes(gzip.compress(shown.read_bytes(), mtime=0))


@pytest.mark.parametrize("first", KINDS)
def test_the_other_namenode_takes_over_from_edits_and_from_an_image(
    cluster: MixedCluster, first: str
) -> None:
    second, top = other_than(first), f"/{KINDS[first]}"
    cluster.activate(first)
    first_txid = current_txid(cluster) + 1
    for line, outcome in transcript(cluster, by(HADOOP), WORK, top).items():
        assert outcome.code == 0, (line, outcome)
    client = Client("hdfs://mycluster", config_dir=str(cluster.conf))
    with client.create(f"{top}/open/f") as writer:
        writer.write(OPEN)
        cluster.shell.must("dfs", "-createSnapshot", top, "s3")
        expected, messages = looks(cluster, top), replies(cluster, top)
        txids = first_txid, current_txid(cluster)
        image, notified = saved(cluster, first), events(cluster, *txids)
        if os.environ.get("HDFSD_RECORD") == "1" and KINDS[first] == HADOOP:
            record(cluster, first)

        cluster.activate(second)
        assert_equal(expected, looks(cluster, top), "from edits")
        assert replies(cluster, top) == messages
        assert events(cluster, *txids) == notified
        assert saved(cluster, second) == image

        cluster.kill(first)
        cluster.bootstrap(first, KINDS[first])
        cluster.activate(first)
        assert_equal(expected, looks(cluster, top), "from the image")
        assert replies(cluster, top) == messages
        cluster.activate(second)
        writer.write(OPEN)
    with client.read(f"{top}/open/f") as file:
        assert file.read() == OPEN * 2
    for name in ("s2", "s1", "s3"):
        cluster.shell.must("dfs", "-deleteSnapshot", top, name)
    cluster.shell.must("dfs", "-rm", "-skipTrash", f"{top}-other/moved")
    for name in ("s1", "s2"):
        cluster.shell.must("dfs", "-deleteSnapshot", f"{top}-other", name)
    used = cluster.shell.must("dfs", "-du", "-s", top, f"{top}-other")
    cluster.activate(first)
    assert cluster.shell.must("dfs", "-du", "-s", top, f"{top}-other") == used
    assert "is HEALTHY" in cluster.shell.must("fsck", top)


def test_rollbacks_restore_a_striped_file(new_hadoop: NewHadoop) -> None:
    """Our NameNode undoes a rolling upgrade and then an upgrade, with DataNodes of both kinds."""
    datanodes = {"dn0": HADOOP, "dn1": HDFSD, "dn2": HDFSD}
    kinds = dict.fromkeys(("jn0", "nn1", "nn2"), HDFSD) | datanodes
    with MixedCluster(new_hadoop(), kinds, SETTINGS) as cluster:
        (cluster.local / "old").write_bytes(OPEN)
        (cluster.local / "new").write_bytes(CONTENTS["groups"])
        cluster.create()
        must = cluster.shell.must

        def located(path: str) -> Any:
            request = c.GetBlockLocationsRequestProto(src=path, offset=0, length=1 << 40)
            return ask(cluster, "getBlockLocations", request).locations

        def change() -> int:
            """Replaces /old by /new, and returns the id of the new group."""
            must("dfs", "-put", "new", "/new")
            must("dfs", "-rm", "-skipTrash", "/old")
            return int(located("/new").blocks[0].b.blockId)

        def assert_restored() -> None:
            assert cluster.shell.run("dfs", "-ls", "/new").code != 0
            assert len(located("/old").blocks[0].locs) == 3
            check_stored_units(located("/old"), [cluster.root / "data"], OPEN)

        must("ec", "-enablePolicy", "-policy", "XOR-2-1-1024k")
        must("ec", "-setPolicy", "-path", "/", "-policy", "XOR-2-1-1024k")
        must("dfs", "-put", "old", "/old")
        must("dfsadmin", "-rollingUpgrade", "prepare")
        query = ("dfsadmin", "-rollingUpgrade", "query")
        wait_for("an image for the rollback", lambda: "Proceed" in must(*query))
        undone_id = change()
        trash = "data/dn*/**/trash/**/blk_-*[0-9]"
        wait_for("three units in the trash", lambda: len(files_in(cluster.root, trash)) == 3)
        cluster.stop("nn1", "nn2", *datanodes)
        cluster.start("nn1", options=["-rollingUpgrade", "rollback"])
        cluster.start(*datanodes, options=["-rollback"])
        cluster.activate("nn1")
        assert_restored()

        cluster.stop("nn1", *datanodes)
        cluster.start("nn1", options=["-upgrade"])
        cluster.start(*datanodes)
        cluster.wait_until_writable("nn1")
        assert change() > undone_id, "the DataNodes may still have units with that id"
        current = "data/dn*/**/current/BP-*/current/**/blk_-*[0-9]"
        wait_for("only the units of /new", lambda: len(files_in(cluster.root, current)) == 2)
        cluster.stop("nn1", *datanodes)
        cluster.prepare("nn1", "-rollback", typed="Y\n")
        cluster.start("nn1")
        cluster.start(*datanodes, options=["-rollback"])
        cluster.activate("nn1")
        assert_restored()


def test_both_commands_give_the_same_answers_with_both_namenodes(cluster: MixedCluster) -> None:
    cluster.activate("nn1")
    transcript(cluster, by(HADOOP), COMMANDS, "")
    expected = transcript(cluster, by(HADOOP), COMMANDS, "")
    assert_equal(expected, transcript(cluster, by(HDFSD), COMMANDS, ""), "our command")
    cluster.activate("nn2")
    for kind in (HADOOP, HDFSD):
        found = transcript(cluster, by(kind), COMMANDS, "")
        assert_equal(expected, found, f"the command of {kind} with our NameNode")
    hadoops, ours = (by(kind, first_line=True) for kind in (HADOOP, HDFSD))
    expected = transcript(cluster, hadoops, MISUSES, "")
    assert_equal(expected, transcript(cluster, ours, MISUSES, ""), "our command")
