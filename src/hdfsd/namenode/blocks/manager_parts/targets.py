"""Core. Chooses the storages of a client's write pipeline, by the rules of blocks.placement."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.errors import IOFault, NotReplicatedYet
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage, reserve_space
from hdfsd.namenode.blocks.manager_parts.lifecycle import BlockLifecycle
from hdfsd.namenode.blocks.manager_parts.second_replica import SecondReplica
from hdfsd.namenode.blocks.placement.choice import Placement
from hdfsd.namenode.blocks.striped.spread import striped_policy
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.storage_policies import HOT, TYPE_NAMES, BlockStoragePolicy


class WriteTargets:
    """The choice of DataNodes for new blocks and for pipelines that have lost a node."""

    def __init__(
        self,
        *,
        settings: BlockSettings,
        datanodes: DataNodeRegistry,
        placement: Placement,
        lifecycle: BlockLifecycle,
    ) -> None:
        self._settings = settings
        self._datanodes = datanodes
        self._placement = placement
        self._lifecycle = lifecycle
        self.second_replica = SecondReplica(settings, datanodes, placement, lifecycle)
        self.refused_count = 0
        """The number of new blocks that got too few DataNodes, without any being awaited."""

    def choose_targets(
        self,
        count: int,
        block_size: int,
        *,
        writer: str | None,
        excluded: Collection[str] = (),
        favored: Sequence[str] = (),
        path: str = "",
        policy: BlockStoragePolicy = HOT,
        avoids_writer: bool = False,
        layout: Layout | None = None,
    ) -> list[Storage]:
        """Chooses at most `count` storages for a new block. `writer` is the caller's IP address or
        host, `excluded` holds DataNode uuids, and `favored` holds names of the form host:port.
        With `avoids_writer`, the writer's machine gets a replica only if too few others can. With
        `layout`, it chooses one storage for each unit of a group, and at least for its data units.

        Raises IOFault with Hadoop's text when fewer than the minimal replication are found, and
        NotReplicatedYet, which clients retry, while the DataNodes have had no time to register.
        The errors of `second_replica` propagate."""
        wanted = list(filter(None, map(self._datanodes.by_name, favored))) if favored else []
        least, targets = self._settings.replication_min, []
        is_group = layout is not None
        if layout is not None:
            count, least, policy = layout.units, layout.data_units, striped_policy(policy)
        if avoids_writer and writer:
            others = [*excluded, *(node.uuid for node in self._datanodes.at_host(writer))]
            targets = self._choose(
                count,
                block_size,
                writer,
                others,
                policy=policy,
                favored=wanted,
                least=0,
                is_group=is_group,
            )
        if len(targets) < count:
            targets = self._choose(
                count,
                block_size,
                writer,
                excluded,
                policy=policy,
                favored=wanted,
                least=least,
                is_group=is_group,
            )
        if not is_group and self.second_replica.is_missing(count, len(targets)):
            if targets or not self._lacking_types(policy):
                try:
                    targets = self.second_replica.for_new_block(path, block_size, policy, excluded)
                except IOFault:
                    self.refused_count += 1
                    raise
        if len(targets) < least:
            if self.awaits_restart():
                raise NotReplicatedYet(f"{path}: a DataNode is restarting")
            # A registration is complete only with the first heartbeat, which names the capacity.
            is_starting = self._datanodes.now_ms < self._lifecycle.datanodes_until_ms
            if is_starting and not any(storage.capacity for storage in self._datanodes.storages):
                raise NotReplicatedYet(f"{path}: no DataNode has registered since the start")
            self.refused_count += 1
            kind = f"required nodes for {layout.name}" if layout else "minReplication nodes"
            # Hadoop's message counts the DataNodes that were chosen as excluded.
            excluded_count = len(excluded) + (len(targets) if layout else 0)
            raise IOFault(
                f"File {path} could only be written to {len(targets)} of the "
                f"{least} {kind}. There are "
                f"{self._datanodes.live_count()} datanode(s) running and "
                f"{excluded_count or 'no'} node(s) are excluded in this operation."
                f"{self._lacking_types(policy)}"
            )
        reserve_space(targets)
        return targets

    def _lacking_types(self, policy: BlockStoragePolicy) -> str:
        """Returns a sentence for the error of a write if the DataNodes have only storage types that
        the policy can't use, and otherwise ""."""
        present = {kind for kind, nodes in self._datanodes.index.pools.items() if nodes}
        usable = dict.fromkeys((*policy.wanted_types(2), *policy.creation_fallbacks))
        if not present or not present.isdisjoint(usable):
            return ""
        names = " or ".join(TYPE_NAMES[kind] for kind in usable)
        return (
            f" The file's storage policy {policy.name} needs a volume of the type {names}, which no"
            " DataNode in service has: add one, or set another policy with `hdfsd storagepolicies`."
        )

    def choose_additional(
        self,
        count: int,
        block_size: int,
        *,
        writer: str | None,
        existing: Sequence[Storage],
        excluded: Collection[str] = (),
        policy: BlockStoragePolicy = HOT,
    ) -> list[Storage]:
        """Chooses further storages for a pipeline that lost nodes (getAdditionalDatanode). Their
        space is reserved only when the writer adds them to its pipeline."""
        return self._choose(
            count, block_size, writer, excluded, policy=policy, chosen=existing, least=1
        )

    def _choose(
        self,
        count: int,
        block_size: int,
        writer: str | None,
        excluded: Collection[str],
        *,
        policy: BlockStoragePolicy,
        least: int,
        chosen: Sequence[Storage] = (),
        favored: Sequence[DataNode] = (),
        is_group: bool = False,
    ) -> list[Storage]:
        """Chooses storages. If too few are left, a DataNode that the client has excluded is chosen
        after all, if it is back from an orderly stop or from a silence. Otherwise a rolling restart
        would use up a small cluster."""
        node = self._placement.writer_node(writer)
        targets = self._placement.choose(
            count,
            block_size,
            self._datanodes.now_ms,
            writer=node,
            writer_rack=self._datanodes.racks.of_host(writer) if writer and node is None else None,
            chosen=chosen,
            excluded=excluded,
            favored=favored,
            at_least=least,
            is_group=is_group,
            policy=policy,
        )
        if excluded and len(targets) < (count if is_group else least):
            datanodes, continues = self._datanodes, self._settings.writers_continue
            is_back = datanodes.has_restarted if continues else datanodes.is_back
            back = {one.uuid for one in datanodes.nodes() if is_back(one)}
            if continues and len(chosen) > 1:
                # The writer would only lose time with the DataNode that has just failed it.
                back.discard(list(excluded)[-1])
            if not back.isdisjoint(excluded):
                return self._choose(
                    count,
                    block_size,
                    writer,
                    [uuid for uuid in excluded if uuid not in back],
                    policy=policy,
                    least=least,
                    chosen=chosen,
                    favored=favored,
                    is_group=is_group,
                )
        return targets

    def holds_writer(
        self, pipeline: Sequence[Storage], excluded: Sequence[str], *, is_retry: bool
    ) -> bool:
        """Returns whether a writer for which there is no replacement should wait for a DataNode.

        A writer that can do without one waits only if it would be left with a single replica: the
        stop of a machine looks like the beginning of a restart. hdfsd's client shows that it can
        by ending `excluded` with its own pipeline. Hadoop's ends it with the DataNode that has just
        failed, after others that may have rejoined the pipeline. A client that repeats the call has
        short time-outs, and does not wait for a silent DataNode."""
        own = [storage.node.uuid for storage in pipeline]
        continues = self._settings.writers_continue or list(excluded[-len(own) :]) == own
        if self.awaits_restart(pipeline):
            return not continues or len(pipeline) == 1
        return not continues and not is_retry and self.awaits_return(excluded)

    def awaits_return(self, failed: Collection[str]) -> bool:
        """Returns whether a DataNode that a pipeline has lost may only have paused."""
        nodes = filter(None, map(self._datanodes.get, failed))
        return any(node.in_service and self._datanodes.may_return(node) for node in nodes)

    def awaits_restart(self, pipeline: Sequence[Storage] = ()) -> bool:
        """Returns whether a DataNode outside the pipeline may soon be back and take new
        replicas."""
        used = {storage.node for storage in pipeline}
        return any(
            node.in_service and node not in used and self._datanodes.is_restarting(node)
            for node in self._datanodes.nodes()
        )
