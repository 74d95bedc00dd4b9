"""Core. The membership of a quorum journal, and its form on the wire and on disk
(docs/contributors/journal-membership.md)."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import Any

from hdfsd.base.config.nameservices import JOURNAL_SIZE_MAX
from hdfsd.base.errors import IllegalArgument
from hdfsd.base.ids import Address, Epoch, StorageInfo
from hdfsd.protocol.wire.attachments import (
    NAMESPACE,
    details_in,
    field_in,
    json_in,
    with_details,
    with_field,
    with_json,
)
from hdfsd.protocol.wire.messages import Message

WRITER_SILENCE = "writer_silent_ms"
"""The detail of an answer to isFormatted or newEpoch that says how long the journal has not heard a
writer."""
WRITER_CONNECTED = "writer_connected"
"""The detail of an answer to newEpoch that says whether a segment's writer is still connected."""
LAST_TXID = "last_txid"
"""The detail of an answer to isFormatted that names the journal's last transaction. It is 0 if the
journal has diverged."""
RESTARTED = "restarted"
"""The detail of an answer to getJournalState that says that no writer has started a segment since
the journal was loaded. Its directory may have been put back to an older copy (Q10)."""
CONFIRMED_TXID = "confirmed_txid"
"""The detail of a manifest that has the committed txid again, but only if the JournalNode got it
from a writer. A value from its file may be damaged."""
MISSES_JOURNALS = "misses_journals"
"""The detail of an active NameNode's status that says that the journals do not confirm it."""
OUTDATED = "the writer knows an outdated set of JournalNodes"
"""The words in a refusal after which a writer looks for a newer record."""


@dataclass(frozen=True, slots=True)
class Membership:
    """The JournalNodes of a journal. Version 0 is the list of a site file, which is not stored."""

    members: tuple[Address, ...]
    target: tuple[Address, ...] = ()
    """The members after an unfinished change; empty if the membership is stable."""
    is_joint: bool = False
    version: int = 0
    epoch: int = 0

    @property
    def rank(self) -> tuple[int, int]:
        return self.epoch, self.version

    @property
    def quorums(self) -> tuple[tuple[Address, ...], ...]:
        """The sets of which a decision needs a majority each."""
        return (self.members, self.target) if self.is_joint else (self.members,)

    @property
    def joining(self) -> tuple[Address, ...]:
        return tuple(node for node in self.target if node not in self.members)

    @property
    def voters(self) -> tuple[Address, ...]:
        return self.members + self.joining if self.is_joint else self.members

    def begun(self, target: tuple[Address, ...]) -> Membership:
        return replace(self, target=target, version=self.version + 1)

    def joint(self) -> Membership:
        return replace(self, is_joint=True, version=self.version + 1)

    def ended(self) -> Membership:
        """Returns the stable record that finishes a joint change, or undoes any other (M4)."""
        members = self.target if self.is_joint else self.members
        return Membership(members, version=self.version + 1, epoch=self.epoch)

    def in_epoch(self, epoch: Epoch) -> Membership:
        return replace(self, epoch=epoch)

    def describe(self) -> str:
        change = f", changing to {listed(self.target)}" if self.target else ""
        return f"{listed(self.members)}{change}"

    def uri(self, journal_id: str) -> str:
        return f"qjournal://{listed(self.members)}/{journal_id}"

    def mismatch(self, configured: Collection[Address], journal_id: str) -> str:
        """Returns why a site file's JournalNodes are not the stable members, or "" if they are."""
        if self.target:
            return f"a change of the JournalNodes is unfinished ({self.describe()})"
        if set(self.members) != set(configured):
            return f"dfs.namenode.shared.edits.dir is outdated: set it to {self.uri(journal_id)}"
        return ""

    def as_json(self) -> dict[str, Any]:
        return {
            "members": [str(node) for node in self.members],
            "target": [str(node) for node in self.target],
            "joint": self.is_joint,
            "version": self.version,
            "epoch": self.epoch,
        }

    @classmethod
    def from_json(cls, data: Any) -> Membership:
        """Reads the result of `as_json`. Raises IllegalArgument."""
        try:
            members, target = (tuple(map(Address.parse, data[k])) for k in ("members", "target"))
            found = cls(members, target, data["joint"], data["version"], data["epoch"])
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            raise IllegalArgument(f"invalid membership of a journal: {error!r}") from None
        are_sets = all(nodes and len(set(nodes)) == len(nodes) for nodes in found.quorums)
        if not are_sets or not all(type(n) is int and 0 <= n < 2**63 for n in found.rank):
            raise IllegalArgument(f"invalid membership of a journal: {found.describe()[:200]}")
        return found


@dataclass(frozen=True, slots=True)
class NodeStatus:
    """The facts about one JournalNode that decide whether it can take part in a change."""

    process: str = ""
    """A random name of the JournalNode's process."""
    name: str = ""
    """The JournalNode's own address according to its stored membership record, or "" if it has
    none."""
    namespace: str = ""
    """The journal's `namespace_of`; empty if it is not formatted."""
    has_edits: bool = False
    is_learning: bool = False
    is_upgraded: bool = False
    """Whether the journal has directories of an upgrade that is not finalized."""
    journal_era: int | None = None
    """The era of the journal's epochs, which shows whether it has missed a rewind (Q8)."""


@dataclass(frozen=True, slots=True)
class JournalSize:
    """The number of JournalNodes behind a shared name. Each value is 0 if it is unknown."""

    stored: int = 0
    """The number that a JournalNode has stored, or that a writer asks it to store."""
    declared: int = 0
    """The number in the sender's site file."""


def namespace_of(storage: StorageInfo) -> str:
    return f"{storage.namespace_id} of cluster {storage.cluster_id}"


def cluster_of(storage: StorageInfo) -> tuple[int, str, int]:
    """Returns the values in which all copies of one journal agree; their layouts may differ."""
    return storage.namespace_id, storage.cluster_id, storage.ctime_ms


def join_refusal(status: NodeStatus, record: Membership, storage: StorageInfo) -> str:
    """Returns why a JournalNode must not be formatted to join, or "" if it may be (M7)."""
    if status.namespace not in ("", namespace_of(storage)):
        return f"its journal belongs to namespace {status.namespace}"
    if status.name in map(str, record.members):
        return f"it is the member {status.name} under another address"
    if status.is_upgraded or (not status.name and (status.namespace or status.has_edits)):
        return "its journal is not empty: stop it, move its journal directory away, and start it"
    return ""


def listed(nodes: tuple[Address, ...]) -> str:
    return ";".join(map(str, nodes))


def newest(*records: Membership | None) -> Membership | None:
    """Returns the record with the highest rank, or None if there is no record."""
    return max(filter(None, records), key=lambda record: record.rank, default=None)


def attach[M: Message](
    message: M, record: Membership | None, details: Mapping[str, Any] | None = None
) -> M:
    """Adds a membership record and details to a message, and returns the message. Details are named
    values in a field that Hadoop ignores. A record of version 0 is left out."""
    if record is not None and record.version:
        with_json(message, "record", record.as_json())
    return with_details(message, details)


def record_in(message: Message) -> Membership | None:
    """Returns the record that is attached to a message. Raises IllegalArgument."""
    data = json_in(message, "record")
    return None if data is None else Membership.from_json(data)


def storage_in(answer: Message) -> StorageInfo | None:
    """Returns the storage that a daemon names in its answer, or None if it is Hadoop's."""
    text = details_in(answer).get(NAMESPACE)
    return StorageInfo.parse_colon_form(text) if isinstance(text, str) else None


OWN_IDENTITY = re.compile("[0-9a-f]{16}")
"""The identity that a JournalNode reports. Hadoop's are known only by their addresses."""
SOURCE_PARAMETER = "source"
"""The parameter of a recovery's URL with the identity of the JournalNode that has the copy."""


def with_identity[M: Message](message: M, identity: str) -> M:
    """Adds the identity of the JournalNode to its answer, and returns the answer."""
    if identity:
        with_field(message, "identity", identity.encode())
    return message


def identity_in(answer: Message) -> str:
    """Returns the identity of the JournalNode that has answered, or "" if it is Hadoop's."""
    return (field_in(answer, "identity") or b"").decode(errors="replace")


def with_size[M: Message](message: M, size: JournalSize | None) -> M:
    if size is not None:
        with_json(message, "size", {"stored": size.stored, "declared": size.declared})
    return message


def size_in(message: Message) -> JournalSize | None:
    """Returns the size that is attached to a message. Raises IllegalArgument."""
    if (data := json_in(message, "size")) is None:
        return None
    numbers = data.get("stored", 0), data.get("declared", 0)
    if not all(type(number) is int and 0 <= number <= JOURNAL_SIZE_MAX for number in numbers):
        raise IllegalArgument(f"invalid size of a journal: {str(data)[:200]}")
    return JournalSize(*numbers)
