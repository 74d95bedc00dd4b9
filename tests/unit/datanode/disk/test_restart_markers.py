"""A DataNode that restarts on request, and what it finds in its volumes at a start."""

from __future__ import annotations

import asyncio
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import BlockId
from hdfsd.datanode.volumes.open_replicas import Writer
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.packets import Stage, Status
from hdfsd.protocol.wire.replica_state import ReplicaState

ID = BlockId(1073741825)
DATA = os.urandom(1500)


def announce_restart(node: Any, writing: Any) -> tuple[int, list[int]]:
    """Returns the notice that the writer gets."""
    with ThreadPoolExecutor(1) as pool:
        stopping = pool.submit(asyncio.run, node.store.evict_writers(for_restart=True))
        notice: tuple[int, list[int]] = writing.ack()
        writing.stream.close()
        stopping.result()
    return notice


def begin_to_write(lab: Any, nodes: list[Any]) -> Any:
    writing = lab.Writing(nodes, lab.block())
    writing.send(0, DATA[:700])
    writing.ack()
    return writing


@pytest.mark.parametrize("position", [0, 1, 2])
def test_a_writer_continues_on_all_nodes_after_the_restart_of_one(lab: Any, position: int) -> None:
    nodes = [lab.start() for _ in range(3)]
    notice = announce_restart(nodes[position], begin_to_write(lab, nodes))
    assert notice == (-2, [*[Status.SUCCESS] * position, Status.OOB_RESTART])
    nodes[position] = lab.restart(nodes[position])
    assert nodes[position].files("current/rbw:.*.restart") == []
    stage = Stage.PIPELINE_SETUP_STREAMING_RECOVERY
    writing = lab.Writing(
        nodes, lab.block(), stage=stage, new_stamp=1002, bytes_min=700, bytes_max=700
    )
    assert writing.reply.status == Status.SUCCESS
    writing.send(512, DATA[512:])
    writing.finish(len(DATA))
    for node in nodes:
        assert lab.read(node, lab.block(stamp=1002), 0, len(DATA)).data == DATA


def test_the_writer_of_a_new_block_is_sent_elsewhere(lab: Any) -> None:
    first, second = lab.start(), lab.start()
    asyncio.run(second.store.evict_writers(for_restart=True))
    reply = lab.Writing([first, second], lab.block()).reply
    assert (reply.status, reply.firstBadLink) == (Status.ERROR, str(second.address))


@pytest.mark.parametrize(
    ("marker", "state"),
    [(b"99999999999999\n", ReplicaState.RBW), (b"1000", ReplicaState.RWR), (b"", ReplicaState.RWR)],
)
def test_a_marker_counts_until_its_deadline(lab: Any, marker: bytes, state: ReplicaState) -> None:
    node = lab.start()
    announce_restart(node, begin_to_write(lab, [node]))
    (path,) = node.files(f"current/rbw:.blk_{ID}.restart")
    path.write_bytes(marker)
    assert lab.restart(node).store.find(ID).state is state
    assert not path.exists()


def test_a_marker_of_an_earlier_release_counts(lab: Any) -> None:
    node = lab.start()
    announce_restart(node, begin_to_write(lab, [node]))
    (path,) = node.files(f"current/rbw:.blk_{ID}.restart")
    earlier = path.rename(str(path).replace("rbw:", "rbw/"))
    assert lab.restart(node).store.find(ID).state is ReplicaState.RBW
    assert not earlier.exists()


def test_a_marker_counts_after_an_upgrade_of_the_layout(lab: Any) -> None:
    node = lab.start()
    announce_restart(node, begin_to_write(lab, [node]))
    for path in node.root.rglob("VERSION"):
        path.write_text(path.read_text().replace("layoutVersion=-57", "layoutVersion=-56"))
    assert lab.restart(node).store.find(ID).state is ReplicaState.RBW
    assert node.files(f"previous/rbw/blk_{ID}")
    assert not list(node.root.rglob("*.restart"))


def test_a_marker_does_not_vouch_for_a_damaged_replica(lab: Any) -> None:
    node = lab.start()
    announce_restart(node, begin_to_write(lab, [node]))
    os.truncate(node.files(f"current/rbw/blk_{ID}")[0], 600)
    assert lab.restart(node).store.find(ID).state is ReplicaState.RWR


def test_a_packet_that_arrived_damaged_gets_no_marker(lab: Any) -> None:
    node, crc = lab.start(), ChunkChecksum()
    replicas = node.store.open_replicas
    opened = replicas.create_rbw(lab.block(), crc, Writer(lambda: None), storage_type="DISK")
    opened.files.write(0, [bytes(512), DATA[512:1024]], crc.crcs(DATA[:1024]))
    replicas.advance(opened, 1024, b"")
    replicas.close(opened)
    asyncio.run(node.store.evict_writers(for_restart=True))
    assert lab.restart(node).store.find(ID).state is ReplicaState.RWR


def test_the_caches_of_hadoops_datanode_are_deleted(lab: Any) -> None:
    node = lab.start()
    (current,) = node.files("current")
    elsewhere = node.root / "cache" / current.resolve().relative_to("/")
    elsewhere.mkdir(parents=True)
    caches = [current / "replicas", current / "dfsUsed", elsewhere / "replicas"]
    for path in caches:
        path.touch()
    node = lab.restart(node, attached=False)
    node.volumes[0].hadoop_cache_root = str(node.root / "cache")
    node.attach()
    assert [path for path in caches if path.exists()] == []


@pytest.mark.parametrize("shortened", [0, 1])
def test_the_longer_of_two_replicas_with_one_stamp_is_served(lab: Any, shortened: int) -> None:
    node = lab.start("DISK", "DISK")
    lab.write([node], lab.block(), DATA)
    trees = node.files("current/finalized")
    shutil.copytree(trees[0], trees[1], dirs_exist_ok=True)
    for path in trees[shortened].glob("*/*/blk_*"):
        os.truncate(path, 7 + 4 if path.suffix == ".meta" else 512)
    assert lab.read(lab.restart(node), lab.block(), 0, len(DATA)).data == DATA


def test_a_datanode_takes_no_part_in_a_recovery_before_it_knows_its_replicas(lab: Any) -> None:
    node = lab.restart(lab.start(), attached=False)
    with pytest.raises(IOFault, match="has not loaded its replicas"):
        asyncio.run(node.store.start_recovery(lab.block(), 1002))
