"""Changes of replicas reach the event loop in order, and new replicas need not wake it."""

from __future__ import annotations

import asyncio
from unittest.mock import Mock, call

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.namenodes import replica_events
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus

FINISHED = BlockChange("DS-1", BlockStatus.RECEIVED, Block(BlockId(1), 5, GenStamp(1)))
NEW = BlockChange("DS-1", BlockStatus.RECEIVING, Block(BlockId(2), 0, GenStamp(2)))


@pytest.mark.parametrize("cause", ["timer", "change", "corruption"])
def test_a_new_replica_is_passed_later_with_its_age(
    monkeypatch: pytest.MonkeyPatch, cause: str
) -> None:
    async def act() -> None:
        clock, timers = Mock(now_ms=Mock(return_value=100)), Mock()
        listener = replica_events.EventLoopListener(clock)
        listener.nameservice = nameservice = Mock()
        with monkeypatch.context() as patch:
            patch.setattr(asyncio.get_running_loop(), "call_later", timers)
            for change in (NEW, FINISHED, NEW):
                listener.replica_changed(change)
                await asyncio.sleep(0)
        assert nameservice.replica_changed.mock_calls == [call(NEW, 0), call(FINISHED, 0)]
        clock.now_ms.return_value = 107
        if cause == "timer":
            timers.call_args.args[1]()
        elif cause == "change":
            listener.replica_changed(FINISHED)
        else:
            listener.replica_corrupt(NEW.block, "DS-1", "damaged")
        await asyncio.sleep(0)
        assert nameservice.mock_calls[2] == call.replica_changed(NEW, 7)

    asyncio.run(act())
