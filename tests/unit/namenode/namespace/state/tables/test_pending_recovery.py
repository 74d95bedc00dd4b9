from __future__ import annotations

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.namespace.state.tables.pending_recovery import (
    PendingRecovery,
    machine_in_image,
    parse_machine,
)


@pytest.mark.parametrize(
    ("recovery", "text"),
    [
        (None, "10.0.0.1"),
        (PendingRecovery(), "10.0.0.1 (recovering)"),
        (PendingRecovery(0), "10.0.0.1 (recovering to 0)"),
        (
            PendingRecovery(7, Block(BlockId(-5), 900, GenStamp(1001))),
            "10.0.0.1 (recovering to 7 from blk_-5_1001 of 900)",
        ),
    ],
)
def test_the_stored_form(recovery: PendingRecovery | None, text: str) -> None:
    assert machine_in_image("10.0.0.1", recovery) == text
    assert parse_machine(text) == ("10.0.0.1", recovery)


@pytest.mark.parametrize("text", ["", "host (recovering to x)", "host (recovering) 2"])
def test_other_texts_are_the_name_of_a_machine(text: str) -> None:
    assert parse_machine(text) == (text, None)
