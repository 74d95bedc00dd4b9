"""Core. Names and small files of a journal directory.

The layout is `<edits dir>/<journal id>/{in_use.lock, current/, edits.sync/}`, like Hadoop's
JNStorage (docs/reference/protocol.md#journal-directories).
"""

from __future__ import annotations

import json
import re
import zlib
from collections.abc import Iterable, Mapping
from urllib.parse import parse_qs, urlsplit

from google.protobuf.text_format import MessageToString

from hdfsd.base.errors import CorruptData, IllegalArgument
from hdfsd.base.ids import INVALID_TXID, StorageInfo, TxId
from hdfsd.base.storage import version_file
from hdfsd.journal.editlog import files
from hdfsd.journal.node.state import Accepted, Place
from hdfsd.journal.rules.members import Membership
from hdfsd.protocol.wire.messages import DecodeError, qjournal

CURRENT = "current"
VERSION = "VERSION"
LAST_PROMISED_EPOCH = "last-promised-epoch"
LAST_WRITER_EPOCH = "last-writer-epoch"
COMMITTED_TXID = "committed-txid"
PAXOS = "paxos"
EDITS_SYNC = "edits.sync"
LEARNING_UNTIL = "learning-until"
"""The file with the txid up to which a journal that was formatted from its peers must catch up
before it votes. Only hdfsd writes it; Hadoop's JournalNode ignores it."""
MEMBERS = "hdfsd-members"
"""The file with the membership. Hadoop's JournalNode ignores it."""
INVENTORY = "hdfsd-inventory"
"""The file of journal.node.inventory. Hadoop's JournalNode ignores it."""
SIZE = "hdfsd-size"
"""The file with the number of JournalNodes behind a shared name. Hadoop's JournalNode ignores
it."""
FORMATTED_TMP = "formatted.tmp"
"""The name of a former `current` while it is removed."""
STORAGE_TYPE = "JOURNAL_NODE"
SMALL_FILE_BYTES_MAX = 1 << 16

_FETCHED = re.compile(r"edits_inprogress_(\d+)\.epoch=(\d+)")
_ACCEPTED = re.compile(r"\d+")
# purgeLogs removes a file with such a name if the captured txid is too old
# (JNStorage.purgeDataOlderThan).
_PURGED_IN_CURRENT = (
    re.compile(r"edits_\d+-(\d+)"),
    re.compile(r"edits_inprogress_(\d+)(?:\..*)?"),
)


def check_journal_id(journal_id: str) -> None:
    """Raises IllegalArgument for an id that leaves the edits directory or names a hidden file."""
    bad = not journal_id or "/" in journal_id or journal_id.startswith(".")
    if bad or "\\" in journal_id or not journal_id.isprintable() or len(journal_id) > 255:
        raise IllegalArgument(f"bad journal id: {journal_id}")


def fetched_name(first_txid: int, epoch: int) -> str:
    """Returns the name of a segment that acceptRecovery is fetching, before it replaces the
    in-progress file."""
    return f"{files.inprogress_name(first_txid)}.epoch={epoch}"


def parse_fetched(name: str) -> tuple[int, int] | None:
    """Returns the first txid and the epoch in the name of a fetched segment, or None for another
    name."""
    match = _FETCHED.fullmatch(name)
    return (int(match[1]), int(match[2])) if match else None


def parse_accepted(name: str) -> int | None:
    """Returns the first txid of the segment that a file of `paxos/` describes."""
    return int(name) if _ACCEPTED.fullmatch(name) else None


def purged(name: str, min_txid: int) -> bool:
    """Returns whether purgeLogs removes this file of `current/`."""
    return any(
        int(match[1]) < min_txid
        for pattern in _PURGED_IN_CURRENT
        if (match := pattern.fullmatch(name))
    )


def seen_epoch_of(url: str) -> int | None:
    """Returns the epoch of the copy that an acceptRecovery points to, if the writer sends it.

    hdfsd's writer adds `seenEpoch`, which Hadoop ignores: the larger of the epochs in which that
    unfinished copy was written and accepted. The result is None if the parameter is absent, as it
    is for a finalized copy.
    """
    values = parse_qs(urlsplit(url).query).get("seenEpoch", [])
    return int(values[0]) if values and values[0].isdigit() else None


def parse_long(data: bytes, where: str) -> int:
    """Parses a PersistentLongFile: ASCII decimal. Raises CorruptData."""
    text = data.strip()
    if not text.isdigit():
        raise CorruptData(where, 0, f"{data[:40]!r} is not a number")
    return int(text)


def render_long(value: int) -> bytes:
    return b"%d\n" % value


def parse_committed(data: bytes, where: str) -> TxId:
    """Parses a BestEffortLongFile: eight bytes, or none for the default. Raises CorruptData."""
    if not data:
        return INVALID_TXID
    if len(data) != 8:
        raise CorruptData(where, 0, f"invalid txid length {len(data)} (expected 8 bytes)")
    return TxId(int.from_bytes(data, "big", signed=True))


def render_committed(txid: int) -> bytes:
    return txid.to_bytes(8, "big", signed=True)


def parse_paxos(data: bytes, where: str) -> qjournal.PersistedRecoveryPaxosData:
    """Parses an accepted recovery: a delimited message, followed by text for human readers."""
    size, shift, offset = 0, 0, 0
    while offset < min(len(data), 5):
        byte = data[offset]
        size |= (byte & 0x7F) << shift
        shift += 7
        offset += 1
        if byte < 0x80:
            break
    if size == 0 or offset + size > len(data):
        raise CorruptData(where, 0, "not an accepted recovery: too short")
    accepted = qjournal.PersistedRecoveryPaxosData()
    try:
        accepted.ParseFromString(data[offset : offset + size])
    except DecodeError as error:
        raise CorruptData(where, offset, f"not an accepted recovery: {error}") from None
    return accepted


def render_paxos(accepted: qjournal.PersistedRecoveryPaxosData) -> bytes:
    body = accepted.SerializeToString()
    assert len(body) < 0x80, "three numbers and a flag never need two length bytes"
    text = MessageToString(accepted)
    return bytes([len(body)]) + body + b"\n" + text.encode() + b"\n"


def render_accepted(accepted: Accepted) -> bytes:
    message = qjournal.PersistedRecoveryPaxosData(acceptedInEpoch=accepted.epoch)
    message.segmentState.startTxId = accepted.first_txid
    message.segmentState.endTxId = accepted.last_txid
    message.segmentState.isInProgress = accepted.in_progress
    return render_paxos(message)


def parse_version(text: str, where: str) -> StorageInfo:
    """Parses VERSION. Any layout version is valid, because a journal does not decode its edits."""
    properties = version_file.parse(text, where)
    storage_type = version_file.require(properties, "storageType", where)
    if storage_type != STORAGE_TYPE:
        raise CorruptData(where, None, f"storageType is {storage_type}, not {STORAGE_TYPE}")
    return StorageInfo(
        layout_version=version_file.require_int(properties, "layoutVersion", where),
        namespace_id=version_file.require_int(properties, "namespaceID", where),
        ctime_ms=version_file.require_int(properties, "cTime", where),
        cluster_id=version_file.require(properties, "clusterID", where),
    )


def render_version(storage: StorageInfo, comment: str) -> str:
    properties: Mapping[str, str] = {
        "namespaceID": str(storage.namespace_id),
        "clusterID": storage.cluster_id,
        "cTime": str(storage.ctime_ms),
        "storageType": STORAGE_TYPE,
        "layoutVersion": str(storage.layout_version),
    }
    return version_file.render(properties, comment)


def parse_place(data: bytes, where: str) -> Place:
    """Parses the file of the membership. Raises CorruptData."""
    try:
        stored = json.loads(data)
        place = Place(Membership.from_json(stored), str(stored["name"]))
    except (IllegalArgument, KeyError, ValueError) as error:
        raise CorruptData(where, 0, f"not a membership: {error}") from None
    if stored.pop("crc32", None) not in (None, _checksum(stored)):
        raise CorruptData(where, 0, "the membership has a wrong checksum")
    return place


def _checksum(fields: Mapping[str, object]) -> int:
    return zlib.crc32(json.dumps(fields).encode())


def render_place(place: Place) -> bytes:
    fields = {**place.record.as_json(), "name": place.name}
    return json.dumps({**fields, "crc32": _checksum(fields)}).encode() + b"\n"


def is_unfinished_format(names: Iterable[str]) -> bool:
    """Returns whether `current` has only files that a format writes before VERSION."""
    written = (PAXOS, LAST_PROMISED_EPOCH, LEARNING_UNTIL, MEMBERS, INVENTORY)
    return all(name.removesuffix(".tmp") in written or name == f"{VERSION}.tmp" for name in names)
