"""Adapter. Fake daemons that record the RPCs of commands, without any network."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import Message

HA = {
    "fs.defaultFS": "hdfs://ns",
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "nn1,nn2",
    "dfs.namenode.rpc-address.ns.nn1": "127.0.0.1:8020",
    "dfs.namenode.rpc-address.ns.nn2": "127.0.0.1:8021",
    "dfs.namenode.http-address.ns.nn1": "127.0.0.1:9870",
    "dfs.namenode.http-address.ns.nn2": "127.0.0.1:9871",
}
CLUSTER = [word for key, value in HA.items() for word in ("-D", f"{key}={value}")]
"""Options for a nameservice with two NameNodes."""
ONE = ["-fs", "hdfs://127.0.0.1:8020"]
NN1, NN2 = "localhost/127.0.0.1:8020", "localhost/127.0.0.1:8021"


class DaemonCalls:
    """`answers` by method, or by (port, method): a message, an error to raise, a list of these with
    one for each call, or a function of the request."""

    def __init__(self) -> None:
        self.asked: list[tuple[int, str, Message]] = []
        self.answers: dict[str | tuple[int, str], Any] = {}

    def __call__(self, port: int, method: str, request: Message) -> Any:
        copy = type(request)()
        copy.CopyFrom(request)
        self.asked.append((port, method, copy))
        answer = self.answers.get((port, method), self.answers.get(method))
        if isinstance(answer, list):
            answer = answer.pop(0)
        if isinstance(answer, Exception):
            raise answer
        if isinstance(answer, Callable):  # type: ignore[arg-type]
            return answer(request)
        return answer

    def methods(self) -> list[tuple[int, str]]:
        return [(port, method) for port, method, _ in self.asked]


@contextmanager
def daemon_calls(monkeypatch: pytest.MonkeyPatch) -> Iterator[DaemonCalls]:
    """All RPC clients of the commands ask one DaemonCalls."""
    calls = DaemonCalls()

    async def call(self: RpcClient, method: str, request: Message, **_: Any) -> Any:
        return calls(self.address.port, method, request)

    with monkeypatch.context() as patched:
        patched.delenv("HADOOP_CONF_DIR", raising=False)
        patched.setenv("HADOOP_USER_NAME", "root")
        patched.setattr(RpcClient, "call", call)
        patched.setattr(
            HdfsFileSystem, "_call", lambda self, m, r: calls(self.namenodes[0].port, m, r)
        )
        yield calls
