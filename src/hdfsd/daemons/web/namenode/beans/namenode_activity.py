"""Driver. What clients and DataNodes asked a NameNode to do: NameNodeActivity, StartupProgress,
the retry cache and delegation tokens.

Hadoop increments a counter in most handlers. hdfsd's RPC servers count all calls by their method,
and the attributes are sums of those.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfsd.base.ports.clock import Clock
from hdfsd.daemons.web.metrics.beans import Attributes, Bean
from hdfsd.daemons.web.metrics.interval_means import IntervalMeans
from hdfsd.daemons.web.namenode.beans.namesystem_beans import NAME
from hdfsd.namenode.history import ways_back
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.call_counts import MethodCounts, UserCounts
from hdfsd.protocol.rpc.policy import Counted
from hdfsd.protocol.wire.methods import CLIENT

FILE_OPS: Mapping[str, Sequence[str]] = {
    metric: [name for name, facts in CLIENT.items() if facts.metric == metric]
    for metric in sorted({facts.metric for facts in CLIENT.values() if facts.metric})
}
"""The attributes that TotalFileOps sums up, each with its methods."""
COUNTERS = frozenset(
    {
        *FILE_OPS,
        "BlockReceivedAndDeletedOps",
        "FilesCreated",
        "FilesDeleted",
        "SuccessfulReReplications",
        "TimeoutReReplications",
    }
)
_TOKENS = "DelegationTokenSecretManagerMetrics"
_STARTUP_COUNTERS = frozenset(
    f"{phase}{what}"
    for phase in ("", "LoadingFsImage", "LoadingEdits", "SavingCheckpoint", "SafeMode")
    for what in ("Count", "ElapsedTime", "Total")
)


class NameNodeActivity:
    """A source of the NameNode's activity beans. Calling it returns them."""

    def __init__(self, state: NameNodeState, servers: Sequence[Counted], clock: Clock) -> None:
        self._state = state
        self._servers = servers
        self._clock = clock
        self._means = IntervalMeans()
        self._first_inode_id = _used_inode_ids(state)
        self._first_inode_count = state.namespace.inode_count

    def __call__(self) -> list[Bean]:
        return [
            Bean(f"{NAME}NameNodeActivity", self._activity, "namenode", COUNTERS),
            Bean(f"{NAME}StartupProgress", self._startup, "StartupProgress", _STARTUP_COUNTERS),
            Bean(
                f"{NAME}RetryCache.NameNodeRetryCache",
                self._retry_cache,
                "RetryCache.NameNodeRetryCache",
                frozenset({"CacheHit", "CacheCleared", "CacheUpdated"}),
            ),
            Bean(f"{NAME}{_TOKENS}", self._tokens, _TOKENS, frozenset({"TokenFailure"})),
        ]

    def _tokens(self) -> Attributes:
        edits = self._state.edit_counts
        return {
            "modelerType": _TOKENS,
            "tag.Context": "token",
            "StoreTokenNumOps": edits.tokens_issued,
            "UpdateTokenNumOps": edits.tokens_renewed,
            "RemoveTokenNumOps": edits.tokens_cancelled,
            "TokenFailure": 0,  # A NameNode that can't store a token ends.
        }

    def _activity(self) -> Attributes:
        methods = UserCounts()
        for server in self._servers:
            methods.include(server.counts.methods())
        state, redundancy = self._state, self._state.blocks.redundancy
        ops = {key: sum(methods[name].calls for name in names) for key, names in FILE_OPS.items()}
        created = max(0, _used_inode_ids(state) - self._first_inode_id)
        edits = state.edit_counts
        progress = {phase["name"]: phase for phase in self._progress()["phases"]}
        return {
            "modelerType": "NameNodeActivity",
            "tag.ProcessName": "NameNode",
            "tag.SessionId": None,
            "tag.Context": "dfs",
            **ops,
            "TotalFileOps": sum(ops.values()),
            "FilesCreated": created,
            "FilesDeleted": max(0, self._first_inode_count + created - state.namespace.inode_count),
            "BlockReceivedAndDeletedOps": methods["blockReceivedAndDeleted"].calls,
            **self._timed("StorageBlockReport", methods["blockReport"]),
            **self._timed("CacheReport", methods["cacheReport"]),
            "TransactionsNumOps": edits.transactions,
            "SyncsNumOps": edits.syncs,
            "SyncsAvgTime": self._mean("syncs", edits.syncs, edits.sync_nanos),
            "PendingEditsCount": (
                state.log.last_txid - state.log.durable_txid if state.log is not None else 0
            ),
            "SuccessfulReReplications": redundancy.pending.arrived_count,
            "TimeoutReReplications": redundancy.pending.timed_out_count,
            "FsImageLoadTime": progress["LoadingFsImage"]["elapsedTime"],
            "SafeModeTime": progress["SafeMode"]["elapsedTime"],
        }

    def _timed(self, name: str, counts: MethodCounts) -> dict[str, int | float]:
        mean = self._mean(name, counts.calls, counts.nanos)
        return {f"{name}NumOps": counts.calls, f"{name}AvgTime": mean}

    def _mean(self, name: str, count: int, nanos: int) -> float:
        return self._means.mean(name, count, nanos / 1e6, self._clock.now_ms())

    def _progress(self) -> Attributes:
        state = self._state
        state.startup.follow(state.blocks.safe_mode, state.applied_txid)
        return state.startup.as_json(self._clock.now_ms())

    def _startup(self) -> Attributes:
        """Returns the attributes of Hadoop's StartupProgressMetrics."""
        progress = self._progress()
        found = {
            "modelerType": "StartupProgress",
            "ElapsedTime": progress["elapsedTime"],
            "PercentComplete": progress["percentComplete"],
        }
        for phase in progress["phases"]:
            name, steps = phase["name"], phase["steps"]
            found[f"{name}Count"] = sum(step["count"] for step in steps)
            found[f"{name}ElapsedTime"] = phase["elapsedTime"]
            found[f"{name}Total"] = sum(step["total"] for step in steps)
            found[f"{name}PercentComplete"] = phase["percentComplete"]
        return found

    def _retry_cache(self) -> Attributes:
        """Returns the retry cache's attributes. `CacheCleared` is 0, because entries are removed
        one by one when they expire."""
        retry = self._state.retry
        return {
            "modelerType": "RetryCache.NameNodeRetryCache",
            "tag.Context": "rpc",
            "CacheHit": retry.found_count,
            "CacheCleared": 0,
            "CacheUpdated": retry.added_count,
        }


def _used_inode_ids(state: NameNodeState) -> int:
    return state.namespace.last_inode_id - ways_back.skipped_inodes(state.namespace)
