from __future__ import annotations

import socket
import sys

import pytest

from hdfsd.protocol.transfer.packet_loss import SAMPLES, PacketLoss
from hdfsd.protocol.transfer.tcp_state import sent_segments


@pytest.mark.parametrize(
    ("totals", "is_heavy"),
    [
        pytest.param([(6, 3), (12, 6)], True, id="half of the segments"),
        pytest.param([(6, 5)], False, id="a single interruption"),
        pytest.param([(1_000, 20), (2_000, 40)], False, id="a small share"),
        pytest.param([(1_000, 0), (1_012, 6)], True, id="after much good traffic"),
        pytest.param([(9, 4), (0, 0), (4, 2)], True, id="over two connections"),
        pytest.param([(2**32 - 1, 500), (5, 500)], False, id="a counter that wraps"),
        pytest.param([(12, 6)] * SAMPLES, True, id="a while ago"),
        pytest.param([(12, 6)] * (SAMPLES + 1), False, id="long ago"),
    ],
)
def test_only_many_recent_repetitions_are_a_heavy_loss(
    totals: list[tuple[int, int]], is_heavy: bool
) -> None:
    loss = PacketLoss(6)
    for sample in totals:
        loss.record(sample)
    assert loss.is_heavy == is_heavy


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has these counters")
def test_the_kernel_counts_the_segments() -> None:
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname()) as sender,
        listener.accept()[0] as receiver,
    ):
        for _ in range(3):
            sender.send(b"x")
            receiver.recv(1)
        sent, repeated = sent_segments(sender)
        assert sent - repeated == 3
    assert sent_segments(sender) == sent_segments(None) == (0, 0)
