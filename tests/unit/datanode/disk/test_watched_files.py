"""Adapter. A sync that has failed is never repeated and then trusted (R6)."""

from __future__ import annotations

import asyncio
import errno
import os
from typing import Any

import pytest

from hdfsd.protocol.wire.packets import Stage, Status

DATA = bytes(range(250)) * 20


@pytest.fixture
def node(lab: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Returns a DataNode whose sync at the end of a block has failed."""

    def fail(descriptor: int) -> None:
        raise OSError(errno.EIO, "from the test")

    node = lab.start(sync_on_close=True)
    writing = lab.Writing([node], lab.block())
    writing.send(0, DATA)
    writing.ack()
    with monkeypatch.context() as patch:
        patch.setattr(os, "fdatasync", fail)
        writing.send(len(DATA), b"", last=True)
        assert writing.ack()[1] == [Status.ERROR]
    node.store.open_replicas.stop_writer(lab.block().block_id)
    return node


@pytest.mark.parametrize(
    "stage", [Stage.PIPELINE_CLOSE_RECOVERY, Stage.PIPELINE_SETUP_STREAMING_RECOVERY]
)
def test_no_pipeline_continues_with_the_replica(lab: Any, node: Any, stage: Stage) -> None:
    lengths = {"bytes_min": len(DATA), "bytes_max": len(DATA)}
    again = lab.Writing([node], lab.block(), stage=stage, new_stamp=1002, **lengths)
    assert again.reply.status == Status.ERROR


def test_a_second_sync_fails_too(lab: Any, node: Any) -> None:
    with pytest.raises(OSError, match="an earlier sync"):
        node.volumes[0].sync(node.store.find(lab.block().block_id))


def test_a_recovery_writes_the_replica_again(
    lab: Any, node: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    written, write = [], os.pwritev

    def record(descriptor: int, parts: list[bytes], offset: int) -> int:
        written.extend(parts)
        return write(descriptor, parts, offset)

    monkeypatch.setattr(os, "pwritev", record)
    asyncio.run(node.store.start_recovery(lab.block(), 1002))
    asyncio.run(node.store.update_recovered(lab.block(size=len(DATA)), 1002, len(DATA), 0))
    assert DATA in written
    assert lab.read(node, lab.block(stamp=1002), 0, len(DATA)).data == DATA
