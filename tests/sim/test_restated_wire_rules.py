"""A new check of calls, replies, batches of edits or a reader's packets can't be missed by the
extension (base.twins)."""

from __future__ import annotations

import asyncio
import shutil
import struct
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from random import Random

import pytest

from hdfsd.base import native
from hdfsd.io.files.disk import RealFile
from hdfsd.protocol.rpc.calling.client_connection import TOO_LATE, ClientConnection
from hdfsd.protocol.rpc.connection import COPIED_BYTES_MAX, RequestHeader, ServerConnection
from hdfsd.protocol.rpc.frames import ResponseHeader
from hdfsd.protocol.wire.checksum import _FOLDED_BYTES_MIN, ChecksumType, ChunkChecksum
from hdfsd.protocol.wire.crc_folding import FOLDED_CHUNK_BYTES_MAX
from hdfsd.protocol.wire.framing import delimited, frame
from hdfsd.protocol.wire.messages import qjournal
from tests.support import edit_frames
from tests.support.restated_checks import cut, damaged, require_agreement
from tests.unit.journal.node.test_single_batches import STORIES, Call, batch, info, play
from tests.unit.protocol.rpc.test_connection import CLIENT_ID, GET_FILE_INFO, OPENING
from tests.unit.protocol.transfer.test_replica_reads import PACKETS, packet, received

pytestmark = [pytest.mark.sim, pytest.mark.usefixtures("extension")]

FRAME_BYTES_MAX = COPIED_BYTES_MAX + 1
EXEMPT = {
    # A connection ends with its first error.
    "while end - offset >= 4 and self.error is None:",
    # `_data_of` has refused another number of checksums.
    "first_mismatch: if len(crcs) != self.crcs_bytes(len(data)):",
    # If the combined checksum differs, so does that of a chunk.
    "return first + (bad if bad is not None else 0)",
}
EXEMPT_IN_JOURNALS = {
    # `rpc.intake` makes these checks for each run, in Python.
    *("Dispatcher.dispatch", "Term.check"),
    # These functions refuse nothing: they raise only after a bug.
    *("HostedJournal.acceptor", "JournalStore.sync_now", "JournalStore._pad"),
    *("Peer._count_reply", "varint"),
    # The other way only accepts more, and the twin declines such a batch.
    "if committed < state.committed and self.is_committed_confirmed:",
    "if self._open_layout > LAYOUT_WITH_LENGTH:",
}


def variations(header: RequestHeader | ResponseHeader, rest: bytes = b"") -> Iterator[list[bytes]]:
    """Yields the pieces in which a frame arrives: whole, split, damaged, or without a field."""
    head = delimited(header.SerializeToString()) + rest
    whole = frame(head, delimited(b"x"))
    yield from ([whole, whole], [whole[:2], whole[2:9], whole[9:10], whole[10:]])
    yield from ([one] for one in (*damaged(whole, (1, 2, 128)), *map(frame, cut(whole[4:]))))
    for excess in (0, 1):
        yield [frame(head, delimited(bytes(FRAME_BYTES_MAX + excess - len(head) - 2)))]
    for field, _ in header.ListFields():
        lacking = type(header).FromString(header.SerializeToString())
        lacking.ClearField(field.name)
        yield [frame(delimited(lacking.SerializePartialToString()), rest, delimited(b"x"))]


def test_requests_are_compared_on_every_branch() -> None:
    def events(pieces: list[bytes]) -> object:
        return [*map(ServerConnection("", FRAME_BYTES_MAX).receive, pieces)]

    header = RequestHeader(
        rpcKind=2, rpcOp=0, callId=5, clientId=CLIENT_ID, retryCount=0, stateId=7
    )
    header.callerContext.context = "job"
    client = ClientConnection(CLIENT_ID)
    call = client.request(GET_FILE_INFO, b"", call_id=1)
    cases = [
        *([OPENING, *pieces] for pieces in variations(header, GET_FILE_INFO.request_header)),
        [OPENING, client.ping(), client.ping(50, is_lossy=True)],
        [OPENING, call, call[:9], call[9:]],
        [OPENING[:7], call],
    ]
    require_agreement("requests", events, cases, EXEMPT)


def test_replies_are_compared_on_every_branch() -> None:
    def events(pieces: list[bytes]) -> str:
        return repr([*map(ClientConnection(CLIENT_ID, FRAME_BYTES_MAX).receive, pieces)])

    header = ResponseHeader(
        callId=5,
        status="SUCCESS",
        serverIpcVersionNum=9,
        clientId=CLIENT_ID,
        retryCount=0,
        stateId=7,
    )
    late = ResponseHeader(callId=5, status="ERROR", errorMsg=TOO_LATE)
    cases = [*variations(header), [frame(delimited(late.SerializeToString()))]]
    require_agreement("replies", events, cases, EXEMPT)


def mismatches(checksum: ChunkChecksum, size: int) -> object:
    """Returns the checksums of some data, and the chunk that is blamed after damage at each end."""
    data = Random(0).randbytes(size)
    crcs = checksum.crcs(data)
    copies = (data, b"bad" + data[3:], data[:-3] + b"bad")
    return crcs, [checksum.first_mismatch(copy, crcs) for copy in copies]


def test_packets_for_a_reader_are_compared_on_every_branch() -> None:
    # Python parses the first packet in any case, so the second packet is the unusual one.
    first, second = packet(0), packet(32)
    rest = PACKETS.removeprefix(first + second)
    unusual = [second, b"", bytes(4) + second[4:], *damaged(second, (1, 2, 128))]
    for fields in (b"\x28\1", b"\x28\0"):
        unusual.append(second[:4] + struct.pack(">H", 27) + second[6:31] + fields + second[31:])
    streams = [*(first + one + rest for one in unusual), *(first + one for one in cut(second))]
    cases: list[Callable[[], object]] = [partial(received, stream) for stream in streams]
    cases += [
        partial(mismatches, ChunkChecksum(kind, chunk_bytes), _FOLDED_BYTES_MIN + rest_bytes)
        for kind in (ChecksumType.NULL, ChecksumType.CRC32, ChecksumType.CRC32C)
        for chunk_bytes in (512, FOLDED_CHUNK_BYTES_MAX + 1)
        for rest_bytes in (0, 7)
    ]
    require_agreement("packets", lambda case: case(), cases, EXEMPT)


def test_batches_of_edits_are_compared_on_every_branch(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def facts(calls: list[Call]) -> object:
        shutil.rmtree(tmp_path / "ns", ignore_errors=True)
        return asyncio.run(play(tmp_path, calls, is_short=native.AVAILABLE)).facts

    monkeypatch.setattr(RealFile, "sync_now", lambda file: True)
    edits = edit_frames.frames(3, 4)
    terminated = edit_frames.frame(3) + edit_frames.frame(4, opcode=0xFF)
    broken = [
        batch(3, count=2, data=data, serial=serial)
        for serial, data in enumerate([terminated, *cut(edits), *damaged(edits, (4, 128))], 30)
    ]
    upgrade = "doPreUpgrade", qjournal.DoPreUpgradeRequestProto(jid=info(0).journalId)
    require_agreement(
        "journal", facts, [*STORIES.values(), broken, [upgrade, batch(3)]], EXEMPT_IN_JOURNALS
    )
