"""Hadoop reads our images and edits about files that were deleted while they were written, and our
NameNode recovers the blocks that Hadoop leaves unfinished (S4)."""

from __future__ import annotations

from functools import partial
from xml.etree import ElementTree

import pytest

from hdfsd.namenode.namespace.unfinished_blocks import XATTR_NAME
from tests.interop.clusters import SingleCluster, running_server
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.interop.image_trees import HadoopNameNode
from tests.support.real.dead_appender import append_and_die

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(600)]

BLOCK_BYTES = 1024
SETTINGS = {
    "dfs.blocksize": str(BLOCK_BYTES),
    "dfs.namenode.lease-recheck-interval-ms": "200",
    "dfs.client.retry.window.base": "100",
    "dfs.client.retry.interval-ms.get-last-block-length": "100",
}
FILES = {
    "recovered": "The image has this file as deleted, and the edits have its recovery.",
    "waiting": "The edits have the deletion of this file, but no recovery.",
    "theirs": "Hadoop deletes this file.",
    "full": "The last block of this open file is not being written.".ljust(BLOCK_BYTES),
}


def wait_until_readable(cluster: SingleCluster, name: str) -> None:
    def is_readable() -> bool:
        return (
            cluster.shell_of(HDFSD).run("dfs", "-cat", f"/d/.snapshot/s/{name}").out == FILES[name]
        )

    cluster.processes.wait_for(f"the snapshot of {name}", is_readable)


def leave_unfinished_blocks(cluster: SingleCluster) -> None:
    """Brings the files into the states that their contents describe, and kills the daemons. No
    recovery can end while the DataNode is down."""
    must = cluster.shell_of(HDFSD).must
    must("dfs", "-mkdir", "/d")
    for name, content in FILES.items():
        must("dfs", "-put", "-", f"/d/{name}", stdin=content.encode())
    must("dfsadmin", "-allowSnapshot", "/d")
    must("dfs", "-createSnapshot", "/d", "s")
    texts = {f"/d/{name}": "more" for name in FILES} | {"/d/full": ""}
    append_and_die(cluster.processes, cluster.conf, texts)
    cluster.kill("dn")
    must("dfs", "-rm", "-skipTrash", "/d/recovered")
    cluster.save("nn")
    cluster.start("dn")
    wait_until_readable(cluster, "recovered")
    # The replica becomes readable before its DataNode reports the recovery to the NameNode.
    (segment,) = cluster.current("nn").glob("edits_inprogress_*")
    cluster.processes.wait_for("the edit", lambda: XATTR_NAME.encode() in segment.read_bytes())
    cluster.kill("dn")
    must("dfs", "-rm", "-skipTrash", "/d/waiting")
    must("dfsadmin", "-rollEdits")
    cluster.kill("nn")


def check_viewers(cluster: SingleCluster) -> None:
    image = ElementTree.fromstring(cluster.shell.xml_of("oiv", cluster.newest_image("nn")))
    machines = {
        inode.findtext("name"): inode.findtext("file-under-construction/clientMachine", "")
        for inode in image.iterfind("INodeSection/inode")
    }
    assert machines["recovered"] == " (recovering)"
    assert " (after blk_" in machines["full"]
    segment = max(cluster.current("nn").glob("edits_0*"))
    edits = ElementTree.fromstring(cluster.shell.xml_of("oev", segment))
    opcodes = [r.findtext("OPCODE") for r in edits if r.findtext("DATA/XATTR/NAME") == XATTR_NAME]
    assert opcodes == ["OP_SET_XATTR", "OP_REMOVE_XATTR"]


@pytest.mark.parametrize("hadoop_saves", [True, False], ids=["image", "edits"])
def test_snapshots_are_readable_after_hadoop_had_the_directory(
    hadoop: Hadoop, hadoop_saves: bool
) -> None:
    with running_server(hadoop, HDFSD, SETTINGS) as cluster:
        leave_unfinished_blocks(cluster)
        check_viewers(cluster)

        cluster.launch("dn")
        cluster.start("nn", kind=HADOOP)
        cluster.wait_until_writable("nn")
        theirs = partial(cluster.shell.must, "dfs")
        assert theirs("-cat", "/d/.snapshot/s/recovered") == FILES["recovered"]
        assert theirs("-cat", "/d/.snapshot/s/full") == FILES["full"]
        theirs("-rm", "-skipTrash", "/d/theirs")
        if hadoop_saves:
            cluster.save("nn")
        namenode = HadoopNameNode(
            cluster.conf, cluster.processes["nn"].log, cluster.directory("nn")
        )
        assert namenode.complaints() == []
        cluster.kill("nn", "dn")

        cluster.start("nn", "dn", kind=HDFSD)
        cluster.wait_until_writable("nn")
        for name in FILES:
            wait_until_readable(cluster, name)
        report = cluster.shell_of(HDFSD).must("fsck", "/", "-includeSnapshots")
        assert "is HEALTHY" in report


def test_hadoops_client_reads_the_flushed_bytes_of_an_open_file_in_a_snapshot(
    hadoop: Hadoop,
) -> None:
    with running_server(hadoop, HDFSD, SETTINGS) as cluster:
        must = cluster.shell_of(HDFSD).must
        must("dfs", "-mkdir", "/d")
        must("dfs", "-touch", "/d/stays", "/d/moves")
        append_and_die(cluster.processes, cluster.conf, {"/d/stays": "one", "/d/moves": "two"})
        must("dfsadmin", "-allowSnapshot", "/d")
        must("dfs", "-createSnapshot", "/d", "s")
        must("dfs", "-mv", "/d/moves", "/away")
        shown = cluster.shell.must("dfs", "-cat", "/d/.snapshot/s/stays", "/d/.snapshot/s/moves")
        assert shown == "onetwo"
