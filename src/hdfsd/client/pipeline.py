"""Core. The DataNodes that a client writes a block to, and the decisions when one of them fails.

Source: Hadoop's DataStreamer and ReplaceDatanodeOnFailure.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self

from hdfsd.base.errors import DataNodeLost, HdfsdError, LinkError, RemoteFault
from hdfsd.protocol.transfer.handshake import STALE_CREDENTIALS
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.packets import Stage, Status

SUCCESS = int(Status.SUCCESS)
RECOVERY_STAGES = {
    Stage.PIPELINE_SETUP_APPEND: Stage.PIPELINE_SETUP_APPEND_RECOVERY,
    Stage.DATA_STREAMING: Stage.PIPELINE_SETUP_STREAMING_RECOVERY,
    Stage.PIPELINE_CLOSE: Stage.PIPELINE_CLOSE_RECOVERY,
}
"""The stage with which a pipeline is rebuilt after it has failed at a stage."""


class PipelineFailed(HdfsdError):
    """A pipeline must be rebuilt. `index` is that of the DataNode that failed, or None if
    unknown."""

    def __init__(self, index: int | None, reason: str, status: int = SUCCESS) -> None:
        super().__init__(reason)
        self.index = index
        self.is_restart = status == Status.OOB_RESTART
        """Whether the DataNode has announced that it will be back soon."""
        self.is_refusal = status == Status.ERROR_ACCESS_TOKEN
        """Whether the DataNode has refused the block token or the data encryption key."""
        self.is_lost = False
        """Whether the DataNode answers nothing at all, so that another attempt is useless."""

    @classmethod
    def of_silence(cls, error: LinkError) -> PipelineFailed:
        """Returns the failure for a wait that has ended. A time-out shows no culprit."""
        failure = cls(error.index if isinstance(error, DataNodeLost) else None, str(error))
        failure.is_lost = failure.index is not None
        return failure

    @classmethod
    def at_first(cls, node: hdfs.DatanodeInfoProto, error: Exception) -> PipelineFailed:
        """Returns the failure for an error while connecting to the first DataNode."""
        if isinstance(error, DataNodeLost):
            return cls.of_silence(error)
        if not isinstance(error, RemoteFault):
            return cls(0, str(error))
        status = Status.ERROR_ACCESS_TOKEN if isinstance(error, STALE_CREDENTIALS) else Status.ERROR
        return cls(0, f"{address_of(node)}: {error.message}", status)


@dataclass(frozen=True, slots=True)
class Targets:
    """The DataNodes of a pipeline in order, each with the storage for the block."""

    nodes: tuple[hdfs.DatanodeInfoProto, ...]
    storage_ids: tuple[str, ...]
    storage_types: tuple[int, ...]

    @classmethod
    def of(cls, located: hdfs.LocatedBlockProto) -> Self:
        return cls(tuple(located.locs), tuple(located.storageIDs), tuple(located.storageTypes))

    def among(self, names: Sequence[str]) -> tuple[bool, ...]:
        """Returns for each DataNode whether one of `names` is its IP:PORT or HOST:PORT."""
        return tuple(
            address_of(node) in names or f"{node.id.hostName}:{node.id.xferPort}" in names
            for node in self.nodes
        )

    def without(self, index: int) -> Targets:
        """Returns all targets except the one at `index`."""
        after = index + 1
        return Targets(
            self.nodes[:index] + self.nodes[after:],
            self.storage_ids[:index] + self.storage_ids[after:],
            self.storage_types[:index] + self.storage_types[after:],
        )

    def excluding(self, old: Sequence[hdfs.DatanodeInfoProto]) -> Targets:
        """Returns the targets that are not in `old`."""
        known = {node.id.datanodeUuid for node in old}
        found = self
        for index in reversed(range(len(self.nodes))):
            if self.nodes[index].id.datanodeUuid in known:
                found = found.without(index)
        return found


def address_of(node: hdfs.DatanodeInfoProto) -> str:
    """Returns an address in the format in which DataNodes name each other in `firstBadLink`."""
    return f"{node.id.ipAddr}:{node.id.xferPort}"


def reason_of(node: hdfs.DatanodeInfoProto, error: HdfsdError) -> str:
    """Describes why a DataNode failed, including its address, which a LinkError already
    contains."""
    if isinstance(error, LinkError):
        return str(error)
    return f"{address_of(node)}: {error.message if isinstance(error, RemoteFault) else error}"


def refusing_node(nodes: Sequence[hdfs.DatanodeInfoProto], bad_link: str) -> int:
    """Returns the index of the node that caused a failed setup, or 0 if the reply names no node."""
    addresses = [address_of(node) for node in nodes]
    return addresses.index(bad_link) if bad_link in addresses else 0


def failed_node(statuses: Sequence[int]) -> int | None:
    """Returns the index of the node that failed according to an acknowledgement: the last one with
    an error."""
    bad = [index for index, status in enumerate(statuses) if status != SUCCESS]
    return bad[-1] if bad else None


def needs_replacement(policy: str, replication: int, left: int, *, appended: bool) -> bool:
    """Returns whether a pipeline with `left` DataNodes gets one more (ReplaceDatanodeOnFailure)."""
    if policy == "NEVER" or left >= replication:
        return False
    if policy == "ALWAYS":
        return True
    return replication >= 3 and (appended or left <= replication // 2)
