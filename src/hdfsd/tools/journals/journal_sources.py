"""Adapter. The journals that `hdfsd journal` reads: directories and live JournalNodes.

A directory belongs to a JournalNode (`<edits dir>/<journal id>`) or a NameNode, or is a shared
one with segments in it. A live JournalNode only gets requests that any reader may send, none that
is reserved for the writer.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from urllib.parse import quote, urlsplit

from hdfsd.base.errors import (
    DENIALS,
    REFUSED_LOGINS,
    ConfigError,
    CorruptData,
    HdfsdError,
    InvariantBroken,
    IOFault,
    RemoteFault,
)
from hdfsd.base.ids import INVALID_TXID, Address, Epoch, NodeId, StorageInfo, TxId
from hdfsd.base.storage import version_file
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.daemons.web.metrics.jmx_client import read_bean
from hdfsd.journal.contact.listing import list_segments
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.files import SegmentFile
from hdfsd.journal.editlog.segment_check import SegmentCheck, SegmentReport
from hdfsd.journal.node import inventory, layout
from hdfsd.journal.node.state import Segment
from hdfsd.journal.rules.members import storage_in
from hdfsd.journal.shared_dir.segments import COMMITTED, DurableEnd
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.services import QJOURNAL_PROTOCOL
from hdfsd.tools.journals.inspect import AcceptedRecovery, JournalContent

PIECE_BYTES = 1 << 20
REQUEST_MS = 20_000
FETCH_MS = 60_000
HTTP_OK, HTTP_NOT_FOUND = 200, 404
READ_AGAIN = 5
"""The attempts to read a directory whose segments may be renamed meanwhile."""


@dataclass(frozen=True, slots=True)
class JournalDirectory:
    path: str


@dataclass(frozen=True, slots=True)
class LiveJournal:
    address: Address
    journal_id: str


Source = JournalDirectory | LiveJournal


async def read_journals(
    sources: Sequence[Source], user: str, ports: RealPorts, *, only_end: bool = False
) -> list[JournalContent]:
    """Reads all journals concurrently. A journal that can't be read has the reason in its
    `error`. If all of them refuse the caller, that error is raised instead. With `only_end`, a
    live JournalNode is read only back to its newest segment that has a transaction."""
    try:
        found = await asyncio.gather(
            *(_read_source(source, ports, user, only_end) for source in sources)
        )
    finally:
        await ports.http_client.close()
    refusals = [refusal for _, refusal in found if refusal is not None]
    if refusals and len(refusals) == len(found):
        raise refusals[0]
    return [content for content, _ in found]


async def _read_source(
    source: Source, ports: RealPorts, user: str, only_end: bool
) -> tuple[JournalContent, RemoteFault | None]:
    """Returns a journal, and the error if its JournalNode has refused the caller."""
    if isinstance(source, JournalDirectory):
        return await asyncio.to_thread(read_directory, source.path), None
    try:
        return await _read_live(source, ports, user, only_end), None
    except InvariantBroken:
        raise
    except (HdfsdError, OSError) as error:
        content = JournalContent(NodeId(str(source.address)), error=f"can't be read: {error}")
        return content, error if isinstance(error, (*DENIALS, *REFUSED_LOGINS)) else None


# -- directories -----------------------------------------------------------------------------


def read_directory(path: str) -> JournalContent:
    """Returns the content of a journal directory. Raises ConfigError if it is not one."""
    current = current_of(path)
    for _ in range(READ_AGAIN):
        try:
            return _read_current(NodeId(path), current)
        except FileNotFoundError:
            continue
        except (CorruptData, OSError) as error:
            return JournalContent(NodeId(path), error=f"can't be read: {error}")
    return JournalContent(NodeId(path), error="can't be read: its files keep changing")


def current_of(path: str) -> str:
    """Returns the directory with the segments: `path` itself, or `current` in it."""
    if not os.path.isdir(path):
        raise ConfigError(f"{path} is not a directory")
    inner = os.path.join(path, layout.CURRENT)
    if os.path.isdir(inner):
        return inner
    names = os.listdir(path)
    if layout.VERSION in names or any(map(files.parse_segment, names)):
        return path
    journals = sorted(n for n in names if os.path.isdir(os.path.join(path, n, layout.CURRENT)))
    if len(journals) == 1:
        return os.path.join(path, journals[0], layout.CURRENT)
    which = f"; name one of its journals: {', '.join(journals)}" if journals else ""
    raise ConfigError(f"{path} is not a journal directory: it has no current/{which}")


def _read_current(journal: NodeId, current: str) -> JournalContent:
    names = sorted(os.listdir(current))
    storage, is_journal = _read_version(current) if layout.VERSION in names else (None, False)
    content = JournalContent(journal, formatted=storage is not None, storage=storage)
    if is_journal:
        content = replace(
            content,
            promised=Epoch(_read_long(current, layout.LAST_PROMISED_EPOCH)),
            writer_epoch=Epoch(_read_long(current, layout.LAST_WRITER_EPOCH)),
            committed_txid=_read_committed(current),
            accepted=_read_accepted(current),
            learning_until=TxId(_read_long(current, layout.LEARNING_UNTIL)) or None,
        )
    else:
        # A shared directory has this file too.
        end = DurableEnd.parse(_read_small(current, COMMITTED))
        content = replace(content, committed_txid=end.last_txid or None)
    chosen = _segments(names, content.accepted or {})
    reports = [_check(os.path.join(current, name), file) for file, name in chosen]
    content = replace(content, segments=tuple(reports), notes=tuple(_notes(names)))
    return _with_losses(content, current, names) if is_journal else content


def _with_losses(content: JournalContent, current: str, names: list[str]) -> JournalContent:
    """Adds the missing and shortened segments that the JournalNode would find at its start."""
    stored = _read_small(current, layout.INVENTORY)
    try:
        listed = inventory.parse(stored, layout.INVENTORY)
    except CorruptData:
        return content
    if listed.is_outdated(_read_small(current, layout.LAST_PROMISED_EPOCH)):
        return content
    best = content.best()
    segments = {f: Segment(f, one.end_txid, not one.file.in_progress) for f, one in best.items()}
    ends = {f: inventory.FileEnd(one.size_bytes, one.lacks_padding) for f, one in best.items()}
    accepted = {first: one.last_txid for first, one in (content.accepted or {}).items()}
    lost = {
        one.first_txid: one.damage for one in inventory.losses(listed, segments, ends, accepted)
    }
    if any(first not in segments for first in lost) and names != sorted(os.listdir(current)):
        raise FileNotFoundError(current)  # The JournalNode is running, and has begun a segment.
    return replace(content, damaged=lost)


def _segments(
    names: Sequence[str], accepted: Mapping[TxId, AcceptedRecovery]
) -> list[tuple[SegmentFile, str]]:
    """Returns the segments that a JournalNode finds when it starts, each with its file."""
    found = {file.name: name for name in names if (file := files.parse_segment(name))}
    finalized = {f.first_txid for f in map(files.parse_segment, found) if f and not f.in_progress}
    for name in names:
        fetched = layout.parse_fetched(name)
        if fetched is None or fetched[0] in finalized:
            continue
        recovery = accepted.get(TxId(fetched[0]))
        if recovery is not None and recovery.epoch == fetched[1]:
            found[files.inprogress_name(fetched[0])] = name
    parsed = [(file, name) for known, name in found.items() if (file := files.parse_segment(known))]
    return sorted(parsed, key=lambda pair: (pair[0].first_txid, pair[0].in_progress))


def _notes(names: Sequence[str]) -> list[str]:
    notes = []
    for name in names:
        aside = files.parse_set_aside(name)
        if aside is not None:
            notes.append(f"has {name}, moved aside as {aside[1]}")
        elif layout.parse_fetched(name) is not None:
            notes.append(f"has {name}, fetched by a recovery that did not finish here")
    return notes


def _check(path: str, file: SegmentFile) -> SegmentReport:
    check = SegmentCheck(file)
    with open(path, "rb") as source:
        while data := source.read(PIECE_BYTES):
            check.feed(data)
    return check.finish()


def _read_small(current: str, name: str) -> bytes:
    path = os.path.join(current, name)
    if not os.path.exists(path):
        return b""
    with open(path, "rb") as source:
        return source.read(layout.SMALL_FILE_BYTES_MAX)


def _read_version(current: str) -> tuple[StorageInfo, bool]:
    """Reads VERSION. Returns the storage's identity and whether it belongs to a JournalNode."""
    where = os.path.join(current, layout.VERSION)
    text = _read_small(current, layout.VERSION).decode(errors="replace")
    properties = version_file.parse(text, where)
    if version_file.require(properties, "storageType", where) == layout.STORAGE_TYPE:
        return layout.parse_version(text, where), True
    storage = StorageInfo(
        layout_version=version_file.require_int(properties, "layoutVersion", where),
        namespace_id=version_file.require_int(properties, "namespaceID", where),
        ctime_ms=version_file.require_int(properties, "cTime", where),
        cluster_id=version_file.require(properties, "clusterID", where),
    )
    return storage, False


def _read_long(current: str, name: str) -> int:
    data = _read_small(current, name)
    return layout.parse_long(data, os.path.join(current, name)) if data else 0


def _read_committed(current: str) -> TxId | None:
    where = os.path.join(current, layout.COMMITTED_TXID)
    committed = layout.parse_committed(_read_small(current, layout.COMMITTED_TXID), where)
    return None if committed == INVALID_TXID else committed


def _read_accepted(current: str) -> dict[TxId, AcceptedRecovery]:
    directory = os.path.join(current, layout.PAXOS)
    if not os.path.isdir(directory):
        return {}
    found = {}
    for name in sorted(os.listdir(directory)):
        first = layout.parse_accepted(name)
        if first is None:
            continue
        stored = layout.parse_paxos(_read_small(directory, name), os.path.join(directory, name))
        found[TxId(first)] = AcceptedRecovery(
            TxId(stored.segmentState.endTxId),
            stored.segmentState.isInProgress,
            Epoch(stored.acceptedInEpoch),
        )
    return found


# -- live JournalNodes -----------------------------------------------------------------------


async def _read_live(
    live: LiveJournal, ports: RealPorts, user: str, only_end: bool
) -> JournalContent:
    client = RpcClient(ports.network, live.address, QJOURNAL_PROTOCOL, user=user, dice=ports.dice)
    try:
        return await _read_with(client, live, ports, only_end)
    finally:
        await client.close()


async def _read_with(
    client: RpcClient, live: LiveJournal, ports: RealPorts, only_end: bool
) -> JournalContent:
    journal = NodeId(str(live.address))
    jid = qjournal.JournalIdProto(identifier=live.journal_id)
    formatted = await client.call(
        "isFormatted", qjournal.IsFormattedRequestProto(jid=jid), deadline_ms=REQUEST_MS
    )
    if not formatted.isFormatted:
        return JournalContent(journal)
    state = await client.call(
        "getJournalState", qjournal.GetJournalStateRequestProto(jid=jid), deadline_ms=REQUEST_MS
    )
    created = await client.call(
        "getJournalCTime", qjournal.GetJournalCTimeRequestProto(jid=jid), deadline_ms=REQUEST_MS
    )
    manifest = await list_segments(
        partial(client.call, "getEditLogManifest", deadline_ms=REQUEST_MS),
        qjournal.GetEditLogManifestRequestProto(jid=jid, sinceTxId=0, inProgressOk=True),
    )
    base = _http_url(live.address, state)
    name = f"service=JournalNode,name=Journal-{live.journal_id}"
    bean = await read_bean(ports.http_client, base, f"Hadoop:{name}", timeout_ms=REQUEST_MS)
    own = await read_bean(ports.http_client, base, f"hdfsd:{name}", timeout_ms=REQUEST_MS)
    damaged = {TxId(one["FirstTxId"]): one["Cause"] for one in own.get("Damaged", ())}
    reports: list[SegmentReport] = []
    # The newest come first, so that a purge during a long reading does not look like a gap.
    for log in reversed(manifest.manifest.logs):
        if log.startTxId in damaged:
            continue
        last = None if log.isInProgress else TxId(log.endTxId)
        name = (
            files.inprogress_name(log.startTxId)
            if last is None
            else files.finalized_name(log.startTxId, last)
        )
        file = SegmentFile(TxId(log.startTxId), last, name)
        report = await _fetch(ports, base, live.journal_id, file)
        if report is not None:
            reports.append(report)
            if only_end and report.end_txid is not None:
                break
    numbers = {key: value for key, value in bean.items() if isinstance(value, int)}
    committed = numbers.get("CommittedTxId")
    return JournalContent(
        journal,
        formatted=True,
        storage=storage_in(created),
        promised=Epoch(state.lastPromisedEpoch),
        writer_epoch=Epoch(numbers["LastWriterEpoch"]) if "LastWriterEpoch" in numbers else None,
        committed_txid=TxId(committed) if committed is not None and committed > 0 else None,
        accepted=None,
        damaged=damaged,
        segments=tuple(reversed(reports)),
    )


def _http_url(address: Address, state: qjournal.GetJournalStateResponseProto) -> str:
    """Returns the JournalNode's URL with the host from the command line, which is known to be
    reachable."""
    scheme, port = "http", state.httpPort
    if state.HasField("fromURL"):
        url = urlsplit(state.fromURL)
        scheme, port = url.scheme or scheme, url.port or port
    return f"{scheme}://{Address(address.host, port)}"


async def _fetch(
    ports: RealPorts, base: str, journal_id: str, file: SegmentFile
) -> SegmentReport | None:
    """Downloads and checks a segment. Returns None if it no longer exists."""
    url = (
        f"{base}/getJournal?jid={quote(journal_id, safe='')}&segmentTxId={file.first_txid}"
        f"&inProgressOk={str(file.in_progress).lower()}"
    )
    reply = await ports.http_client.request("GET", url, connect_ms=REQUEST_MS, read_ms=FETCH_MS)
    try:
        if reply.status == HTTP_NOT_FOUND:
            return None
        if reply.status != HTTP_OK:
            raise IOFault(f"{url}: HTTP {reply.status} {reply.reason}")
        check = SegmentCheck(file)
        async for chunk in reply.chunks():
            check.feed(chunk)
        return check.finish()
    finally:
        await reply.close()
