"""The lineage is stored with each image, and a stale file is never taken for that of an image."""

from __future__ import annotations

import asyncio
from copy import deepcopy
from dataclasses import replace
from errno import ENOSPC
from unittest.mock import Mock

import pytest

from hdfsd.base.ids import TxId
from hdfsd.daemons.web.namenode import image_transfer
from hdfsd.journal.editlog import files
from hdfsd.journal.history.lineage import LINEAGE_FILE, UNKNOWN, Lineage, Timeline, parse_lineage
from hdfsd.journal.history.lineage_file import read_lineage
from hdfsd.namenode.history import image_lineage
from hdfsd.namenode.history.image_lineage import load_lineage, offered_lineage, store_lineage
from hdfsd.namenode.secondary.bootstrap import Operator, bootstrap
from hdfsd.namenode.storage.name_directories import NameStorage
from simulator.cluster import USER
from simulator.ports.world import Process
from simulator.workload import first_write
from tests.support.fakes.small_cluster import SmallCluster
from tests.support.fakes.small_namenode import LivingNameNode, on_virtual_time

OWN = Lineage((Timeline(1, 10, 1),), 1).with_decided(7)
STALE = Lineage((Timeline(5, 50, 1),), 5).with_decided(20)
DIGEST = 32 * "a"
FIRST, SECOND = "/name/current", "/second/current"


@pytest.mark.parametrize(
    ("txid", "named", "loaded"),
    [
        (7, DIGEST, OWN),
        (4, DIGEST, OWN.up_to(4)),
        (8, DIGEST, UNKNOWN),
        pytest.param(7, 32 * "b", UNKNOWN, id="Hadoop has replaced the image"),
        pytest.param(7, "", OWN, id="0.7.0 at its image"),
        pytest.param(4, "", UNKNOWN, id="0.7.0 beyond the image"),
    ],
)
def test_a_start_takes_only_the_lineage_of_its_image(
    txid: TxId, named: str, loaded: Lineage
) -> None:
    async def story(made: LivingNameNode) -> None:
        disk, image = made.ports.disk, files.image_name(txid)
        stored = replace(OWN, images=(named,) if named else ())
        await disk.write_atomic(f"{FIRST}/{image}", b"")
        await disk.write_atomic(f"{FIRST}/{image}.md5", files.md5_line(DIGEST, image).encode())
        await store_lineage(disk, FIRST, stored)
        await store_lineage(disk, SECOND, STALE)
        assert await load_lineage(disk, ["/absent", "/second", "/name"], txid) == loaded
        assert read_lineage(disk, FIRST) == (stored.up_to(txid) if loaded else stored)

    on_virtual_time(story, dfs__namenode__name__dir="/name,/second")


@pytest.mark.parametrize("own", [UNKNOWN, OWN], ids=["command", "full disk"])
def test_an_image_without_its_lineage_removes_the_file(
    own: Lineage, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def story(made: LivingNameNode) -> None:
        await store_lineage(made.ports.disk, FIRST, STALE)
        monkeypatch.setattr(image_lineage, "write_lineage", Mock(side_effect=OSError(ENOSPC, "")))
        made.storage.lineage = lambda: own
        await made.lifecycle.images.save()
        assert LINEAGE_FILE not in made.ports.disk.list(FIRST)
        assert not made.storage.failed_dirs

    on_virtual_time(story)


def test_the_lineage_precedes_the_image_in_a_restored_directory_too(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def story(made: LivingNameNode) -> None:
        disk, life, rename = made.ports.disk, made.lifecycle, made.ports.disk.rename
        found = {}

        async def watched(source: str, target: str) -> None:
            current, _, name = target.rpartition("/")
            if files.parse_image(name):
                found[current] = replace(read_lineage(disk, current), images=())
            await rename(source, target)

        monkeypatch.setattr(disk, "rename", watched)
        made.storage.lineage = lambda: OWN
        await life.start()
        await life.become_active()
        await life.record_progress()
        assert LINEAGE_FILE not in disk.list(FIRST)
        await store_lineage(disk, SECOND, STALE)
        made.storage.set_aside("/second", "it is away")
        life.images.failed_directories.restore = True
        await life.images.save()
        await asyncio.sleep(1)
        assert found == {FIRST: OWN, SECOND: OWN}

    on_virtual_time(story, dfs__namenode__name__dir="/name,/second")


def test_a_checkpoint_names_its_timeline_and_both_namenodes_store_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    small = SmallCluster(dfs_namenode_checkpoint_txns="1", dfs_namenode_checkpoint_check_period="1")
    check = Mock(wraps=image_transfer.is_image_diverged)
    monkeypatch.setattr(image_transfer, "is_image_diverged", check)

    async def scenario(process: Process) -> None:
        await asyncio.sleep(3)
        _, txid, timeline = check.call_args_list[0].args
        for name in small.cluster.namenodes:
            file = small.cluster.machines[name].platter.file(f"{FIRST}/{LINEAGE_FILE}")
            stored = parse_lineage(bytes(file.data), name)
            assert stored.decided.txid >= txid
            assert stored.timeline_at(txid) == timeline

    small.play(scenario)


@pytest.mark.parametrize("headers", [{}, {"x-hdfsd-timeline": "1:2"}])
def test_a_download_without_a_valid_timeline_has_no_lineage(headers: dict[str, str]) -> None:
    assert not offered_lineage(headers).with_decided(7)


def test_an_image_that_replaces_damaged_ones_brings_its_lineage() -> None:
    small = SmallCluster(dfs_ha_standby_checkpoints="false")

    async def scenario(process: Process) -> None:
        image = await small.cluster.namenodes[small.active].lifecycle.images.save()
        node = small.cluster.nodes[f"{small.standby}/namenode"]
        assert node.process is not None
        await node.process.disk.write_atomic(f"{FIRST}/{files.image_name(0)}", b"damaged")
        node.process.kill()
        await asyncio.sleep(1)
        assert read_lineage(node.process.disk, FIRST).decided.txid == image.txid

    small.play(scenario)


@pytest.mark.parametrize("is_rewound", [False, True])
def test_a_bootstrapped_namenode_notices_an_unannounced_rewind(is_rewound: bool) -> None:
    small = SmallCluster(dfs_ha_standby_checkpoints="false", **{"dfs.ha.log-roll.period": "1h"})
    cluster = small.cluster

    def stop(*machines: str) -> None:
        for node in (node for name in machines for node in cluster.nodes_of(name)):
            assert node.process is not None
            node.may_run.clear()
            node.process.kill()

    async def start(*machines: str) -> None:
        for node in (node for name in machines for node in cluster.nodes_of(name)):
            node.may_run.set()
        await asyncio.sleep(2)

    async def copy_image(process: Process) -> None:
        settings = cluster.settings_of(process)
        storage = NameStorage(disk=process.disk, image_dirs=["/name"], edits_dirs=["/name"])
        await bootstrap(settings, process, USER, storage, Operator(Mock(), Mock(), Mock()))

    async def scenario(process: Process) -> None:
        standby, others = small.standby, (small.active, *cluster.layout.journalnodes)
        stop(standby)
        roots = [cluster.machines[name].platter.root for name in others]
        copies = deepcopy(roots)
        await first_write(cluster, process, "/discarded")
        await cluster.namenodes[small.active].lifecycle.images.save()
        command = cluster.machines[standby].start("bootstrap", copy_image)
        await command.ended
        assert command.outcome is None
        stop(*others)
        if is_rewound:
            for root, old in zip(roots, copies, strict=True):
                root.entries, root.durable = old.entries, old.durable
            cluster.checker.forget_journals()
        await start(*others)
        await first_write(cluster, process, "/more/edits/than/before")
        await start(standby)
        refusal = cluster.namenodes[standby].lifecycle.not_ready
        assert "from another writer" in str(refusal) if is_rewound else refusal is None

    small.play(scenario)
