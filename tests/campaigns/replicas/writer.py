"""A client that writes one file through the real handlers, and may die at any point."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import suppress
from dataclasses import replace
from typing import Any

from hdfsd.base.errors import NotReplicatedYet, RemoteFault, RetriableError
from hdfsd.base.ids import Block, GenStamp
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.campaigns.replicas.cluster import Cluster
from tests.campaigns.replicas.datanode import DataNode, Replica
from tests.campaigns.replicas.site import BLOCK_BYTES
from tests.campaigns.replicas.works import NEXT_TICK, Steps
from tests.support.fakes.small_namenode import block_of, extended

ATTEMPTS = 6


class _Died(Exception):
    """The writer leaves its file to the recovery of its lease."""


class Writer:
    def __init__(self, cluster: Cluster, path: str, layout: Layout | None = None) -> None:
        self._cluster, self._dice, self._path, self._layout = cluster, cluster.dice, path, layout
        self._name = f"client{next(cluster.names)}"
        self._own = {"src": path, "clientName": self._name}
        self._address = self._dice.pick(("10.1.0.1", self._dice.pick(cluster.datanodes).ip))
        self._pipeline: dict[int, DataNode] = {}
        """The DataNodes of the current block by position, which in a group is the unit's index."""
        self._failed: list[hdfs.DatanodeInfoProto] = []
        self._block: Block | None = None

    def run(self, *, appends: bool) -> Steps:
        try:
            yield from self._append() if appends else self._create()
            for _ in range(self._dice.pick((0, 1, 1, 2, 3))):
                yield from self._add_block()
            last = self._block and extended(self._block)
            yield from self._ask("complete", pb.CompleteRequestProto(last=last, **self._own))
        except RemoteFault, _Died:
            self._lose_buffer()
        with suppress(RemoteFault, _Died):
            yield from self._follow_up()

    def _lose_buffer(self) -> None:
        """One DataNode may not have written any of the dead writer's bytes."""
        if len(self._pipeline) > 1 and self._dice.chance(0.5):
            at, node = self._pipeline.popitem()
            replica = node.replicas.get(self._part(at).block_id) if self._block else None
            if replica is not None and replica.state is ReplicaState.RBW:
                self._cluster.damaged.add(replica.block.block_id)
                node.store(replace(replica, block=replace(replica.block, num_bytes=0)))

    def _follow_up(self) -> Steps:
        """Does what applications do with a file right after its writer has ended."""
        dice, cluster = self._dice, self._cluster
        if dice.chance(0.25):
            yield from Writer(cluster, self._path).run(appends=True)
        elif dice.chance(0.3):
            yield from self._ask("recoverLease", pb.RecoverLeaseRequestProto(**self._own))
        elif dice.chance(0.5):
            if cluster.serving is not None and dice.chance(0.6):
                cluster.create_snapshot(cluster.serving)
            yield from self._ask("delete", pb.DeleteRequestProto(src=self._path))

    def _ask(self, method: str, request: Any) -> Generator[None, None, Any]:
        for _ in range(ATTEMPTS):
            if (active := self._cluster.serving) is not None:
                active.ask("renewLease", pb.RenewLeaseRequestProto(clientName=self._name))
                try:
                    return active.ask(method, request, self._address)
                except NotReplicatedYet, RetriableError:
                    pass
            yield NEXT_TICK
        raise _Died

    def _pause(self, risk: float = 0.06) -> Steps:
        yield self._dice.pick((None, None, NEXT_TICK))
        if self._dice.chance(risk):
            raise _Died

    def _create(self) -> Steps:
        request = pb.CreateRequestProto(
            masked={"perm": 0o666},
            createFlag=pb.CREATE,
            createParent=True,
            replication=self._dice.pick((1, 2, 3, 3)),
            blockSize=BLOCK_BYTES,
            ecPolicyName=self._layout and self._layout.name,
            **self._own,
        )
        yield from self._ask("create", request)

    def _append(self) -> Steps:
        answer = yield from self._ask("append", pb.AppendRequestProto(flag=pb.APPEND, **self._own))
        if answer.HasField("block"):
            self._begin(answer.block)
            yield from self._rebuild_pipeline()
            yield from self._write()
        else:
            raise _Died

    def _begin(self, located: hdfs.LocatedBlockProto) -> None:
        self._block, nodes = block_of(located), self._cluster.nodes_of(located.locs)
        positions = located.blockIndices or range(len(nodes))
        self._pipeline = {at: node for at, node in zip(positions, nodes) if node is not None}
        assert len(set(self._pipeline.values())) == len(self._pipeline), f"{located} repeats a node"

    def _add_block(self) -> Steps:
        dice, previous = self._dice, self._block
        favored = dice.pick(self._cluster.datanodes)
        request = pb.AddBlockRequestProto(
            previous=previous and extended(previous),
            excludeNodes=self._failed,
            favoredNodes=[f"{favored.ip}:{dice.pick((9866, 1))}"] * dice.chance(0.2),
            flags=[pb.NO_LOCAL_WRITE] * dice.chance(0.2),
            **self._own,
        )
        located = (yield from self._ask("addBlock", request)).block
        self._begin(located)
        yield from self._pause(risk=0.15)
        if down := [node for node in self._pipeline.values() if not node.is_up]:
            self._failed.append(_info(down[0]))
            abandon = pb.AbandonBlockRequestProto(b=located.b, src=self._path, holder=self._name)
            yield from self._ask("abandonBlock", abandon)
            self._block = previous
            return
        for (at, node), kind in zip(self._pipeline.items(), located.storageTypes):
            node.store(Replica(self._part(at), node.disk_of(kind), ReplicaState.RBW))
        yield from self._write()

    def _part(self, position: int) -> Block:
        assert self._block is not None
        return self._layout.unit(self._block, position) if self._layout else self._block

    def _write(self) -> Steps:
        """Adds bytes to the current block, and finalizes it."""
        dice, layout = self._dice, self._layout
        for state in (ReplicaState.RBW, ReplicaState.FINALIZED):
            yield from self._pause()
            if self._drop_broken() or dice.chance(0.15):
                yield from self._rebuild_pipeline()
            assert self._block is not None
            more = dice.pick((500, layout.stripe_bytes)) if layout else 1 + dice.below(100)
            length = self._block.num_bytes + more
            if state is ReplicaState.FINALIZED and layout and dice.chance(0.3):
                self._leave_unit_behind()
            self._change(replace(self._block, num_bytes=length), state)
            if state is ReplicaState.RBW and not layout and dice.chance(0.3):
                sync = pb.FsyncRequestProto(
                    src=self._path, client=self._name, lastBlockLength=length
                )
                yield from self._ask("fsync", sync)
        if self._cluster.undoes_finalizing and self._cluster.has_faults and not layout:
            yield from self._undo_finalizing()
        yield from self._pause()

    def _undo_finalizing(self) -> Steps:
        """A DataNode loses power before its disk has the finalized replica's new name. It reports
        that replica as unfinished before the writer commits the block or dies."""
        if len(self._pipeline) < 2 or self._dice.chance(0.5):
            return
        at, node = self._pipeline.popitem()
        block_id = self._part(at).block_id
        self._cluster.damaged.add(block_id)
        node.replicas[block_id] = replace(node.replicas[block_id], state=ReplicaState.RWR)
        node.stop()
        self._cluster.works.end(node)
        node.is_up = True
        for _ in range(3):
            yield NEXT_TICK
        yield from self._pause(risk=0.4)

    def _leave_unit_behind(self) -> None:
        """A writer that loses a DataNode at the end of a group closes it without a new stamp."""
        at = self._dice.pick(list(self._pipeline))
        node, unit = self._pipeline.pop(at), self._part(at)
        self._cluster.damaged.add(unit.block_id)
        if node.is_up and self._dice.chance(0.5) and (replica := node.replicas.get(unit.block_id)):
            node.store(replace(replica, state=ReplicaState.FINALIZED))

    def _drop_broken(self) -> bool:
        """Drops the DataNodes that have stopped, or whose replica something else has changed."""
        broken = [
            at
            for at, node in self._pipeline.items()
            if not (node.is_up and (replica := node.replicas.get(self._part(at).block_id)))
            or replica.block != self._part(at)
            or replica.is_corrupt
            or replica.state is ReplicaState.RWR
        ]
        self._failed += [_info(self._pipeline.pop(at)) for at in broken]
        if len(self._pipeline) < (self._layout.data_units if self._layout else 1):
            raise _Died
        return bool(broken)

    def _change(self, block: Block, state: ReplicaState) -> None:
        if self._drop_broken():
            raise _Died
        self._block = block
        for at, node in self._pipeline.items():
            replica = node.replicas[self._part(at).block_id]
            node.store(Replica(self._part(at), replica.disk, state))
            node.cached.discard(block.block_id)

    def _rebuild_pipeline(self) -> Steps:
        """Continues with a new generation stamp, and perhaps with another DataNode."""
        self._drop_broken()
        if not self._layout and self._dice.chance(0.5):
            yield from self._replace_datanode()
        assert self._block is not None
        old, name = extended(self._block), self._name
        renew = pb.UpdateBlockForPipelineRequestProto(block=old, clientName=name)
        stamp = (yield from self._ask("updateBlockForPipeline", renew)).block.b.generationStamp
        self._change(replace(self._block, gen_stamp=GenStamp(stamp)), ReplicaState.RBW)
        update = pb.UpdatePipelineRequestProto(
            clientName=name, oldBlock=old, newBlock=extended(self._block)
        )
        for at in range(self._layout.units) if self._layout else self._pipeline:
            node = self._pipeline.get(at)
            update.newNodes.append(node.registration.datanodeID if node else hdfs.DatanodeIDProto())
            update.storageIDs.append(self._disk_at(at) if node else "")
        yield from self._pause()
        if self._dice.chance(0.25):
            # The DataNodes then report deletions with a stamp that no edit gives to the block.
            self._change(self._block, self._dice.pick((ReplicaState.RBW, ReplicaState.FINALIZED)))
            yield from self._ask("delete", pb.DeleteRequestProto(src=self._path))
            raise _Died
        yield from self._ask("updatePipeline", update)

    def _disk_at(self, position: int) -> str:
        return self._pipeline[position].replicas[self._part(position).block_id].disk.name

    def _replace_datanode(self) -> Steps:
        assert self._block is not None
        if len(self._pipeline) > 1 and self._dice.chance(0.5):
            self._failed.append(_info(self._pipeline.pop(min(self._pipeline))))
        request = pb.GetAdditionalDatanodeRequestProto(
            blk=extended(self._block),
            existings=map(_info, self._pipeline.values()),
            existingStorageUuids=map(self._disk_at, self._pipeline),
            excludes=self._failed,
            numAdditionalNodes=1,
            **self._own,
        )
        located = (yield from self._ask("getAdditionalDatanode", request)).block
        self._drop_broken()
        for node, kind in zip(self._cluster.nodes_of(located.locs), located.storageTypes):
            if node is not None and node.is_up and self._block.block_id not in node.replicas:
                node.store(Replica(self._block, node.disk_of(kind), ReplicaState.RBW))
                self._pipeline[max(self._pipeline) + 1] = node


def _info(node: DataNode) -> hdfs.DatanodeInfoProto:
    return hdfs.DatanodeInfoProto(id=node.registration.datanodeID)
