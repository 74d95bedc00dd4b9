"""Core. Block recovery: which replicas take part, and which length they get.

Source: Hadoop's BlockRecoveryWorker.RecoveryTaskContiguous (recover, syncBlock) and
RecoveryTaskStriped.

A synced sector that reads as zeros looks torn. One restarted DataNode therefore does not decide
alone until the block's other DataNodes count as dead. A restarted NameNode does not know those, so
with the files of `hdfsd init` it waits for any second DataNode. Such a sector can still shorten the
file in two cases:

- The cluster has more than three DataNodes, and the block's other ones have not reported to a
  restarted NameNode yet.
- The others all run Hadoop, which verifies only the last chunk, so after a restart their replicas
  are cut to the longest verified one, even if that has lost flushed bytes.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import GenStamp
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.replica_state import ReplicaState


@dataclass(frozen=True, slots=True)
class ReplicaRecoveryInfo:
    """One DataNode's reply to initReplicaRecovery; `node` is its index in the located block."""

    node: int
    state: ReplicaState
    num_bytes: int
    gen_stamp: GenStamp
    is_verified: bool = False
    """Whether the DataNode has checked all of these bytes (R1). Hadoop's and earlier releases check
    only the last chunk."""


@dataclass(frozen=True, slots=True)
class BlockRecoveryDecision:
    """The nodes to update and their new length. Without nodes, the block has no
    data anywhere and is deleted."""

    nodes: tuple[int, ...]
    length: int
    reason: str

    @property
    def delete(self) -> bool:
        return not self.nodes


def decide(
    replicas: Sequence[ReplicaRecoveryInfo],
    *,
    node_count: int,
    failed: int,
    gen_stamp: GenStamp,
    truncate_to: int | None,
    absent: int = 0,
    damaged: int = 0,
) -> BlockRecoveryDecision:
    """Decides from the replies of all nodes, of which `failed` sent none; raises IOFault.

    The length is never below what the writer saw acknowledged (invariant P11). A replica that is
    finalized or being written has all of these bytes. One that waits for recovery (RWR) may have
    lost some in a power failure, so the longest of them counts, where Hadoop takes the shortest.
    An unverified one may end in torn bytes, so it never outvotes a verified one (R2).
    `absent` counts the failed nodes that may answer a later attempt, and `damaged` those whose
    replicas are corrupt.
    """
    if failed == node_count:
        raise IOFault("All datanodes failed")
    current = [v for v in replicas if v.gen_stamp >= gen_stamp]
    candidates = [v for v in current if v.num_bytes > 0]
    usable = [v for v in candidates if v.state <= ReplicaState.RWR]
    if candidates and not usable:
        raise IOFault(f"Found {len(candidates)} replica(s) but none is in RWR or better state")
    if truncate_to is not None:
        return _truncation(usable, truncate_to)
    if not usable:
        # A verified, empty replica shows that nothing was synced. One such witness ends the wait
        # for damaged replicas, and two also end it for unreadable ones.
        witnesses = sum(v.is_verified for v in current)
        awaited = (failed, failed - damaged, absent)[min(witnesses, 2)]
        if awaited and not any(v.state is ReplicaState.RBW for v in current):
            raise IOFault(f"No data was found, but {failed} DataNode(s) did not answer")
        return BlockRecoveryDecision((), 0, "no replica with data anywhere")
    best = min(v.state for v in usable)
    chosen = [v for v in usable if v.state is best]
    if best is ReplicaState.RBW:
        nodes = tuple(v.node for v in chosen)
        length = min(v.num_bytes for v in chosen)
        return BlockRecoveryDecision(nodes, length, f"shortest of {len(nodes)} RBW replicas")
    if best is ReplicaState.RWR and absent and failed == node_count - 1:
        # A synced sector that reads as zeros looks torn, so one replica is weak evidence (R2). The
        # NameNode leaves the absent DataNodes out once they count as dead.
        raise IOFault(f"only one restarted DataNode has answered; waiting for {absent} more")
    if best is ReplicaState.RWR and (verified := [v for v in chosen if v.is_verified]):
        length = max(v.num_bytes for v in verified)
        nodes = tuple(v.node for v in chosen if v.num_bytes >= length)
        reason = f"longest verified RWR replica; {len(nodes)} take part"
        return BlockRecoveryDecision(nodes, length, reason)
    if best is ReplicaState.FINALIZED:
        # An interrupted recovery may have finalized some replicas; the latest decision is repeated.
        newest = max(v.gen_stamp for v in chosen)
        chosen = [v for v in usable if v.gen_stamp == newest]
    length = max(v.num_bytes for v in chosen)
    nodes = tuple(v.node for v in usable if v.num_bytes == length)
    return BlockRecoveryDecision(
        nodes, length, f"longest {best.name} replica; {len(nodes)} take part"
    )


def update_rounds(
    decision: BlockRecoveryDecision, replicas: Sequence[ReplicaRecoveryInfo]
) -> tuple[tuple[int, ...], tuple[int, ...]]:
    """Returns the nodes to update first, and the unverified ones that are cut only after one of the
    first has made its replica durable (R2)."""
    verified = {v.node for v in replicas if v.is_verified}
    first = tuple(node for node in decision.nodes if node in verified) or decision.nodes
    return first, tuple(node for node in decision.nodes if node not in first)


def _truncation(usable: Sequence[ReplicaRecoveryInfo], length: int) -> BlockRecoveryDecision:
    """Chooses every replica that is long enough. An earlier attempt may have cut some already."""
    nodes = tuple(v.node for v in usable if v.num_bytes >= length)
    if not nodes:
        longest = max((v.num_bytes for v in usable), default=0)
        raise IOFault(f"truncate to {length}, but the replicas have {longest} bytes")
    return BlockRecoveryDecision(nodes, length, f"{len(nodes)} replicas are truncated")


def decide_striped(
    layout: Layout,
    indices: Sequence[int],
    replicas: Sequence[ReplicaRecoveryInfo],
    *,
    silent: Collection[int],
    gen_stamp: GenStamp,
    written_bytes: int = 0,
) -> BlockRecoveryDecision:
    """Decides on a block group, whose nodes should have the units `indices`; raises IOFault.

    The length is that of the whole stripes which k units have. `silent` are the nodes that may have
    a current unit, but did not say so. `written_bytes` is the length that the writer has last told
    the NameNode. A group is deleted only if it has no whole stripe.
    """
    needed, cell_bytes = layout.data_units, layout.cell_bytes
    current = [v for v in replicas if v.gen_stamp >= gen_stamp and v.num_bytes > 0]
    longest = {indices[v.node]: v for v in sorted(current, key=lambda v: v.num_bytes)}
    lengths = sorted((v.num_bytes for v in longest.values()), reverse=True)
    if len(lengths) >= needed:
        share = lengths[needed - 1] // cell_bytes * cell_bytes
    else:
        possible = {index for index, v in longest.items() if v.num_bytes >= cell_bytes}
        possible.update(indices[node] for node in silent)
        if len(possible) >= needed or len(set(indices)) < needed:
            raise IOFault(f"{needed} units are needed, but only {len(lengths)} have been found")
        share = 0
    last = longest.get(needed - 1)
    has_last_cell = last is not None and last.num_bytes >= share
    if share and share == lengths[0] and not has_last_cell and written_bytes < needed * share:
        # Only a later stripe, the last data unit or `written_bytes` proves that a stripe is whole.
        # If a partial stripe were kept, as in Hadoop, the file would end in zeros nobody wrote.
        share -= cell_bytes
    if not share:
        return BlockRecoveryDecision((), 0, "the group has no whole stripe")
    nodes = tuple(v.node for _, v in sorted(longest.items()) if v.num_bytes >= share)
    return BlockRecoveryDecision(nodes, needed * share, f"whole stripes of {len(nodes)} units")
