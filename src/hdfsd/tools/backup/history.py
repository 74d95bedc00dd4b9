"""Core. Loads and replays a saved namespace, and finds where a restore stops and what it loses."""

from __future__ import annotations

import heapq
import re
from collections import Counter, deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, HdfsdError, InvariantBroken, IOFault
from hdfsd.base.ids import TxId
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.journal.editlog import codec, ops, segment
from hdfsd.journal.editlog.receipts import receipt_in
from hdfsd.namenode.history.histories import OtherHistory, require_fit
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.repairs import reported
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.checks import zones
from hdfsd.namenode.namespace.state import removal, usage
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.tools.backup.manifest import SavedNamespace

Read = Callable[[str], bytes]
"""A function that returns the checked content of a file of the backup."""
SHOWN = 10
_FRAMING = (ops.StartLogSegmentOp, ops.EndLogSegmentOp)


@dataclass(frozen=True, slots=True)
class Proof:
    """The facts about a namespace that has loaded."""

    inodes: int
    keys: frozenset[str]
    """The names of the zones' keys, and of the versions that files use."""
    file_keys: tuple[EncryptedKey, ...]
    """The keys of the first and the last file of each version, with which a key store is tested."""
    deletions: tuple[str, ...]
    """The last and the largest deletions among the replayed edits."""
    in_rolling_upgrade: bool
    modified_ms: int
    """The newest modification time of any inode, ignoring times after the backup was taken."""
    repairs: tuple[str, ...] = ()
    """The reports of what the loader has repaired in the image."""


@dataclass(frozen=True, slots=True)
class Loss:
    """The edits of a backup that a restore leaves out."""

    counts: dict[str, int]
    first: tuple[str, ...]


def transactions(saved: SavedNamespace, read: Read) -> Iterator[tuple[ops.EditOp, TxId]]:
    """Yields the edits after the image. Raises CorruptData for damage or a gap."""
    txid = saved.image_txid
    for first, last in saved.segments:
        name = saved.segment_file(first, last)
        data = read(name)
        layout, offset = segment.read_header(data, name)
        for op, found in codec.iter_ops(data, layout, offset, name):
            if found != txid + 1:
                raise CorruptData(name, offset, f"txid {found} instead of {txid + 1}")
            txid = found
            yield op, txid
        if txid != last:
            raise CorruptData(name, None, f"it ends with transaction {txid}, not {last}")


def prove(saved: SavedNamespace, read: Read, last_txid: TxId, sizes: Sizes = ORDINARY) -> Proof:
    """Builds the namespace up to `last_txid` with the NameNode's code. Raises CorruptData or
    NotBuilt."""
    # Striping cells may have any size: a limit below the NameNode's would disable policies.
    namespace = Namespace(Limits(ec_cell_bytes_max=1 << 32, sizes=sizes), Permission("", "", 0), 0)
    repairs: list[str] = []
    with reported(saved.image_file, repairs.append) as repaired:
        header = load(read(saved.image_file), namespace, saved.image_file, repaired)
    if (header.namespace_id, header.txid) != (saved.info.storage.namespace_id, saved.image_txid):
        cause = f"it is the image of namespace {header.namespace_id} at txid {header.txid}"
        raise CorruptData(saved.image_file, None, cause)
    deletions = Deletions(SHOWN)
    for op, txid in transactions(saved, read):
        if txid > last_txid:
            break
        deletions.note(namespace, op, txid)
        try:
            require_fit(namespace, op, txid)
            apply(namespace, op)
        except (InvariantBroken, OtherHistory) as error:
            cause = f"transaction {txid} does not fit the namespace: {error}"
            raise CorruptData(saved.label, None, cause) from None
    while removal.is_waiting(namespace):
        free_next(namespace)
    first: dict[str, EncryptedKey] = {}
    last: dict[str, EncryptedKey] = {}
    for key in _file_keys(namespace):
        first.setdefault(key.version_name, key)
        last[key.version_name] = key
    return Proof(
        namespace.inode_count,
        frozenset((*(zone.keyName for zone in namespace.zones.values()), *first)),
        (*first.values(), *last.values()),
        tuple(describe(*deletion) for deletion in deletions.chosen()),
        namespace.retained.rolling_upgrade_start_ms is not None,
        max(filter(saved.taken_ms.__ge__, namespace.mtimes), default=0),
        tuple(repairs),
    )


def _file_keys(namespace: Namespace) -> Iterator[EncryptedKey]:
    for attributes in namespace.xattrs.values():
        with suppress(IOFault):  # No key can open a file whose attribute is malformed.
            if (key := zones.file_key(zones.Zone(), attributes)) is not None:
                yield key


def stop_before_txid(saved: SavedNamespace, txid: int) -> TxId:
    """Returns the last transaction to restore. Raises HdfsdError if the backup can't stop there."""
    if txid <= saved.image_txid:
        raise HdfsdError(
            f"the image of {saved.label} already contains the transactions up to"
            f" {saved.image_txid}: use an older backup"
        )
    if txid > saved.last_txid + 1:
        raise HdfsdError(
            f"the backup of {saved.label} ends with transaction {saved.last_txid}: use a newer one"
        )
    return TxId(txid - 1)


def stop_before_time(
    saved: SavedNamespace, read: Read, time_ms: int, sizes: Sizes = ORDINARY
) -> TxId:
    """Returns the last transaction that is known to be older than a time. An edit without a time is
    kept only if a later edit is dated before `time_ms`. Raises HdfsdError if the image is too
    new."""
    known = None
    for op, txid in transactions(saved, read):
        if (at_ms := time_of(op)) is not None:
            if at_ms >= time_ms:
                break
            known = txid
    else:
        if time_ms > saved.taken_ms:
            return saved.last_txid
    if known is not None:
        return known
    if (modified_ms := prove(saved, read, saved.image_txid, sizes).modified_ms) >= time_ms:
        raise HdfsdError(
            f"the image of {saved.label} already contains a change of {time_text(modified_ms)}:"
            " use an older backup"
        )
    return saved.image_txid


def loss(saved: SavedNamespace, read: Read, last_txid: TxId) -> Loss:
    counts: Counter[str] = Counter()
    first: list[str] = []
    for op, txid in transactions(saved, read) if last_txid < saved.last_txid else ():
        if txid > last_txid and not isinstance(op, _FRAMING) and receipt_in(op) is None:
            counts[op.NAME] += 1
            if len(first) < SHOWN and _path_of(op):
                first.append(describe(op, txid))
    return Loss(dict(counts.most_common()), tuple(first))


def time_of(op: ops.EditOp) -> int | None:
    """Returns when an edit was made, if it says so. The times of a TimesOp are a user's choice."""
    if isinstance(op, ops.TimesOp):
        return None
    return getattr(op, "timestamp", None) or getattr(op, "mtime", None) or None


def _path_of(op: ops.EditOp) -> str:
    names = ("path", "src", "trg", "snapshot_root", "dst", "snapshot_name")
    return " ".join(repr(getattr(op, name)) for name in names if hasattr(op, name))


def describe(op: ops.EditOp, txid: TxId) -> str:
    at_ms = time_of(op)
    return f"txid {txid}  {time_text(at_ms) if at_ms else '-':29}  {op.NAME} {_path_of(op)}"


def time_text(time_ms: int) -> str:
    """Formats a time as `--before-time` reads it."""
    return datetime.fromtimestamp(time_ms / 1000, UTC).isoformat(timespec="milliseconds")


# --- the deletions that a backup lists for an operator who looks for a wrong `rm` ---

_MIRROR_SNAPSHOT = re.compile(r"mirror-[0-9a-f]{8}-[0-9T.]+Z|unverified-by-mirror")
_MIRROR_RECORD = re.compile(r"\.mirror/open-in-[^/]*$")


class Deletions:
    """Keeps three lists of up to `places` deletions: the last paths, the largest paths, and the
    last snapshots. Many small deletions therefore can't displace a large one. The snapshots and
    records that a mirror deletes are ignored."""

    def __init__(self, places: int) -> None:
        self._places = places
        self._paths: deque[tuple[TxId, ops.EditOp]] = deque(maxlen=places)
        self._snapshots: deque[tuple[TxId, ops.EditOp]] = deque(maxlen=places)
        self._largest: list[tuple[int, int, TxId, ops.EditOp]] = []

    def note(self, namespace: Namespace, op: ops.EditOp, txid: TxId) -> None:
        """Looks at an edit before it is applied to the namespace."""
        if isinstance(op, ops.DeleteSnapshotOp):
            if not _MIRROR_SNAPSHOT.fullmatch(op.snapshot_name):
                self._snapshots.append((txid, op))
        elif isinstance(op, ops.DeleteOp) and not _MIRROR_RECORD.search(op.path):
            self._paths.append((txid, op))
            if (row := namespace.lookup(op.path)) >= 0:
                use = usage.of_tree(namespace, row)
                heapq.heappush(self._largest, (use.space, use.inodes, txid, op))
                if len(self._largest) > self._places:
                    heapq.heappop(self._largest)

    def chosen(self) -> list[tuple[ops.EditOp, TxId]]:
        """Returns the deletions to list, oldest first."""
        found = dict([*self._paths, *self._snapshots, *(one[2:] for one in self._largest)])
        return [(found[txid], txid) for txid in sorted(found)]
