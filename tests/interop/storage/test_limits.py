"""Hadoop's NameNode loads the edits and the image of a NameNode that was taken to its limits."""

from __future__ import annotations

import asyncio
import os

import pytest

from hdfsd.base import native
from hdfsd.journal.editlog.ops import TimesOp
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.interop.clusters import running_server
from tests.interop.hadoop import HDFSD, Hadoop
from tests.interop.image_trees import hadoop_on, loaded, made_name_dir, newest_image
from tests.support.extreme_calls import EXAMPLES, FIRST_TXID, OldNameNode, image_of

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(900)]

VERSION = (
    "namespaceID=77\nclusterID=CID-x\ncTime=1\nstorageType=NAME_NODE\nblockpoolID=BP-1\n"
    "layoutVersion=-67\n"
)


async def reach_limits(node: OldNameNode) -> None:
    async with node:
        for method in EXAMPLES:
            await node.try_extremes(method)
        for node.client_id in (b"", b"short"):
            await node.prepare()


def contents(ns: Namespace) -> dict[str, object]:
    return {
        ns.path_of_row(row): (
            *(ns.ids[row], ns.permissions[ns.perms[row]], ns.atimes[row]),
            *(ns.layouts[ns.layout_of[row]].block_size, ns.acls.get(row), ns.quotas.get(row)),
        )
        for row in ns.rows_by_id()
    }


@pytest.mark.parametrize("source", ["edits", "image"])
def test_hadoop_loads_what_was_accepted(hadoop: Hadoop, source: str) -> None:
    node, root = OldNameNode(extension=native.AVAILABLE), hadoop.root
    image, txid = image_of(node.state), FIRST_TXID
    asyncio.run(reach_limits(node))
    edits = node.log.ops()
    if source == "image":
        image, txid, edits = image_of(node.state), node.log.last_txid, [TimesOp("/", 1, -1)]
    (root / "current").mkdir(parents=True)
    (root / "current/VERSION").write_text(VERSION)
    made_name_dir(root / "name", root, image, txid, edits)
    os.utime(newest_image(root / "name"), (0, 0))  # Hadoop replaces an old image at its start.
    with hadoop_on(hadoop.lib, root) as namenode:
        theirs, header = loaded(newest_image(namenode.name_dir))
    ours = node.state.namespace
    assert header.txid > txid
    assert contents(theirs) == contents(ours)
    assert theirs.retained.delegation_tokens == ours.retained.delegation_tokens
    assert theirs.snapshots.counter == ours.snapshots.counter


def test_a_checkpoint_after_extreme_commands_of_hadoops_shell(hadoop: Hadoop) -> None:
    with running_server(hadoop, HDFSD, {}) as cluster:
        shell = cluster.shell
        shell.must("dfs", "-touchz", "/f")
        before = shell.must("dfs", "-stat", "%X %Y", "/f")
        shell.must("dfs", "-touch", "-t", "19600101:000000", "/f")
        assert "invalid block size" in shell.run("dfs", "-Ddfs.blocksize=256t", "-touchz", "/g").err
        cluster.save("nn")
        cluster.kill("nn")
        cluster.start("nn")
        assert shell.must("dfs", "-stat", "%X %Y", "/f") == before
