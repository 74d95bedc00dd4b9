"""The extension's incremental reports, compared with Python's."""

from __future__ import annotations

import random
from unittest.mock import patch

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp, NamespaceInfo, StorageInfo
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.namenodes.messages import incremental_report
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus


@pytest.mark.usefixtures("extension")
def test_random_changes_have_the_same_encoding() -> None:
    dice, types = random.Random(1), {"DS-1": "DISK", "DS-2": "SSD"}
    namespace = NamespaceInfo(StorageInfo(-67, 42, 1, "CID-1"), "BP")
    registered = messages.registration(
        messages.DataNodeAddresses("127.0.0.1", "host", 1, 2, 3), "uuid", namespace
    )
    reports = messages.IncrementalReports(registered, "BP", types)
    with patch.object(messages, "incremental_report", wraps=incremental_report) as in_python:
        for _ in range(200):
            changes = [
                BlockChange(
                    dice.choice([*types] * 20 + ["failed"]),
                    dice.choice(list(BlockStatus)),
                    Block(
                        BlockId(dice.getrandbits(64) - (1 << 63)),
                        dice.choice([0, 1 << 33]),
                        GenStamp(dice.getrandbits(64)),
                    ),
                    delete_hint="uuid" * (dice.random() < 0.02),
                    was_corrupt=dice.random() < 0.02,
                )
                for _ in range(dice.randrange(10))
            ]
            expected = incremental_report(registered, "BP", changes, types)
            assert reports.encode(changes) == expected.SerializeToString()
    assert 0 < in_python.call_count < 100
