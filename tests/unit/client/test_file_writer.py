"""What keeps a file open while its data come slowly."""

from __future__ import annotations

import threading
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.client import file_writer
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_writer import FileWriter
from hdfsd.protocol.wire.messages import Message, client_namenode

TIMEOUT_S = 10


class Heartbeats:
    """In place of a block that is being written."""

    def __init__(self) -> None:
        self.sent = threading.Semaphore(0)

    def keep_alive(self) -> None:
        self.sent.release()

    def disconnect(self) -> None:
        """There is no connection."""


def test_datanodes_get_heartbeats_while_the_namenodes_fail_over(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    renewing, failed_over = threading.Event(), threading.Event()

    def namenode(method: str, request: Message) -> Any:
        if method == "renewLease":
            renewing.set()
            assert failed_over.wait(TIMEOUT_S)
        return client_namenode.CompleteResponseProto(result=True)

    monkeypatch.setattr(file_writer, "LEASE_RENEWAL_MS", 1)
    conf = Configuration.parse([])
    conf = conf.with_overrides({"dfs.client.socket-timeout": "4"})
    datanodes = DataNodes(ClientSettings.from_configuration(conf).data, "client")
    block = Heartbeats()
    with FileWriter(namenode, datanodes, WritableFile("/f", 16386, 1 << 20, 1)) as writer:
        monkeypatch.setattr(writer, "_writing", block)
        try:
            assert renewing.wait(TIMEOUT_S)
            while block.sent.acquire(blocking=False):
                pass
            for _ in range(3):
                assert block.sent.acquire(timeout=TIMEOUT_S)
        finally:
            failed_over.set()
            monkeypatch.setattr(writer, "_writing", None)
