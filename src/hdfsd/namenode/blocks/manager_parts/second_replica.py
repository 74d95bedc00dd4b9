"""Core. Keeps a pipeline on at least two DataNodes, whatever its client's settings are (P21).

A writer that has only one DataNode gets a second one that the usual rules would not give it. If
there is none, the writer waits while one may return, and then fails.

The rule is in the NameNode because no client setting covers new blocks, and because not all clients
know `min-replication`.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.second_replica import SECOND_REPLICA_KEY
from hdfsd.base.errors import IOFault, NotReplicatedYet
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.namenode.blocks.manager_parts.lifecycle import BlockLifecycle
from hdfsd.namenode.blocks.placement.choice import Placement
from hdfsd.protocol.wire.storage_policies import BlockStoragePolicy


class DataNodeAwaited(NotReplicatedYet):
    """A writer has too few DataNodes, but another one may be back soon."""


class SecondReplica:
    def __init__(
        self,
        settings: BlockSettings,
        datanodes: DataNodeRegistry,
        placement: Placement,
        lifecycle: BlockLifecycle,
    ) -> None:
        self._settings = settings
        self._datanodes = datanodes
        self._placement = placement
        self._lifecycle = lifecycle

    def is_missing(self, replication: int, nodes: int) -> bool:
        """Returns whether the rule forbids a pipeline of so few DataNodes."""
        return nodes < 2 and self._datanodes.pipeline_min(replication) == 2

    def check_pipeline(self, path: str, replication: int, node_uuids: Collection[str]) -> None:
        """Raises IOFault for a rebuilt pipeline that is too short. The block then keeps its
        generation stamp, so the replicas of the former pipeline stay valid."""
        if self.is_missing(replication, len(set(node_uuids))):
            raise IOFault(_refusal(path, "the others have failed, and none could replace them"))

    def for_new_block(
        self, path: str, block_size: int, policy: BlockStoragePolicy, excluded: Collection[str]
    ) -> list[Storage]:
        """Chooses two storages. Among the excluded DataNodes, it prefers those whose failure is
        known to be over. Raises DataNodeAwaited or IOFault."""
        datanodes = self._datanodes
        back = {node.uuid for node in datanodes.nodes() if datanodes.is_back(node)}
        return self._choose(path, block_size, policy, [], (excluded, set(excluded) - back))

    def for_pipeline(
        self,
        path: str,
        block_size: int,
        policy: BlockStoragePolicy,
        pipeline: Sequence[Storage],
        failed: Sequence[str],
    ) -> list[Storage]:
        """Chooses a storage for a pipeline that has one left. The DataNode that has failed last is
        the last choice. Raises DataNodeAwaited or IOFault."""
        if not pipeline:
            raise DataNodeAwaited(_refusal(path, "its last DataNode has not registered yet"))
        failed = [uuid for uuid in failed if uuid != pipeline[0].node.uuid]
        return self._choose(path, block_size, policy, pipeline, (failed, failed[-1:]))[1:]

    def _choose(
        self,
        path: str,
        block_size: int,
        policy: BlockStoragePolicy,
        chosen: Sequence[Storage],
        exclusions: Sequence[Collection[str]],
    ) -> list[Storage]:
        """Extends `chosen` to two storages. It obeys each list of `exclusions` in turn, and
        finally none of them."""
        datanodes, found = self._datanodes, list(chosen)
        away = [node for node in datanodes.nodes() if not datanodes.is_heard(node)]
        for excluded in (*exclusions, ()):
            found += self._placement.choose(
                2 - len(found),
                block_size,
                datanodes.now_ms,
                chosen=found,
                excluded=[*excluded, *(node.uuid for node in away)],
                policy=policy,
                is_last_resort=True,
            )
            if len(found) == 2:
                return found
        is_starting = datanodes.now_ms < self._lifecycle.datanodes_until_ms
        kind = DataNodeAwaited if is_starting or any(map(self._may_return, away)) else IOFault
        reason = (
            f"{len(away)} of the {len(datanodes.nodes())} known DataNodes are silent or stopped,"
            " and no other is in service with room for the block"
        )
        raise kind(_refusal(path, reason))

    def _may_return(self, node: DataNode) -> bool:
        silent_ms = self._datanodes.silence_ms(node, self._datanodes.now_ms)
        return node.in_service and silent_ms < self._settings.return_ms


def _refusal(path: str, reason: str) -> str:
    return (
        f"File {path} needs two DataNodes to be written ({SECOND_REPLICA_KEY}), but has fewer:"
        f" {reason}"
    )
