from __future__ import annotations

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.replicas.block_change import (
    BUSY_TRANSFERS_MIN,
    RECEIVING_DELAY_MS,
    BlockChange,
    BlockStatus,
)


@pytest.mark.parametrize(
    ("status", "interval_ms", "delay_ms"),
    [
        (BlockStatus.RECEIVING, 0, RECEIVING_DELAY_MS),
        (BlockStatus.RECEIVING, 300, 300),
        (BlockStatus.RECEIVED, 0, 0),
        (BlockStatus.DELETED, 300, 300),
    ],
)
def test_only_a_new_replica_waits_longer_than_the_interval(
    status: BlockStatus, interval_ms: int, delay_ms: int
) -> None:
    change = BlockChange("DS-1", status, Block(BlockId(1), 0, GenStamp(1)))
    assert change.delay_ms(interval_ms) == delay_ms


@pytest.mark.parametrize(
    ("status", "transfers", "is_awaited", "delay_ms"),
    [
        (BlockStatus.RECEIVED, BUSY_TRANSFERS_MIN, True, 0),
        (BlockStatus.RECEIVED, BUSY_TRANSFERS_MIN, False, 50),
        (BlockStatus.RECEIVED, BUSY_TRANSFERS_MIN - 1, False, 0),
        (BlockStatus.RECEIVING, BUSY_TRANSFERS_MIN, True, 20),
        (BlockStatus.RECEIVING, BUSY_TRANSFERS_MIN, False, 50),
        (BlockStatus.RECEIVING, BUSY_TRANSFERS_MIN - 1, False, 20),
    ],
)
def test_a_busy_datanode_delays_only_the_reports_that_no_client_waits_for(
    status: BlockStatus, transfers: int, is_awaited: bool, delay_ms: int
) -> None:
    change = BlockChange("DS-1", status, Block(BlockId(1), 0, GenStamp(1)))
    assert change.delay_ms(0, transfers=transfers, is_awaited=is_awaited) == delay_ms
    assert change.delay_ms(900, transfers=transfers, is_awaited=is_awaited) == 900
