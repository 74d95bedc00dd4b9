"""Compares the replies to reads with those of a reference NameNode, which uses only the rules for
single rows, never pauses, and has always finished its cleanup."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator

from hdfsd.base.errors import RemoteFault
from hdfsd.protocol.wire.messages import Message, hdfs
from tests.campaigns.calls.namenode import NameNode, Reply

_NOT_COMPARED = {
    "listCacheDirectives",
    "listCachePools",
    "listCorruptFileBlocks",
    "listReencryptionStatus",
}
"""The replies of these methods depend on jobs and reports that only the active NameNode has."""
Facts = frozenset[object]


class Read:
    """A read whose reply may come after the namespace has changed."""

    def __init__(self, method: str, request: Message, user: str, plain: NameNode) -> None:
        self.reply: asyncio.Future[Reply]
        self._asked, self._plain = (method, request, user), plain
        self._expected: dict[int, Reply] = {}
        """The plain NameNode's reply after each transaction since the read began."""
        self.note_expected()

    def note_expected(self) -> None:
        if (txid := self._plain.state.applied_txid) not in self._expected:
            self._expected[txid] = self._plain.answer(*self._asked)

    def judge(self, reply: Reply) -> None:
        method, request, user = self._asked
        if method in _NOT_COMPARED:
            return
        expected = [*self._expected.values()]
        what = f"{method}({request}) of {user} gives {reply!r}, not {expected[0]!r}"
        if method == "getBatchedListing" and request.needLocation:
            return  # Its pages may end anywhere, and getListing shows the same locations.
        if len(expected) == 1:
            assert _is_same(reply, expected[0]), what
        elif isinstance(reply, RemoteFault):
            assert any(isinstance(one, RemoteFault) for one in expected), what
        elif _reads_only_snapshots(method, request):
            # Snapshots do not change, so a pause must not change the reply either.
            possible = [_facts(one) for one in expected if not isinstance(one, RemoteFault)]
            assert possible, what
            assert Facts.intersection(*possible) <= _facts(reply) <= Facts.union(*possible), what


def _is_same(reply: Reply, expected: Reply) -> bool:
    if isinstance(reply, RemoteFault) or isinstance(expected, RemoteFault):
        return _text_of(reply) == _text_of(expected)
    reply, expected = _without_replicas(reply), _without_replicas(expected)
    if "dirList" in reply.DESCRIPTOR.fields_by_name and reply.dirList.partialListing:
        # A listing with locations may end earlier.
        page = expected.dirList
        page.remainingEntries += len(page.partialListing[len(reply.dirList.partialListing) :])
        del page.partialListing[len(reply.dirList.partialListing) :]
    return bool(reply == expected)


def _text_of(reply: Reply) -> tuple[str, str] | None:
    return (reply.wire_class, reply.message) if isinstance(reply, RemoteFault) else None


def _without_replicas(reply: Message) -> Message:
    """Returns a copy without what depends on reports, or on a writer's last call."""
    copy = type(reply).FromString(reply.SerializeToString())
    for part in _parts_of(copy):
        if isinstance(part, hdfs.HdfsFileStatusProto) and part.fileType == part.IS_DIR:
            part.access_time = 0  # A restart loses it, as in Hadoop.
        elif isinstance(part, hdfs.LocatedBlocksProto):
            part.isLastBlockComplete = False
            if not part.underConstruction:  # See `views._without_empty_block`.
                part.ClearField("lastBlock")
                del part.blocks[sum(one.offset < part.fileLength for one in part.blocks) :]
        elif isinstance(part, hdfs.LocatedBlockProto):
            block_id, offset = part.b.blockId, part.offset
            part.Clear()
            part.b.blockId, part.offset = block_id, offset
    return copy


def _parts_of(message: Message) -> Iterator[Message]:
    yield message
    for field, value in message.ListFields():
        if field.message_type is not None:
            for part in value if field.is_repeated else (value,):
                yield from _parts_of(part)


def _reads_only_snapshots(method: str, request: Message) -> bool:
    if method == "getSnapshotDiffReport":
        return bool(request.fromSnapshot and request.toSnapshot)
    return method in ("getContentSummary", "getQuotaUsage") and "/.snapshot/" in request.path


def _facts(reply: Message) -> Facts:
    """Returns the parts of a reply that only the snapshots decide. The order of a report and the
    space of a file also depend on the current tree."""
    ((field, value),) = reply.ListFields()
    if field.name == "diffReport":
        entries = value.diffReportEntries
        return Facts((one.modificationLabel, one.fullpath, one.targetPath) for one in entries)
    if field.name == "usage":
        return Facts([value.fileAndDirectoryCount])
    return Facts(enumerate((value.length, value.fileCount, value.directoryCount)))
