"""Driver. Answers the calls that an old NameNode lacks with the calls that it has."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from hdfsd.base.errors import NoSuchMethod, StandbyError
from hdfsd.protocol.wire.messages import Message, client_namenode, ha_service, hdfs

Call = Callable[[str, Message], Any]

ACTIVE_PROBE: tuple[str, Message] = "getFileInfo", client_namenode.GetFileInfoRequestProto(src="/")
"""A call that every user may make and that a standby refuses (HAUtil.isAtLeastOneActive)."""
SUBSTITUTIONS_MAX = 1000
"""After a refusal, the client uses the substitute this many times before it tries the call again.
A NameNode logs each refusal, but it may also have been upgraded."""


class OlderCalls:
    """The record of the calls that one client's NameNodes have refused. Threads may share it."""

    def __init__(self) -> None:
        self._substitutions_left: dict[str, int] = {}

    def call(self, send: Call, method: str, request: Message) -> Any:
        """Returns the reply of `send`, or an equivalent one if the NameNode lacks the method."""
        if (left := self._substitutions_left.get(method, 0)) == 0:
            try:
                return send(method, request)
            except NoSuchMethod:
                if method not in _SUBSTITUTES:
                    raise
                left = SUBSTITUTIONS_MAX
        self._substitutions_left[method] = left - 1
        return _SUBSTITUTES[method](send, request)


def _ha_state(call: Call, request: Any) -> Message:
    try:
        call(*ACTIVE_PROBE)
    except StandbyError:
        return client_namenode.HAServiceStateResponseProto(state=ha_service.STANDBY)
    return client_namenode.HAServiceStateResponseProto(state=ha_service.ACTIVE)


def _located_file_info(call: Call, request: Any) -> Message:
    found = call("getFileInfo", client_namenode.GetFileInfoRequestProto(src=request.src))
    row = found.fs if found.HasField("fs") else None
    if row is not None and row.fileType == hdfs.HdfsFileStatusProto.IS_FILE:
        listing = client_namenode.GetListingRequestProto(
            src=request.src, startAfter=b"", needLocation=True
        )
        # The listing of a file has one row without a name, unless the file has just been removed.
        rows = call("getListing", listing).dirList.partialListing
        row = next((one for one in rows if not one.path), None)
    return client_namenode.GetLocatedFileInfoResponseProto(fs=row)


def _quota_usage(call: Call, request: Any) -> Message:
    older = client_namenode.GetContentSummaryRequestProto(path=request.path)
    summary = call("getContentSummary", older).summary
    usage = hdfs.QuotaUsageProto(
        fileAndDirectoryCount=summary.fileCount + summary.directoryCount,
        quota=summary.quota,
        spaceConsumed=summary.spaceConsumed,
        spaceQuota=summary.spaceQuota,
        typeQuotaInfos=summary.typeQuotaInfos,
    )
    return client_namenode.GetQuotaUsageResponseProto(usage=usage)


def _replicated_block_stats(call: Call, request: Any) -> Message:
    stats = call("getFsStats", client_namenode.GetFsStatusRequestProto())
    has_deletions = stats.HasField("pending_deletion_blocks")
    return client_namenode.GetFsReplicatedBlockStatsResponseProto(
        low_redundancy=stats.under_replicated,
        corrupt_blocks=stats.corrupt_blocks,
        missing_blocks=stats.missing_blocks,
        missing_repl_one_blocks=stats.missing_repl_one_blocks,
        blocks_in_future=stats.blocks_in_future,
        pending_deletion_blocks=stats.pending_deletion_blocks if has_deletions else None,
    )


def _block_group_stats(call: Call, request: Any) -> Message:
    """Returns zeros, because a NameNode without this call has no erasure coding."""
    return client_namenode.GetFsECBlockGroupStatsResponseProto()


_SUBSTITUTES: Mapping[str, Callable[[Call, Any], Message]] = {
    "getHAServiceState": _ha_state,
    "getLocatedFileInfo": _located_file_info,
    "getQuotaUsage": _quota_usage,
    "getFsReplicatedBlockStats": _replicated_block_stats,
    "getFsECBlockGroupStats": _block_group_stats,
}
