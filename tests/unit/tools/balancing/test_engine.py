"""The engine's requests, and its reaction to each reply of a target."""

from __future__ import annotations

import socket
from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import DataTransferSettings
from hdfsd.base.tokens import Token
from hdfsd.client.datanodes import DataNodes
from hdfsd.protocol.transfer.stream import Stream
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, Status, delimited
from hdfsd.tools.balancing.engine import Engine
from hdfsd.tools.balancing.schedule import Outcome
from hdfsd.tools.balancing.settings import MoveSettings
from tests.support.fakes.uneven_nodes import group, move

CONF = Configuration.defaults()


@pytest.mark.parametrize(
    ("replies", "limit_ms", "outcome", "renewals"),
    [
        ([Status.IN_PROGRESS, Status.SUCCESS], 0, Outcome.MOVED, 0),
        ([Status.ERROR_BLOCK_PINNED], 0, Outcome.PINNED, 0),
        ([Status.ERROR], 0, Outcome.FAILED, 0),
        ([Status.ERROR_ACCESS_TOKEN], 0, Outcome.FAILED, 1),
        ([], 50, Outcome.FAILED, 0),
    ],
)
def test_replies(replies: list[Any], limit_ms: int, outcome: Outcome, renewals: int) -> None:
    forgotten: list[bool] = []
    nameservice: Any = SimpleNamespace(
        pool_id="BP-1",
        datanodes=DataNodes(DataTransferSettings.from_configuration(CONF), "test"),
        token_for=lambda *_, **__: Token(b"", b""),
        forget_keys=lambda: forgotten.append(True),
    )
    engine = Engine(nameservice, replace(MoveSettings.of_balancer(CONF), move_timeout_ms=limit_ms))
    source, target = group("a", 900), group("127.0.0.1", kind=hdfs.SSD)
    source.node.id.infoPort = source.node.id.ipcPort = 1
    with socket.create_server(("127.0.0.1", 0)) as server:
        target.node.id.xferPort = server.getsockname()[1]
        engine.schedule.add(moved := move(7, source, target))
        ended = engine.step(0)
        with closing(Stream(server.accept()[0], "engine", 60_000)) as stream:
            assert stream.take(3)[2] == Op.REPLACE_BLOCK
            request = stream.message(data_transfer.OpReplaceBlockProto)
            for status in replies:
                stream.send(delimited(data_transfer.BlockOpResponseProto(status=status)))
            assert (ended or engine.step(60_000)) == [(moved, outcome)]
    assert (request.delHint, request.storageType, request.header.block.blockId) == (
        "a",
        hdfs.SSD,
        7,
    )
    assert (engine.moved_bytes, len(forgotten)) == (10 * (outcome is Outcome.MOVED), renewals)
