"""Two block pools behind one data port and on the same volumes, with equal block ids."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.base.config.replicas.volumes import DiskBalancerSettings
from hdfsd.base.config.settings.datanode import DataDirectory
from hdfsd.base.errors import StorageError
from hdfsd.base.ids import NamespaceInfo
from hdfsd.datanode.disk_balancer.executor import DiskBalancer
from hdfsd.datanode.transfer.port_pools import PortPool
from hdfsd.datanode.upkeep.locked_replicas import CacheTotals, LockedReplicas, whole_pages
from hdfsd.datanode.upkeep.volume_changes import VolumeChanges
from hdfsd.io.files.disk import RealDisk
from hdfsd.protocol.wire.packets import Status
from tests.support.waiting import wait_for
from tests.unit.datanode import conftest
from tests.unit.datanode.conftest import NAMESPACE, Node, RecordingListener, block, read, write
from tests.unit.datanode.upkeep.test_locked_replicas import settings as cache_settings

SECOND = NamespaceInfo(replace(NAMESPACE.storage, namespace_id=43), "BP-2-127.0.0.1-2")
DATA = {NAMESPACE: b"1" * 700, SECOND: b"2" * 700}


class Pair:
    def __init__(self, root: Path, patch: pytest.MonkeyPatch) -> None:
        self._patch = patch
        self.node, self.listener = Node(root, ("DISK", "DISK")), RecordingListener()
        self.first, self.second = self.node.store, self.node.store.for_another_pool(self.listener)
        asyncio.run(self.second.attach(SECOND))
        self.port = PortPool(self.second, self.node.peers)
        self.node.server.add_pool(self.port)
        for namespace, data in DATA.items():
            self.ask_for(namespace)
            write([self.node], block(), data, storage_id=self.first.volumes[0].storage_id)

    def ask_for(self, namespace: NamespaceInfo) -> None:
        """Makes the test's client name this pool in its requests."""
        self._patch.setattr(conftest, "NAMESPACE", namespace)


@pytest.fixture
def pair(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Pair]:
    made = Pair(tmp_path, monkeypatch)
    yield made
    made.node.stop()


def test_one_connection_reads_both_pools_until_one_is_removed(pair: Pair) -> None:
    stream = pair.node.connect()
    for namespace, data in [*DATA.items()] * 3:  # The extension serves all but the first read.
        pair.ask_for(namespace)
        assert read(pair.node, block(), 0, 700, stream=stream).data == data
    pair.node.server.pools.remove(pair.port)
    pair.second.retire()
    reply = read(pair.node, block(), 0, 700, stream=stream).reply
    assert reply.status == Status.ERROR
    assert reply.message == f"Not ready to serve the block pool, {SECOND.block_pool_id}."
    assert len(pair.node.files("current/finalized/*/*/blk_1073741825")) == 2
    assert sum(usage.replicas for usage in pair.first.usage()) == 1


def test_a_volume_fails_in_both_pools(pair: Pair) -> None:
    before = pair.first.usage()[0]
    assert (before.replicas, before.used) == (2, 2 * before.other_pools_used)
    pair.second.fail_volume(pair.second.volumes[0], "it broke")
    for store, listener in ((pair.first, pair.node.listener), (pair.second, pair.listener)):
        assert (len(store.volumes), store.find(block().block_id)) == (1, None)
        assert [failure.reason for failure in listener.failures] == ["it broke"]


def test_a_volume_leaves_and_returns_in_both_pools(pair: Pair) -> None:
    waiting = pair.first.for_another_pool(RecordingListener())
    directories = [DataDirectory(volume.path, "DISK") for volume in pair.first.volumes]
    changes = VolumeChanges(
        pair.first, mode=0o700, lock=RealDisk().lock, on_added=pair.node.volumes.append
    )
    changes.apply(directories[1:])
    assert [store.find(block().block_id) for store in (pair.first, pair.second)] == [None, None]
    changes.apply(directories)
    assert all(store.find(block().block_id) for store in (pair.first, pair.second))
    assert len(waiting.volumes) == 2


@pytest.mark.parametrize(
    ("namespace", "reason"),
    [
        (NamespaceInfo(replace(SECOND.storage, cluster_id="CID-2"), "BP-3"), "Cluster IDs not"),
        (SECOND, "served for another nameservice already"),
    ],
)
def test_a_wrong_nameservice_changes_nothing(
    pair: Pair, namespace: NamespaceInfo, reason: str
) -> None:
    before = sorted(pair.node.root.rglob("*"))
    with pytest.raises(StorageError, match=reason):
        asyncio.run(pair.first.for_another_pool(RecordingListener()).attach(namespace))
    assert (sorted(pair.node.root.rglob("*")), pair.first.failures()) == (before, ())


def test_the_pools_share_the_memory_of_the_cache(pair: Pair) -> None:
    totals, ids = CacheTotals(), [block().block_id]
    first, second = (
        LockedReplicas(store, cache_settings(pages=1), None, totals)
        for store in (pair.first, pair.second)
    )
    first.cache(ids)
    wait_for("a cached block", first.cached_blocks)
    second.cache(ids)
    wait_for("a refusal", lambda: second.usage().failed_to_cache)
    assert (second.cached_blocks(), second.usage().used) == ([], whole_pages(700))
    first.close()
    second.close()
    assert (second.usage().used, second.usage().blocks) == (0, 0)


def test_the_disk_balancer_takes_blocks_of_both_pools(pair: Pair) -> None:
    balancer = DiskBalancer(pair.first, DiskBalancerSettings())
    found = balancer._candidates(pair.first.volumes[0].storage_id)
    assert [store for store, _ in found] == [pair.first, pair.second]
