"""Adapter. A client that keeps a file open like a write-ahead log, and readers that follow it.

    python log_keeper.py

It runs until its standard input ends, and prints one word for each event: `flushed`, `read`,
`recovered`, or `FAULT` with a description. A read must deliver every byte that was flushed before
it began, or fail. After a failed write, one `recoverLease` must be enough to close the file.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import random
import sys
import threading
import time
from collections.abc import Callable, Coroutine
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_reader import ALL, read_file
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.io.site import current_user, read_configuration
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL
from tests.chaos.clients import BACKOFF, BLOCK_BYTES, CALL_MS, MODE

PAUSE_S = 0.2
FILE_BYTES = 4 * BLOCK_BYTES
SETTINGS = {"dfs.client.socket-timeout": "3000", "dfs.client.retry.window.base": "300"}


@dataclass(slots=True)
class Log:
    path: str
    content: bytearray = field(default_factory=bytearray)
    flushed: int = 0


def tell(event: str) -> None:
    os.write(sys.stdout.fileno(), f"{event}\n".encode())


class LogKeeper:
    def __init__(self) -> None:
        conf = read_configuration(os.environ["HADOOP_CONF_DIR"], overrides=SETTINGS)
        self._settings = ClientSettings.from_configuration(conf)
        (nodes,) = self._settings.nameservices.values()
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        self._name = f"keeper-{os.getpid()}"
        self._ports: dict[str, Any] = {"dice": RealDice(), "user": current_user()}
        self._proxy = NameNodeProxy(
            [node.rpc for node in nodes],
            network=TcpNetwork(),
            backoff=BACKOFF,
            timeout_ms=CALL_MS,
            **self._ports,
        )
        self._log: Log | None = None
        self.is_over = threading.Event()

    def _wait(self, work: Coroutine[Any, Any, Any]) -> Any:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()

    def _namenode(self, method: str, request: Message) -> Any:
        return self._wait(self._proxy.call(method, request))

    def _datanode(self, address: Address, method: str, request: Message) -> Any:
        client = RpcClient(TcpNetwork(), address, CLIENT_DATANODE_PROTOCOL, **self._ports)
        try:
            return self._wait(client.call(method, request, deadline_ms=CALL_MS))
        finally:
            self._wait(client.close())

    def _datanodes(self) -> DataNodes:
        return DataNodes(self._settings.data, self._name)

    def keep_writing(self) -> None:
        for number in itertools.count():
            log = Log(f"/logs/{self._name}-{number}")
            request = pb.CreateRequestProto(
                src=log.path,
                masked=MODE,
                clientName=self._name,
                createFlag=pb.CREATE | pb.OVERWRITE,
                createParent=True,
                replication=3,
                blockSize=BLOCK_BYTES,
            )
            file_id = _insist(lambda request=request: self._namenode("create", request).fs.fileId)
            self._log = log
            try:
                self._write(log, WritableFile(log.path, file_id, BLOCK_BYTES, 3))
            except HdfsdError as error:
                self._recover(log)
                tell(f"recovered {log.path}: {error!r}")
            _insist(lambda log=log: self._read(log))
            if self.is_over.is_set():
                return

    def _write(self, log: Log, file: WritableFile) -> None:
        with FileWriter(self._namenode, self._datanodes(), file) as writer:
            while len(log.content) < FILE_BYTES and not self.is_over.wait(PAUSE_S):
                record = random.randbytes(random.randint(1, 2000))
                log.content += record
                writer.write(record)
                writer.flush(sync=random.random() < 0.2)
                log.flushed = len(log.content)
                tell("flushed")

    def _recover(self, log: Log) -> None:
        recovery = pb.RecoverLeaseRequestProto(src=log.path, clientName=f"{self._name}-2")
        _insist(lambda: self._namenode("recoverLease", recovery))
        question = pb.IsFileClosedRequestProto(src=log.path)
        _insist(lambda: self._namenode("isFileClosed", question).result)

    def keep_reading(self) -> None:
        while not self.is_over.wait(PAUSE_S):
            if self._log is not None:
                with suppress(HdfsdError):
                    self._read(self._log)

    def _read(self, log: Log) -> bool:
        flushed = log.flushed
        request = pb.GetBlockLocationsRequestProto(src=log.path, offset=0, length=ALL)
        located = self._namenode("getBlockLocations", request).locations
        data = b"".join(
            read_file(self._namenode, self._datanode, self._datanodes(), log.path, located)
        )
        if len(data) < flushed or data != log.content[: len(data)]:
            tell(f"FAULT at {time.time():.3f}: {log.path} gave {len(data)} bytes for {flushed}")
        tell("read")
        return True


def _insist(attempt: Callable[[], Any]) -> Any:
    """Repeats an attempt until it returns something true."""
    while True:
        with suppress(HdfsdError):
            if result := attempt():
                return result
        time.sleep(PAUSE_S)


def main() -> None:
    keeper = LogKeeper()
    threading.excepthook = lambda error: tell(f"FAULT: {error.exc_value!r}")
    threads = [threading.Thread(target=work) for work in (keeper.keep_writing, keeper.keep_reading)]
    for thread in threads:
        thread.start()
    sys.stdin.read()
    keeper.is_over.set()
    for thread in threads:
        thread.join()


if __name__ == "__main__":
    main()
