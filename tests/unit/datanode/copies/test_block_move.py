"""Moves between DataNodes and between volumes, and the limits of transfers, over real sockets."""

from __future__ import annotations

import random
from collections.abc import Iterator
from typing import Any

import pytest

from hdfsd.base.config.replicas.data_port import LimitSettings
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.transfer import limits
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, Status, operation
from tests.support.waiting import wait_for

DATA = random.Random(1).randbytes(300_000)
ID = 1073741825
BLOCK_FILE = f"current/finalized/*/*/blk_{ID}"


def order(lab: Any, source: Any, target: Any, block: Any = None, **fields: Any) -> Any:
    """Orders a move, and returns the connection."""
    header = lab.base_header(block or lab.block(size=len(DATA)))
    request = data_transfer.OpReplaceBlockProto(
        header=header, delHint="old", source=source.target, **fields
    )
    stream = target.connect()
    stream.send(operation(Op.REPLACE_BLOCK, request))
    return stream


def replies(*arguments: Any, **fields: Any) -> Iterator[Any]:
    stream = order(*arguments, **fields)
    while True:
        yield stream.message(data_transfer.BlockOpResponseProto)


def outcome(moving: Iterator[Any]) -> Any:
    return next(reply for reply in moving if reply.status != Status.IN_PROGRESS)


def with_block(lab: Any, *types: str, **settings: Any) -> Any:
    node = lab.start(*types, **settings)
    lab.write([node], lab.block(), DATA)
    return node


def volume_index(node: Any) -> int:
    return [volume.storage_id for volume in node.volumes].index(node.store.find(ID).storage_id)


@pytest.mark.parametrize("is_local", [False, True])
def test_a_move_goes_to_the_requested_type_and_storage(lab: Any, is_local: bool) -> None:
    source = with_block(lab, "DISK", "SSD", "SSD")
    target = source if is_local else lab.start("DISK", "SSD", "SSD")
    storage_id = target.volumes[2].storage_id
    reply = outcome(replies(lab, source, target, storageType=hdfs.SSD, storageId=storage_id))
    assert reply.status == Status.SUCCESS, reply
    assert volume_index(target) == 2
    assert len(target.files(BLOCK_FILE)) == 1
    assert lab.read(target, lab.block(), 0, len(DATA)).data == DATA
    change = target.listener.changes[-1]
    assert (change.status, change.storage_id) == (BlockStatus.RECEIVED, storage_id)
    assert change.delete_hint == ("" if is_local else "old")


@pytest.mark.parametrize("is_local", [False, True])
@pytest.mark.parametrize(
    ("block", "fields", "reason"),
    [
        ({}, {"storageType": hdfs.ARCHIVE}, "has no storage ARCHIVE"),
        ({}, {"storageType": hdfs.RAM_DISK}, "cannot be moved to storageType"),
        ({}, {"storageType": hdfs.SSD, "storageId": "DS-x"}, "has no storage SSD DS-x"),
        ({"stamp": 1000}, {"storageType": hdfs.SSD}, "of another generation"),
        ({"size": len(DATA) + 1}, {"storageType": hdfs.SSD}, "is shorter than"),
    ],
)
def test_an_impossible_move_changes_nothing(
    lab: Any, is_local: bool, block: Any, fields: Any, reason: str
) -> None:
    source = with_block(lab, "DISK", "SSD")
    target = source if is_local else lab.start("DISK", "SSD")
    reply = outcome(replies(lab, source, target, lab.block(**block), **fields))
    assert (reply.status, reason in reply.message) == (Status.ERROR, True), reply
    assert volume_index(source) == 0
    assert len(target.files("**/blk_*")) == (2 if is_local else 0)


@pytest.mark.parametrize("is_local", [False, True])
def test_a_corrupt_replica_is_reported_instead_of_moved(lab: Any, is_local: bool) -> None:
    source = with_block(lab, "DISK", "SSD")
    target = source if is_local else lab.start("SSD")
    source.files(BLOCK_FILE)[0].write_bytes(DATA[:-1] + b"?")
    assert outcome(replies(lab, source, target, storageType=hdfs.SSD)).status == Status.ERROR
    source.listener.wait(lambda: source.listener.corrupted)
    assert len(target.files("**/blk_*")) == (2 if is_local else 0)


@pytest.mark.parametrize("enabled", [False, True])
def test_pinned_replicas_stay_on_their_datanodes(lab: Any, enabled: bool) -> None:
    nodes = [lab.start("DISK", "SSD", pins_blocks=enabled) for _ in range(3)]
    lab.write(nodes, lab.block(), DATA, pinning=False, targetPinnings=[False, True])
    assert outcome(replies(lab, nodes[2], nodes[2], storageType=hdfs.SSD)).status == Status.SUCCESS
    found = [outcome(replies(lab, node, lab.start())).status for node in nodes]
    last = Status.ERROR_BLOCK_PINNED if enabled else Status.SUCCESS
    assert found == [Status.SUCCESS, Status.SUCCESS, last]


def test_a_slow_move_reports_progress_counts_as_running_and_follows_a_new_bandwidth(
    lab: Any,
) -> None:
    source = with_block(lab)
    target = lab.start(timeout_ms=2000)
    target.peers.limits.settings, target.balance_rate = LimitSettings(moves_max=1), 10
    moving = replies(lab, source, target)
    assert next(moving).status == Status.IN_PROGRESS
    assert "threads quota=1 is exceeded" in outcome(replies(lab, source, target)).message
    assert "threads quota=1 is exceeded" in outcome(replies(lab, target, lab.start())).message
    target.balance_rate = 1 << 30
    assert outcome(moving).status == Status.SUCCESS


def test_a_unit_of_a_block_group_is_moved_copied_and_found_after_a_restart(lab: Any) -> None:
    nodes, unit = [lab.start() for _ in range(3)], lab.block(-(2**63) + 19, size=len(DATA))
    lab.write(nodes[:1], unit, DATA)
    assert outcome(replies(lab, nodes[0], nodes[1], unit)).status == Status.SUCCESS
    nodes[1].server.copy(unit, [nodes[2].target], [hdfs.DISK], [""])
    nodes[2].listener.wait_for(BlockStatus.RECEIVED, unit.block_id)
    assert nodes[2].files(f"current/finalized/subdir0/subdir0/blk_{unit.block_id}")
    assert lab.read(lab.restart(nodes[2]), unit, 0, len(DATA)).data == DATA


def test_a_move_whose_source_dies_leaves_nothing(lab: Any) -> None:
    source, target = with_block(lab), lab.start()
    source.balance_rate = 1
    stream = order(lab, source, target)
    wait_for("the copy begins", lambda: target.store.find(ID))
    source.server.stop()
    assert stream.message(data_transfer.BlockOpResponseProto).status == Status.ERROR
    assert target.files("**/blk_*") == []


class Clock:
    """A clock that only `sleep` advances."""

    now_s = 0.0

    def monotonic(self) -> float:
        return self.now_s

    def sleep(self, seconds: float) -> None:
        self.now_s += seconds


@pytest.mark.parametrize("limit", ["read", "write", "transfer", "source", "target"])
def test_each_kind_of_transfer_waits_for_its_own_limit(
    lab: Any, monkeypatch: pytest.MonkeyPatch, limit: str
) -> None:
    monkeypatch.setattr(limits, "time", clock := Clock())
    node, second, third = lab.start(), lab.start(), lab.start()
    if limit in ("source", "target"):
        (node if limit == "source" else third).balance_rate = 30_000
    else:
        node.peers.limits.settings = LimitSettings(**{f"{limit}_bytes_per_s": 30_000})
    steps = {
        "write": lambda: lab.write([node], lab.block(), DATA),
        "read": lambda: lab.read(node, lab.block(), 0, len(DATA)),
        "transfer": lambda: (
            node.server.copy(lab.block(), [second.target], [], []),
            second.listener.wait_for(BlockStatus.RECEIVED, ID),
        ),
        "move": lambda: outcome(replies(lab, node, third)),
    }
    waited = {}
    for name, step in steps.items():
        before_s = clock.now_s
        step()
        waited[name] = round(clock.now_s - before_s + 0.1)
    assert waited == dict.fromkeys(steps, 0) | {limit if limit in steps else "move": 10}


def test_a_write_to_a_missing_storage_type_is_refused(lab: Any) -> None:
    node = lab.start("DISK", "SSD")
    reply = lab.Writing([node], lab.block(), storageType=hdfs.ARCHIVE).reply
    assert "has no storage ARCHIVE" in reply.message
    lab.write([node], lab.block(), DATA, storageType=hdfs.SSD)
    assert volume_index(node) == 1
