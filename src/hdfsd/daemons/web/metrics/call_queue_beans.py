"""Driver. The beans of a port's call queue: Hadoop's FairCallQueue and DecayRpcScheduler."""

from __future__ import annotations

import heapq
import json
from functools import partial
from typing import Any

from hdfsd.daemons.web.metrics.beans import Attributes, Bean
from hdfsd.daemons.web.metrics.interval_means import IntervalMeans
from hdfsd.protocol.rpc.policy import Counted
from hdfsd.protocol.rpc.scheduling.fair_queue import FairQueue
from hdfsd.protocol.rpc.scheduling.priorities import Priorities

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
