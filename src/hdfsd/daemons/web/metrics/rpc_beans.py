"""Driver. The calls of each RPC server, by port: RpcActivityForPort and RpcDetailedActivityForPort.

hdfsd has no threads that wait for calls. Without a call queue, a call waits only for those that
arrived with it. Its processing time lasts until its answer: for a change, this includes the
journals. Times are in milliseconds.
"""

from __future__ import annotations

import json
from collections.abc import Sequence

from hdfsd.base.ports.clock import Clock
from hdfsd.daemons.web.metrics.beans import Attributes, Bean
from hdfsd.daemons.web.metrics.call_queue_beans import call_queue_beans
from hdfsd.daemons.web.metrics.interval_means import IntervalMeans
from hdfsd.protocol.rpc.call_counts import MethodCounts
from hdfsd.protocol.rpc.policy import Counted
from hdfsd.protocol.wire.services import PROTOCOLS

SERVER_NAMES = {
    "NameNode": "ClientNamenodeProtocol",
    "JournalNode": "QJournalProtocolService",
    "DataNode": "ClientDatanodeProtocolService",
}
COUNTERS = frozenset(
    {
        "ReceivedBytes",
        "SentBytes",
        "RpcAuthenticationFailures",
        "RpcAuthenticationSuccesses",
        "RpcAuthorizationFailures",
        "RpcAuthorizationSuccesses",
        "RpcCallSuccesses",
        "RpcClientBackoff",
        "RpcClientBackoffDisconnected",
        "RpcRequeueCalls",
        "RpcSlowCalls",
    }
)


class RpcBeans:
    """A source of the RPC servers' beans. Calling it returns them."""

    def __init__(self, service: str, servers: Sequence[Counted], clock: Clock) -> None:
        """Prepares the beans. `servers` is the list of running servers, which may change."""
        self._service = service
        self._servers = servers
        self._clock = clock
        self._means = IntervalMeans()

    def __call__(self) -> list[Bean]:
        return [bean for server in self._servers for bean in self._of(server)]

    def _of(self, server: Counted) -> list[Bean]:
        prefix, port = f"Hadoop:service={self._service},name=Rpc", server.address.port
        return [
            Bean(f"{prefix}ActivityForPort{port}", lambda: self._activity(server), "rpc", COUNTERS),
            Bean(
                f"{prefix}DetailedActivityForPort{port}",
                lambda: self._detailed(server),
                "rpcdetailed",
            ),
            *call_queue_beans(self._service, server, self._means, self._clock.now_ms()),
        ]

    def _activity(self, server: Counted) -> Attributes:
        counts, port, now_ms = server.counts, server.address.port, self._clock.now_ms()
        methods = counts.methods().values()
        calls = sum(method.calls for method in methods)
        users = server.connections_by_user()
        waiting, unanswered = server.unanswered()

        def mean(name: str, nanos: int) -> float:
            return self._means.mean(f"{port} {name}", calls, nanos / 1e6, now_ms)

        return {
            "modelerType": f"RpcActivityForPort{port}",
            "tag.port": str(port),
            "tag.serverName": SERVER_NAMES.get(self._service, self._service),
            "tag.Context": "rpc",
            "tag.NumOpenConnectionsPerUser": json.dumps(users, separators=(",", ":")),
            "ReceivedBytes": counts.received_bytes,
            "SentBytes": counts.sent_bytes,
            "RpcAuthenticationFailures": 0,
            "RpcAuthenticationSuccesses": 0,
            "RpcAuthorizationFailures": counts.refused,
            "RpcAuthorizationSuccesses": counts.admitted,
            "RpcCallSuccesses": calls - sum(method.failures for method in methods),
            "RpcClientBackoff": counts.backed_off,
            "RpcClientBackoffDisconnected": 0,
            "RpcRequeueCalls": 0,
            "RpcSlowCalls": counts.slow_calls,
            "RpcQueueTimeNumOps": calls,
            "RpcQueueTimeAvgTime": mean("queue", counts.queued_nanos),
            "RpcProcessingTimeNumOps": calls,
            "RpcProcessingTimeAvgTime": mean("processing", sum(m.nanos for m in methods)),
            "NumInProcessHandler": unanswered,
            "CallQueueLength": waiting,
            "TotalRequests": calls,
            "TotalRequestsPerSecond": round(self._means.per_second(f"{port}", calls, now_ms)),
            "NumOpenConnections": sum(users.values()),
            "NumDroppedConnections": counts.dropped,
        }

    def _detailed(self, server: Counted) -> Attributes:
        """Returns the count and average time of every method of a server, even before its first
        call."""
        port, now_ms = server.address.port, self._clock.now_ms()
        found: dict[str, int | float | str] = {
            "modelerType": f"RpcDetailedActivityForPort{port}",
            "tag.port": str(port),
            "tag.Context": "rpcdetailed",
        }
        called, none = server.counts.methods(), MethodCounts()
        for protocol in server.protocols:
            for method in PROTOCOLS[protocol].methods:
                counts = called.get(method, none)
                key = method[:1].upper() + method[1:]
                total_ms = counts.nanos / 1e6
                found[f"{key}NumOps"] = counts.calls
                found[f"{key}AvgTime"] = self._means.mean(
                    f"{port} {method}", counts.calls, total_ms, now_ms
                )
        for method, answered, declined in server.counts.native.methods():
            key = method[:1].upper() + method[1:]
            found[f"{key}NativeAnswered"], found[f"{key}NativeDeclined"] = answered, declined
        return found
