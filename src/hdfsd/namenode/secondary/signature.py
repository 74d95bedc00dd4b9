"""Core. What a NameNode reports when a checkpoint begins, and which segments have to be merged.

Source: Hadoop's CheckpointSignature and SecondaryNameNode.downloadCheckpointFiles.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.errors import HdfsdError, StorageError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo, TxId
from hdfsd.protocol.wire.messages import hdfs_server
from hdfsd.protocol.wire.storage_info import from_storage_message

REMEDY = "set another dfs.namenode.checkpoint.dir, or move these checkpoints away"


class WrongNameNode(HdfsdError):
    """The local checkpoints can't belong to this NameNode, now or later. An operator has to decide
    what to do."""


@dataclass(frozen=True, slots=True)
class Signature:
    """The reply to `rollEditLog`, and part of the one to `startCheckpoint`."""

    namespace: NamespaceInfo
    image_txid: TxId
    """The txid of the NameNode's newest image."""
    segment_txid: TxId
    """The first transaction of the segment that the NameNode is writing now. The checkpoint ends
    just before it."""

    @classmethod
    def from_message(cls, message: hdfs_server.CheckpointSignatureProto) -> Signature:
        return cls(
            NamespaceInfo(from_storage_message(message.storageInfo), message.blockPoolId),
            TxId(message.mostRecentCheckpointTxId),
            TxId(message.curSegmentTxId),
        )


@dataclass(frozen=True, slots=True)
class Segment:
    """A finalized segment that a NameNode offers."""

    first_txid: TxId
    last_txid: TxId

    def __str__(self) -> str:
        return f"[{self.first_txid},{self.last_txid}]"


def check_namespace(
    ours: NamespaceInfo | None, theirs: NamespaceInfo, where: str, remedy: str = REMEDY
) -> None:
    """Raises WrongNameNode unless the checkpoints in the directory `where` belong to this NameNode.
    `ours` is None when there are none yet. The creation time is not compared, because it changes
    with each upgrade."""
    layout = theirs.storage.layout_version
    if layout != NAMENODE_LAYOUT_VERSION:
        raise WrongNameNode(
            f"the NameNode has layout version {layout}, and checkpoints are written in version"
            f" {NAMENODE_LAYOUT_VERSION}: run the same release on both machines"
        )
    if ours is not None and _identity(ours) != _identity(theirs):
        raise WrongNameNode(
            f"Inconsistent checkpoint fields. {where} holds checkpoints of the namespace"
            f" {_described(ours)}, but the NameNode has {_described(theirs)}: {remedy}"
        )


def _identity(info: NamespaceInfo) -> tuple[int, str, str]:
    return info.storage.namespace_id, info.storage.cluster_id, info.block_pool_id


def check_history(newest_image_txid: TxId | None, signature: Signature, where: str) -> None:
    """Raises WrongNameNode if the directory `where` has more transactions than the NameNode. The
    NameNode was then restored from an older copy, and these checkpoints may be the only newer
    ones."""
    if newest_image_txid is not None and newest_image_txid >= signature.segment_txid:
        raise WrongNameNode(
            f"{where} has transactions up to {newest_image_txid}, but the NameNode only up to"
            f" {signature.segment_txid - 1}: it was restored from an older copy. Restore it from"
            " these checkpoints with `namenode -importCheckpoint`, or move them away"
        )


def _described(info: NamespaceInfo) -> str:
    return f"{info.storage.colon_form()} ({info.block_pool_id})"


def segments_to_merge(signature: Signature, offered: Sequence[Segment]) -> tuple[Segment, ...]:
    """Returns the segments from the NameNode's newest image to its open segment, in order.

    Raises StorageError if one of them is missing on the NameNode, which must then save an image
    itself.
    """
    next_txid = signature.image_txid + 1
    found = []
    for segment in sorted(offered, key=lambda s: (s.first_txid, s.last_txid)):
        if segment.last_txid < next_txid:
            continue
        if segment.first_txid > next_txid:
            break
        found.append(segment)
        next_txid = segment.last_txid + 1
    if not found and not offered:
        raise StorageError(
            "Found no edit logs to download on NN since txid"
            f" {signature.image_txid}: save an image there with `hdfs dfsadmin -saveNamespace`"
        )
    if next_txid < signature.segment_txid:
        listed = ", ".join(map(str, offered))
        raise StorageError(
            f"Bad edit log manifest (expected txid = {next_txid}: [{listed}]): these edits are"
            " missing on the NameNode; save an image there with `hdfs dfsadmin -saveNamespace`"
        )
    return tuple(found)
