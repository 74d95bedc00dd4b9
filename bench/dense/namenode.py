"""Adapter. A NameNode that believes every report, and sends only the commands of the benchmark."""

from __future__ import annotations

import socketserver
import threading
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, field
from time import monotonic
from typing import Any

from bench.dense.messages import CLUSTER, POOL, Fields
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.framing import frame, read_delimited
from hdfsd.protocol.wire.messages import rpc_header
from hdfsd.protocol.wire.packets import delimited
from hdfsd.protocol.wire.services import DATANODE_PROTOCOL, PROTOCOLS
from tests.interop.hadoop import HOST

PREAMBLE_BYTES = 7
NAMESPACE = {
    "buildVersion": "1",
    "unused": 0,
    "blockPoolID": POOL,
    "softwareVersion": "3.4.1",
    "capabilities": 1,
    "state": "ACTIVE",
    "storageInfo": {
        "layoutVersion": -67 % 2**32,
        "namespceID": 1,
        "clusterID": CLUSTER,
        "cTime": 1,
    },
}


@dataclass(slots=True)
class Record:
    """The NameNode's knowledge of one DataNode since its start."""

    commands: deque[list[Fields]] = field(default_factory=deque)
    """The commands for each of the next heartbeats."""
    commanded_at_s: float = 0
    received_at_s: dict[int, float] = field(default_factory=dict)
    full_reports: int = 0
    reported_replicas: int = 0
    deleted_replicas: int = 0
    failed_volumes: int = 0

    def answer_heartbeat(self, request: Any) -> Fields:
        self.failed_volumes, commands = request.failedVolumes, []
        if self.commands:
            self.commanded_at_s = monotonic()
            commands = self.commands.popleft()
        return {
            "cmds": commands,
            "haStatus": {"state": "ACTIVE", "txid": 1},
            "fullBlockReportLeaseId": int(request.requestFullBlockReportLease),
        }

    def note_report(self, request: Any) -> None:
        earlier = self.reported_replicas if request.context.curRpc else 0
        self.reported_replicas = earlier + sum(part.numberOfBlocks for part in request.reports)
        if request.context.curRpc + 1 == request.context.totalRpcs:
            self.full_reports += 1

    def note_changes(self, request: Any) -> None:
        for storage in request.blocks:
            for change in storage.blocks:
                if change.status == change.DELETED:
                    self.deleted_replicas += 1
                elif change.status == change.RECEIVED:
                    self.received_at_s[change.block.blockId] = monotonic()


class ScriptedNameNode(socketserver.ThreadingTCPServer):
    """A server that runs until the process ends. `records` has the DataNodes by their UUIDs."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__((HOST, 0), _Connection)
        self.address = Address(HOST, self.server_address[1])
        self.records: dict[str, Record] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def answer(self, method: str, request: Any) -> Fields:
        match method:
            case "versionRequest":
                return {"info": NAMESPACE}
            case "registerDatanode":
                return {"registration": request.registration}
            case "sendHeartbeat":
                return self._sender_of(request).answer_heartbeat(request)
            case "blockReport":
                self._sender_of(request).note_report(request)
            case "blockReceivedAndDeleted":
                self._sender_of(request).note_changes(request)
        return {}

    def _sender_of(self, request: Any) -> Record:
        return self.records[request.registration.datanodeID.datanodeUuid]


class _Connection(socketserver.StreamRequestHandler):
    server: ScriptedNameNode
    disable_nagle_algorithm = True

    def handle(self) -> None:
        with suppress(OSError):
            self.rfile.read(PREAMBLE_BYTES)
            while size := int.from_bytes(self.rfile.read(4)):
                if len(data := self.rfile.read(size)) == size:
                    self._serve(data)

    def _serve(self, data: bytes) -> None:
        encoded, offset = read_delimited(data, 0)
        call = rpc_header.RpcRequestHeaderProto.FromString(encoded)
        if call.callId < 0:
            return  # The connection's context and pings get no reply.
        encoded, offset = read_delimited(data, offset)
        name, _ = read_delimited(encoded, 1)  # The method's name is the first field.
        method = PROTOCOLS[DATANODE_PROTOCOL].methods[name.decode()]
        request = method.request.FromString(read_delimited(data, offset)[0])
        reply = method.response(**self.server.answer(method.name, request))
        header = rpc_header.RpcResponseHeaderProto(
            callId=call.callId,
            status="SUCCESS",
            serverIpcVersionNum=9,
            clientId=call.clientId,
            retryCount=call.retryCount,
        )
        self.wfile.write(frame(delimited(header), delimited(reply)))
