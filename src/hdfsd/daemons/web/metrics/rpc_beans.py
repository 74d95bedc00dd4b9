"""Driver. The calls of each RPC server, by port: RpcActivityForPort and RpcDetailedActivityForPort.

hdfsd has no threads that wait for calls. Without a call queue, a call waits only for those that
arrived with it. Its processing time lasts until its answer: for a change, this includes the
journals. Times are in milliseconds.
"""

from __future__ import annotations

import heapq
import json
from collections.abc import Sequence
from functools import partial
from typing import Any

from hdfsd.base.ports.clock import Clock
from hdfsd.daemons.web.metrics.beans import Attributes, Bean
from hdfsd.daemons.web.metrics.interval_means import IntervalMeans
from hdfsd.protocol.rpc.call_counts import MethodCounts
from hdfsd.protocol.rpc.policy import Counted
from hdfsd.protocol.rpc.scheduling.fair_queue import FairQueue
from hdfsd.protocol.rpc.scheduling.priorities import Priorities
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


# --- the call queue: Hadoop's FairCallQueue and DecayRpcScheduler ---

_PACKAGE = "org.apache.hadoop.ipc"
_to_json = partial(json.dumps, separators=(",", ":"))


def call_queue_beans(
    service: str, server: Counted, means: IntervalMeans, now_ms: int
) -> list[Bean]:
    queue = server.call_queue
    if queue is None:
        return []
    queue.advance(now_ms)
    scope = f"ipc.{server.address.port}"
    of_port, of_daemon = f"Hadoop:service={scope},name=", f"Hadoop:service={service},name="
    overflows = frozenset(f"FairCallQueueOverflowedCalls_p{at}" for at in range(len(queue.sizes)))
    found = [
        Bean(f"{of_port}FairCallQueue", partial(_queue, queue)),
        Bean(
            f"{of_daemon}{scope}.FairCallQueue",
            partial(_queue_metrics, queue, scope),
            "FairCallQueue",
            overflows,
        ),
    ]
    if (priorities := queue.priorities) is not None:
        found += [
            Bean(f"{of_port}DecayRpcScheduler", partial(_scheduler, priorities)),
            Bean(
                f"{of_daemon}DecayRpcSchedulerMetrics2.{scope}",
                partial(_scheduler_metrics, priorities, scope),
            ),
            Bean(
                f"{of_daemon}DecayRpcSchedulerDetailedMetrics.{scope}",
                partial(_level_times, priorities, scope, means, now_ms),
            ),
        ]
    return found


def _queue(queue: FairQueue[Any]) -> Attributes:
    return {
        "modelerType": f"{_PACKAGE}.FairCallQueue$MetricsProxy",
        "QueueSizes": list(queue.sizes),
        "OverflowedCalls": list(queue.overflows),
        "Revision": queue.revision,
    }


def _queue_metrics(queue: FairQueue[Any], scope: str) -> Attributes:
    found: dict[str, Any] = {
        "modelerType": f"{scope}.FairCallQueue",
        "tag.Context": "rpc",
        "tag.namespace": scope,
    }
    for level, size in enumerate(queue.sizes):
        found[f"FairCallQueueSize_p{level}"] = size
        found[f"FairCallQueueOverflowedCalls_p{level}"] = queue.overflows[level]
    return found


def _scheduler(priorities: Priorities) -> Attributes:
    costs = priorities.costs
    return {
        "modelerType": f"{_PACKAGE}.DecayRpcScheduler$MetricsProxy",
        "SchedulingDecisionSummary": _to_json({user: priorities.level_of(user) for user in costs}),
        "CallVolumeSummary": _to_json({user: cost.decayed for user, cost in costs.items()}),
        "UniqueIdentityCount": len(costs),
        "TotalCallVolume": priorities.volume(of_services=False).decayed,
        "AverageResponseTime": [times.response_ms for times in priorities.levels],
        "ResponseTimeCountInLastWindow": [times.last_calls for times in priorities.levels],
    }


def _scheduler_metrics(priorities: Priorities, scope: str) -> Attributes:
    costs = priorities.costs
    users, services = priorities.volume(of_services=False), priorities.volume(of_services=True)
    found: dict[str, Any] = {
        "modelerType": f"DecayRpcSchedulerMetrics2.{scope}",
        "tag.Context": scope,
        "DecayedCallVolume": users.decayed,
        "CallVolume": users.raw,
        "ServiceUserDecayedCallVolume": services.decayed,
        "ServiceUserCallVolume": services.raw,
        "UniqueCallers": len(costs),
    }
    for user in heapq.nlargest(priorities.settings.top_users, costs, lambda name: costs[name].raw):
        found[f"Caller({user}).Volume"] = costs[user].raw
        found[f"Caller({user}).Priority"] = priorities.level_of(user)
    for level, times in enumerate(priorities.levels):
        found[f"Priority.{level}.AvgResponseTime"] = times.response_ms
        found[f"Priority.{level}.CompletedCallVolume"] = times.last_calls
    return found


def _level_times(
    priorities: Priorities, scope: str, means: IntervalMeans, now_ms: int
) -> Attributes:
    found: dict[str, Any] = {
        "modelerType": f"DecayRpcSchedulerDetailedMetrics.{scope}",
        "tag.port": scope,
        "tag.Context": "decayrpcschedulerdetailed",
    }
    for level, times in enumerate(priorities.levels):
        for kind, nanos in (("Queue", times.waited_ns), ("Processing", times.busy_ns)):
            name = f"DecayRPCSchedulerPriority.{level}.Rpc{kind}Time"
            found[f"{name}NumOps"] = times.calls
            found[f"{name}AvgTime"] = means.mean(
                f"{scope} {name}", times.calls, nanos / 1e6, now_ms
            )
    return found
