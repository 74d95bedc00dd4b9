"""Hadoop's NameNodes on our JournalNodes during a failover, and our writer on Hadoop's.

In addition, the implementations exchange their journal directories in the middle of a segment.
"""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from hdfsd.base.ids import TxId
from hdfsd.io.http.server_and_client import RealHttpClient
from hdfsd.journal.quorum.journal import QuorumJournal
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, NAMESERVICE, Hadoop
from tests.interop.journals import NAMESPACE, JournalNodes, journal_nodes, new_journal
from tests.support.edit_frames import frame, frames
from tests.support.waiting import PATIENCE_S

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

JOURNALS = ("jn0", "jn1", "jn2")


def paths(listing: str) -> list[str]:
    """The paths of an `ls -R`, without the file system's name."""
    rows = [line.split() for line in listing.splitlines() if line.startswith(("d", "-"))]
    return sorted(row[-1].removeprefix(f"hdfs://{NAMESERVICE}") for row in rows)


@pytest.mark.parametrize(
    "tailing",
    [pytest.param("false", marks=pytest.mark.soak), "true"],
    ids=["finished-segments", "in-progress-tailing"],
)
@pytest.mark.soak
def test_files_outlive_the_active_namenode(hadoop: Hadoop, tailing: str) -> None:
    kinds = dict.fromkeys(JOURNALS, HDFSD) | {"nn1": HADOOP, "nn2": HADOOP}
    overrides = {"dfs.ha.tail-edits.in-progress": tailing, "dfs.ha.log-roll.period": "120s"}
    cluster = MixedCluster(hadoop, kinds, overrides)
    cluster.create(tools=HADOOP)
    cluster.shell.must("dfs", "-mkdir", "-p", *(f"/a/{i}" for i in range(20)))
    cluster.shell.must("dfs", "-touchz", *(f"/a/{i}/file" for i in range(20)))
    before = paths(cluster.shell.must("dfs", "-ls", "-R", "/"))
    assert len(before) == 41

    cluster.kill("nn1")
    cluster.activate("nn2")
    assert paths(cluster.shell.must("dfs", "-ls", "-R", "/")) == before

    # Two JournalNodes are still a quorum; the third comes back with the state on its disk.
    cluster.kill("jn1")
    cluster.shell.must("dfs", "-touchz", "/b", "/c")
    cluster.start("jn1")
    cluster.start("nn1")
    cluster.kill("nn2")
    cluster.activate("nn1")
    assert paths(cluster.shell.must("dfs", "-ls", "-R", "/")) == [*before, "/b", "/c"]
    current = cluster.root / "data/jn0" / NAMESERVICE / "current"
    assert (current / "last-promised-epoch").read_text() == "3\n"
    assert (current / "last-writer-epoch").read_text() == "3\n"


def journal_of(cluster: JournalNodes, http: RealHttpClient) -> QuorumJournal:
    return new_journal(cluster.addresses(JOURNALS), NAMESERVICE, http, {})


async def write_and_crash(cluster: JournalNodes, *, crash_after: int) -> None:
    """A finalized segment 1..100, and an open one from 101 that ends at `crash_after`."""
    http = RealHttpClient()
    journal = journal_of(cluster, http)
    await journal.format(NAMESPACE)
    assert await journal.has_data()
    assert await journal.recover() == 0
    await journal.start_segment(TxId(1))
    # Many batches at once: they reach a journal one after the other, without waiting for replies.
    await asyncio.gather(*(journal.write(TxId(t), 1, frame(t)) for t in range(1, 101)))
    assert all(row.in_sync for row in journal.health())
    await journal.finalize_segment(TxId(1), TxId(100))
    await journal.start_segment(TxId(101))
    await journal.write(TxId(101), crash_after - 100, frames(101, crash_after))
    # A majority has it, but the test needs it on all: a reader can't rely on a partial copy.
    async with asyncio.timeout(PATIENCE_S):
        while any(row.acked_txid < crash_after for row in journal.health()):  # noqa: ASYNC110
            await asyncio.sleep(0.01)
    await journal.close()
    await http.close()


async def take_over(cluster: JournalNodes, *, last_txid: int) -> None:
    http = RealHttpClient()
    journal = journal_of(cluster, http)
    assert await journal.newest_txid() == last_txid
    assert await journal.recover() == last_txid
    await journal.start_segment(TxId(last_txid + 1))
    await journal.write(TxId(last_txid + 1), 1, frame(last_txid + 1))
    reader = journal_of(cluster, http)
    tail = await reader.edits(TxId(last_txid + 1))
    assert tail.data == frame(last_txid + 1)
    await journal.finalize_segment(TxId(last_txid + 1), TxId(last_txid + 1))
    read, txid = b"", 1
    while txid <= last_txid + 1:
        chunk = await reader.edits(TxId(txid), 64)
        assert chunk.first_txid == txid
        assert 0 < chunk.count <= 64
        read, txid = read + chunk.data, txid + chunk.count
    assert read == frames(1, last_txid + 1)
    assert [segment.first_txid for segment in await reader.manifest(TxId(1))] == [
        1,
        101,
        last_txid + 1,
    ]
    await reader.close()
    await journal.close()
    await http.close()


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(["hadoop"] * 3, ["hadoop"] * 3, marks=pytest.mark.soak),
        (["hadoop", "hadoop", "hdfsd"], ["hdfsd", "hdfsd", "hadoop"]),
        pytest.param(
            ["hdfsd", "hdfsd", "hadoop"], ["hadoop", "hadoop", "hdfsd"], marks=pytest.mark.soak
        ),
    ],
    ids=["hadoop", "change-hands-1", "change-hands-2"],
)
@pytest.mark.soak
def test_our_writer_on_hadoops_journals(
    hadoop_lib: Path, tmp_path: Path, before: list[str], after: list[str]
) -> None:
    with journal_nodes(tmp_path, hadoop_lib, dict(zip(JOURNALS, before))) as cluster:
        asyncio.run(write_and_crash(cluster, crash_after=150))
    with journal_nodes(tmp_path, hadoop_lib, dict(zip(JOURNALS, after))) as cluster:
        asyncio.run(take_over(cluster, last_txid=150))
    sizes = [
        {
            path.name: path.stat().st_size
            for path in (cluster.root / f"data/jn{index}" / NAMESERVICE / "current").glob("edits*")
        }
        for index in range(3)
    ]
    finished = "edits_0000000000000000001-0000000000000000100"
    # The third may have missed the finalization, because the writer needed only a majority.
    assert sum(names.get(finished) == 8 + 17 * 100 for names in sizes) >= 2
