"""Hadoop's viewers and its NameNode read what our running NameNode writes: the same records.

Hadoop's NameNode loads and saves an image of ours: `oiv` must show the same records for both. `oev`
must show the whole journal, without a gap, as our own renderer does.
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

import pytest

from hdfsd.journal.editlog import codec, ops, segment
from tests.interop.clusters import ONE_OF_OURS, MixedCluster, SingleCluster
from tests.interop.hadoop import HADOOP, Hadoop, NewHadoop
from tests.interop.namespace_work import prepare_local, work
from tests.support.waiting import wait_for
from tests.support.whole_steps import edits_document

pytestmark = [pytest.mark.interop, pytest.mark.timeout(300)]

LEAVE_OPEN = """
import sys, time
from hdfs_native import Client
client = Client("hdfs://mycluster", config_dir=sys.argv[1])
writer = client.create("/open")
writer.write(b"x" * 1_000_000)
print("open", flush=True)
time.sleep(600)
"""
LOGGED = {
    ops.AddOp,
    ops.AddBlockOp,
    ops.AppendOp,
    ops.CloseOp,
    ops.ConcatDeleteOp,
    ops.DeleteOp,
    ops.MkdirOp,
    ops.RenameOldOp,
    ops.SetAclOp,
    ops.SetGenstampV2Op,
    ops.SetOwnerOp,
    ops.SetPermissionsOp,
    ops.SetQuotaByStorageTypeOp,
    ops.SetQuotaOp,
    ops.SetReplicationOp,
    ops.SetXAttrOp,
    ops.TimesOp,
    ops.TruncateOp,
}
"""Ops that the commands and the open file must have left in the journal."""


@pytest.fixture(scope="module")
def cluster(new_hadoop: NewHadoop) -> Iterator[MixedCluster]:
    """Our cluster, stopped; it has an open file, and edits from before and after an image."""
    with MixedCluster(new_hadoop(), ONE_OF_OURS) as made:
        prepare_local(made.local)
        made.create()
        work(made.shell, "/worked")
        leave_open(made)
        made.save("nn1")
        work(made.shell, "/behind")
        made.kill(*made.kind_of)
        yield made


def leave_open(cluster: MixedCluster) -> None:
    """Leaves a file whose writer died while the last block was under construction."""
    command = [sys.executable, "-c", LEAVE_OPEN, str(cluster.conf)]
    with cluster.processes.start("writer", command) as writer:
        writer.wait_for_output("open\n")
        sees = ("dfsadmin", "-listOpenFiles")
        wait_for("the open file", lambda: "/open" in cluster.shell.run(*sees).out)


def records(text: str) -> dict[str, list[str]]:
    """Section → its sorted records, since Hadoop writes inodes in the order of a hash table."""
    sections = {}
    for section in ElementTree.fromstring(text):
        rows = [ElementTree.tostring(row, encoding="unicode").strip() for row in section]
        sections[section.tag] = sorted(row for row in rows if not row.startswith("<txid>"))
    return sections


def saved_by_hadoop(cluster: MixedCluster, image: Path) -> Path:
    """The image after Hadoop's NameNode has loaded and saved it, without edits."""
    alone = SingleCluster(Hadoop(cluster.hadoop.lib, cluster.root / "alone"), {"nn": HADOOP})
    current = alone.current("nn")
    current.mkdir(parents=True)
    for path in (image, image.with_name(image.name + ".md5"), image.with_name("VERSION")):
        shutil.copy(path, current)
    (current / "seen_txid").write_text(f"{int(image.name.removeprefix('fsimage_'))}\n")
    with alone:
        alone.start("nn")
        # The NameNode has no DataNode and never leaves safe mode.
        cluster.shell.must("dfsadmin", *alone.only("nn"), "-saveNamespace")
    saved = alone.newest_image("nn")
    assert saved.name != image.name
    return saved


def test_hadoop_saves_what_it_loaded_from_our_image(cluster: MixedCluster) -> None:
    image = cluster.newest_image("nn1")
    ours = records(cluster.shell.xml_of("oiv", image))
    hadoops = records(cluster.shell.xml_of("oiv", saved_by_hadoop(cluster, image)))
    for name in ours.keys() | hadoops.keys():
        assert ours[name] == hadoops[name], name
    assert any("<name>open</name>" in row for row in ours["INodeSection"])
    assert len(ours["FileUnderConstructionSection"]) == 1


@pytest.mark.parametrize("directory", ["name directory", "journal"])
def test_hadoop_reads_our_edits(cluster: MixedCluster, directory: str) -> None:
    journal = cluster.root / "data/jn0/mycluster/current"
    current = journal if directory == "journal" else cluster.current("nn1")
    seen: set[type] = set()
    last_txid = 0
    for path in sorted(current.glob("edits_*"), key=lambda path: path.name.split("_")[-1]):
        data = path.read_bytes()
        layout_version, offset = segment.read_header(data, path.name)
        found = list(codec.iter_ops(data, layout_version, offset, path.name))
        shown = cluster.shell.xml_of("oev", path)
        assert shown == edits_document(iter(found), layout_version), path.name
        assert [txid for _, txid in found] == list(range(last_txid + 1, last_txid + 1 + len(found)))
        last_txid += len(found)
        seen |= {type(op) for op, _ in found}
    assert seen >= LOGGED, LOGGED - seen
