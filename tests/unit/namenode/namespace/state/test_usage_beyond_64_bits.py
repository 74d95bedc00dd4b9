"""Totals stay exact beyond 64 bits, and replies show at most the largest long."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import replace
from random import Random
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.errors import DSQuotaExceeded, TypeQuotaExceeded
from hdfsd.base.ids import Block
from hdfsd.daemons.web.server.jackson_text import json_text
from hdfsd.journal.editlog.limits import BLOCK_BYTES_MAX, REPLICATION_MAX
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.usage.report import report, tree_of
from hdfsd.namenode.namespace.query import status
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.tables.inode import ROOT, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import client_namenode, datanode, hdfs
from tests.support.extreme_calls import LONG_MAX, OldNameNode, image_of
from tests.support.fakes.served_namenode import METHODS
from tests.support.fakes.small_namenode import extended
from tests.support.random_calls import NODES, XOR, enable_striping
from tests.support.sizes import SetSizes, kinds_of
from tests.support.steps import finished
from tests.support.twin_seeds import replay_into
from tests.support.usage_from_scratch import used_below
from tests.support.usage_images import Planted, usage_of

both_ways = pytest.mark.parametrize("extension", sorted({False, native.AVAILABLE}))
FULL_BLOCK = BLOCK_BYTES_MAX * REPLICATION_MAX
DIRECTORIES = ("/a", "/a/b", "/c", "/c/d")
BATCHES = dict.fromkeys(
    ("columns_from", "wide_level_from", "freeing_batch_from", "counting_batch_from"), 1
)


async def ask(node: OldNameNode, method: str, **fields: Any) -> Any:
    reply = await node.attempt(method, **fields)
    assert reply.fault is None, reply.fault
    return METHODS[method].response.FromString(reply.payload)


async def write(node: OldNameNode, path: str, lengths: list[int], **options: Any) -> None:
    """Writes a file whose client and DataNodes claim these lengths."""
    ns, last = node.state.namespace, None
    await node.must("create", src=path, **{"replication": 1} | options)
    for length in lengths:
        await node.must("addBlock", src=path, previous=last and extended(last))
        last = replace(ns.blocks.last(ns.lookup(path)), num_bytes=length)
        if "ecPolicyName" not in options:
            node.received(last, NODES[0])
            continue
        for index in range(XOR.units):
            unit = Block(last.block_id + index, XOR.unit_bytes(length, index), last.gen_stamp)
            node.received(unit, NODES[index])
    assert (await ask(node, "complete", src=path, last=last and extended(last))).result


async def open_largest(node: OldNameNode, path: str) -> None:
    """Leaves a file open whose only byte counts as FULL_BLOCK."""
    await write(node, f"{path}.byte", [1])
    await write(node, path, [], blockSize=BLOCK_BYTES_MAX, replication=REPLICATION_MAX)
    await node.must("concat", trg=path, srcs=[f"{path}.byte"])
    await node.must("append", src=path)


def loaded(image: bytes, **sizes: int) -> Namespace:
    limits = Limits(sizes=replace(ORDINARY.without_batches(), **sizes))
    load(image, ns := Namespace(limits, Permission("", "", 0), 0), "image")
    return ns


def totals(ns: Namespace) -> dict[str, usage.Use]:
    current = {row: use for row, use in used_below(ns).items() if not ns.is_deleted(row)}
    return {ns.path_of_row(row): use for row, use in current.items()}


@both_ways
def test_open_files_are_counted_limited_and_forgotten(extension: bool) -> None:
    async def story() -> None:
        async with OldNameNode(extension=extension) as node:
            ns = node.state.namespace
            for number in range(33):
                await open_largest(node, f"/bob/{number}")
            assert usage.below(ns, ROOT).space == 33 * FULL_BLOCK > 2**64
            await node.must("setStoragePolicy", src="/bob", policyName="COLD")
            for path in ("/", "/bob"):
                summary = (await ask(node, "getContentSummary", path=path)).summary
                used = (await ask(node, "getQuotaUsage", path=path)).usage
                for one in (summary, used):
                    by_type = [info.consumed for info in one.typeQuotaInfos.typeQuotaInfo]
                    assert one.spaceConsumed == LONG_MAX
                    assert max(by_type, default=LONG_MAX) == LONG_MAX
                assert (summary.length, summary.fileCount) == (33, 33)
            await write(node, "/ann/f", [10])

            # The low 64 bits of the space are far below this quota.
            quota = {"path": "/bob", "namespaceQuota": LONG_MAX, "storagespaceQuota": 2**62}
            await node.must("setQuota", **quota, storageType=hdfs.ARCHIVE)
            await node.must("create", src="/bob/more")
            with pytest.raises(TypeQuotaExceeded):
                await node.must("addBlock", src="/bob/more", previous=None)
            await node.must("setQuota", **quota | {"storagespaceQuota": 2**64 - 1}, storageType=3)
            await node.must("unsetStoragePolicy", src="/bob")
            await node.must("setQuota", **quota)
            ns.totals.update()
            with pytest.raises(DSQuotaExceeded):
                await node.must("addBlock", src="/bob/more", previous=None)
            with pytest.raises(DSQuotaExceeded):
                await node.must("rename2", src="/ann/f", dst="/bob/f", overwriteDest=False)

            for number in range(33):
                await node.must("delete", src=f"/bob/{number}", recursive=False)
            await node.must("addBlock", src="/bob/more", previous=None)
            assert usage.below(ns, ROOT) == usage.Use(4, 1034, 1034)
            assert not ns.totals.carried

    asyncio.run(story())


async def random_change(
    node: OldNameNode, dice: Random, files: list[str], number: int, kinds: list[int]
) -> None:
    """Makes one change, which the NameNode may refuse."""
    new = f"{dice.choice(DIRECTORIES)}/{number}"
    old, top = dice.choice(files or [new]), dice.choice(("/a", "/c"))
    lengths = [dice.choice((7, BLOCK_BYTES_MAX, BLOCK_BYTES_MAX))] * dice.choice((1, 2, 18))
    match dice.choice(kinds):
        case 0 | 1 | 2:
            await write(node, new, lengths, replication=REPLICATION_MAX)
        case 3:
            await write(node, new, lengths[:2], ecPolicyName=XOR.name)
        case 4:
            await open_largest(node, new)
        case 5:
            await node.attempt("setReplication", src=old, replication=dice.choice((1, 2047)))
        case 6:
            await node.attempt("concat", trg=old, srcs=[dice.choice(files or [new])])
        case 7 | 8:
            await node.attempt("rename2", src=old, dst=new, overwriteDest=False)
        case 9:
            await node.attempt("delete", src=dice.choice((old, f"{top}/b")), recursive=True)
            await node.must("mkdirs", src="/a/b")
        case 10:
            await node.attempt("createSnapshot", snapshotRoot=top, snapshotName=f"s{number % 2}")
        case 11:
            await node.attempt("deleteSnapshot", snapshotRoot=top, snapshotName=f"s{number % 2}")
        case 12:
            path = dice.choice((old, "/a/b", "/c"))
            await node.attempt("setStoragePolicy", src=path, policyName="ONE_SSD")
        case _:
            await node.attempt("truncate", src=old, newLength=0)
    files[:] = [path for path in (*files, new) if node.state.namespace.lookup(path) >= 0]
    list(node.state.free_waiting())


def images_agree(node: OldNameNode) -> Iterator[tuple[str, hdfs.ContentSummaryProto]]:
    """Compares the totals with those of each way to read the image, and yields the summaries."""
    image = image_of(node.state)
    singly, in_batches = loaded(image), loaded(image, **BATCHES, batch_rows=3)
    assert totals(node.state.namespace) == totals(singly) == totals(in_batches)
    reported = usage_of(image)
    for path in ("/", *DIRECTORIES):
        summary = finished(status.content_summary(singly, None, path))
        assert finished(status.content_summary(in_batches, None, path)) == summary
        total = report(reported, reported.find(path), 9)["total"]
        assert (total["bytes"], total["disk_bytes"]) == (summary.length, summary.spaceConsumed)
        assert total["snapshot_disk_bytes"] == summary.snapshotSpaceConsumed
        yield path, summary


@pytest.mark.parametrize("seed", range(4))
def test_random_changes_of_huge_files(seed: int, set_sizes: SetSizes) -> None:
    async def story() -> None:
        dice, files, largest = Random(seed), [], 0
        enable_striping(node)
        for path in DIRECTORIES:
            await node.must("mkdirs", src=path)
        for top in ("/a", "/c"):
            await node.must("allowSnapshot", snapshotRoot=top)
        kinds = kinds_of(seed, dict.fromkeys(range(14), 1), always=(0, 1, 2))
        for number in range(80):
            await random_change(node, dice, files, number, kinds)
            largest = max(largest, usage.below(ns, ROOT).space)
            for path, summary in images_agree(node) if number % 10 == 9 else ():
                assert (await ask(node, "getContentSummary", path=path)).summary == summary
        assert largest > LONG_MAX

        standby = OldNameNode(extension=native.AVAILABLE, active=False)
        replay_into(standby, b"".join(node.log.frames), extension=native.AVAILABLE)
        list(standby.state.free_waiting())
        assert totals(standby.state.namespace) == totals(ns)

        for top in ("/a", "/c"):
            for name in ("s0", "s1"):
                await node.attempt("deleteSnapshot", snapshotRoot=top, snapshotName=name)
            await node.must("delete", src=top, recursive=True)
        list(node.state.free_waiting())
        assert usage.below(ns, ROOT) == usage.Use(0)
        assert (ns.totals.carried, ns.totals.repeated_space) == ({}, 0)

    async def run() -> None:
        async with node:
            await story()

    if seed & 2:
        set_sizes(**BATCHES)
    node = OldNameNode(extension=native.AVAILABLE and bool(seed & 1))
    ns = node.state.namespace
    asyncio.run(run())


def test_lengths_that_only_hadoop_accepts() -> None:
    planted = Planted()
    planted.write("/small/f", 5, owner="ann")
    for name in "abcde":
        planted.write(f"/d/{name}", 2**62, owner="bob")
    planted.write("/d/long", 2**62, 2**62, 2**62, 2**62, owner="bob")
    image = planted.image()
    for ns in (planted.ns, loaded(image), loaded(image, **BATCHES)):
        assert usage.below(ns, ROOT) == usage.Use(9, 9 * 2**62 + 5, 27 * 2**62 + 15)
        assert finished(status.content_summary(ns, None, "/")).length == LONG_MAX
        assert finished(status.content_summary(ns, None, "/d/long")).length == LONG_MAX
    reported = planted.usage()
    found = report(reported, reported.tree.root, 9)
    owners = [(row["owner"], row["bytes"], row["disk_bytes"]) for row in found["owners"]]
    assert owners == [("bob", LONG_MAX, LONG_MAX), ("ann", 5, 15)]
    assert found["ages"][0]["bytes"] == found["ages"][0]["disk_bytes"] == LONG_MAX
    assert [row["disk_bytes"] for row in tree_of(reported, 9)] == [LONG_MAX, 15, LONG_MAX]


def test_cache_pools_that_need_too_many_bytes() -> None:
    async def story() -> None:
        async with OldNameNode(extension=False) as node:
            await write(node, "/d/f", [BLOCK_BYTES_MAX] * 2)
            await node.must("addCachePool", info={"poolName": "p", "groupName": "staff"})
            info = {"path": "/d", "pool": "p", "replication": 32767}
            for _ in range(2):
                await node.must("addCacheDirective", info=info)
            listed = await ask(node, "listCacheDirectives", prevId=0, filter={"pool": "p"})
            assert [one.stats.bytesNeeded for one in listed.elements] == [LONG_MAX] * 2
            (pool,) = (await ask(node, "listCachePools", prevPoolName="")).entries
            assert (pool.stats.bytesNeeded, pool.stats.bytesOverlimit) == (LONG_MAX, 0)

    asyncio.run(story())


def test_datanodes_that_claim_too_much_space() -> None:
    node = OldNameNode(extension=False)
    blocks, most = node.state.blocks, 2**64 - 1
    figures = dict.fromkeys(("capacity", "dfsUsed", "remaining", "blockPoolUsed"), most)
    for name in NODES:
        reports = [
            hdfs.StorageReportProto(storageUuid=one, storage={"storageUuid": one}, **figures)
            for one in (f"{name}-s0", f"{name}-s1")
        ]
        request = datanode.HeartbeatRequestProto(registration=node.nodes[name], reports=reports)
        blocks.heartbeats.heartbeat(request, node.clock.now_ms(), 0)
    listed = blocks.statistics.datanode_report(client_namenode.LIVE, node.clock.now_ms())
    assert {(one.capacity, one.dfsUsed, one.remaining) for one in listed} == {(LONG_MAX,) * 3}
    stats = blocks.statistics.fs_stats()
    assert (stats.capacity, stats.used, stats.remaining) == (LONG_MAX,) * 3
    assert json_text(2 * most) == str(LONG_MAX)
