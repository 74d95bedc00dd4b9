"""The benchmarks' own client for NameNodes."""

from __future__ import annotations

import asyncio
import socket
from contextlib import closing

from bench.clients.namenode_client import CLIENT_METHODS, Connection
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.framing import delimited, frame
from hdfsd.protocol.wire.messages import rpc_header


def test_a_call_is_cancelled_although_its_answer_arrives_at_that_moment() -> None:
    """The warehouse's DataNodes would otherwise send heartbeats for ever."""
    method = CLIENT_METHODS["getFileInfo"]
    header = rpc_header.RpcResponseHeaderProto(callId=0, status="SUCCESS")

    async def is_cancelled(address: Address) -> bool:
        with closing(await Connection.open(address)) as connection:
            call = asyncio.create_task(connection.call(method, method.request(src="/")))
            await asyncio.sleep(0)
            connection.data_received(frame(delimited(header.SerializeToString()), delimited(b"")))
            call.cancel()
            await asyncio.wait([call])
            return call.cancelled()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        assert asyncio.run(is_cancelled(Address(*listener.getsockname())))
