"""This version reads the inventories, eras, histories and lists of replicas of earlier ones."""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from hdfsd.base.ids import TxId
from hdfsd.datanode.replicas.saved_list import SavedList
from hdfsd.io.clock import RealClock
from hdfsd.io.files.disk import RealDisk
from hdfsd.journal.history.eras import era_at
from hdfsd.journal.node.state import JournalState
from hdfsd.journal.node.store import JournalStore
from hdfsd.namenode.history.histories import History, Mark, mark_in
from hdfsd.namenode.history.image_history import history_in
from tests.formats.histories import (
    ARCHIVE,
    FACTS,
    FILES,
    JOURNAL,
    REPLICAS,
    newest_image,
    saved_list,
)
from tests.formats.test_formats import HERE, edits_after
from tests.support.archives import unpack
from tests.support.real.ports import cluster_ports


@pytest.fixture(params=sorted(path.parent.name for path in HERE.glob(f"*/{ARCHIVE}")))
def facts(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    """Unpacks a recorded cluster into `tmp_path`, and returns what its release has read from it."""
    unpack(HERE / request.param / ARCHIVE, tmp_path)
    return json.loads((HERE / request.param / FACTS).read_text())


def newest_history(cluster_dir: Path) -> History:
    image = newest_image(cluster_dir)
    return history_in(image.read_bytes(), image.name)


async def load_journal(current: Path) -> JournalState:
    store = JournalStore(str(current.parent), disk=RealDisk(), http=Mock(), clock=RealClock())
    with closing(store):
        return await store.load()


def test_the_inventory_restores_the_era_and_shows_a_lost_segment(
    facts: Any, tmp_path: Path
) -> None:
    current = tmp_path / JOURNAL
    (current / "last-promised-epoch").unlink()
    (newest := max(current.glob("edits_inprogress_*[0-9]"))).unlink()
    state = asyncio.run(load_journal(current))
    assert era_at(state.promised) == facts["era"] > 0
    assert [one.first_txid for one in state.damaged] == [int(newest.name.rpartition("_")[2])]


def test_the_image_and_the_later_marks_name_the_history(facts: Any, tmp_path: Path) -> None:
    history = newest_history(tmp_path)
    assert history.origin is not None
    assert history.branch is not None
    assert str(history) == facts["history"]
    marks = map(mark_in, edits_after(TxId(history.branch.txid), tmp_path / JOURNAL))
    assert set(filter(None, marks)) == {Mark(history, history)}


def test_the_saved_list_names_the_replicas_on_the_disk(facts: Any, tmp_path: Path) -> None:
    data = saved_list(tmp_path).read_bytes()
    saved = SavedList.decode(data, facts["place"].encode(), "DS-1", range(sys.maxsize))
    listed = {
        f"blk_{block_id}_{stamp}.meta": length
        for one in saved.columns.values()
        for block_id, stamp, length in zip(one.ids, one.stamps, one.lengths, strict=True)
    }
    assert len(listed) >= REPLICAS
    assert listed == {
        meta.name: meta.with_name(meta.name.rpartition("_")[0]).stat().st_size
        for meta in tmp_path.rglob("blk_*.meta")
    }


@pytest.mark.system
def test_both_namenodes_continue_the_history(
    facts: Any, tmp_path: Path, start_own_cluster: Callable[..., Any]
) -> None:
    recorded = newest_image(tmp_path)
    cluster = start_own_cluster("--port-base", str(cluster_ports(40)[0]), directory=tmp_path)
    cluster.api.failover()
    assert cluster.api.fs.cat(list(FILES)) == FILES
    assert not cluster.api.fs.exists("/discarded")
    with cluster.api.enter_safe_mode():
        cluster.must("dfsadmin", "-saveNamespace")
    assert newest_image(tmp_path).name > recorded.name
    assert str(newest_history(tmp_path)) == facts["history"]
