"""Core. Frames of calls as Hadoop's router sends them to a NameNode."""

from __future__ import annotations

from hdfsd.protocol.wire.framing import delimited, frame
from hdfsd.protocol.wire.messages import Message, rpc_header
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS

CLIENT_ID = bytes(range(16))


def context_of(call_id: int, address: str = "10.9.8.7") -> str:
    return f"clientIp:{address},clientPort:4711,clientId:{CLIENT_ID.hex()},clientCallId:{call_id}"


def routed(method: str, request: Message, router_id: bytes, call_id: int, context: str) -> bytes:
    header = rpc_header.RpcRequestHeaderProto(
        rpcKind=rpc_header.RPC_PROTOCOL_BUFFER,
        rpcOp=rpc_header.RpcRequestHeaderProto.RPC_FINAL_PACKET,
        callId=call_id,
        clientId=router_id,
        callerContext=rpc_header.RPCCallerContextProto(context=context),
    )
    return frame(
        delimited(header.SerializeToString()),
        PROTOCOLS[CLIENT_PROTOCOL].methods[method].request_header,
        delimited(request.SerializeToString()),
    )
