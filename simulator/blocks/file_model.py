"""Driver. What clients were promised about a file, and the judgement of what they read (P11)."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field


@dataclass(eq=False, slots=True)
class Damage:
    """What faults have done to the replicas of one inode, and of its snapshots."""

    is_torn: bool = False
    """A power failure or a failed sync has taken bytes that were not synced from some replica."""
    is_hurt: bool = False
    """A fault of a disk has destroyed some replica."""
    may_shrink: bool = False
    """A torn replica was of a block under construction, so a recovery may settle on it."""
    may_vanish: bool = False
    """A replica under construction has a flipped bit and a second fault. If both are in one
    chunk, it may seem torn, and a recovery that reaches no other DataNode settles on it."""
    is_lost: bool = False
    """After such faults, some block has no good replica left."""
    has_torn_finished_block: bool = False
    """A torn replica had been finalized without a sync."""
    has_lost_volume: bool = False
    """A replica has gone with its volume. Unlike a damaged one, it leaves no sign of its bytes."""


@dataclass(eq=False, slots=True)
class FileModel:
    """One path, in the current tree or in a snapshot."""

    path: str
    damage: Damage
    content: bytearray = field(default_factory=bytearray)
    """Everything that was passed to a writer and has not been cut off."""
    flushed: int = 0
    """The bytes that were acknowledged by a flush or a close."""
    synced: int = 0
    """The bytes that must also survive power failures."""
    closed_length: int = 0
    """The bytes that the NameNode has known of since the last close."""
    is_closed: bool = False
    truncating_to: int | None = None
    """The length that an acknowledged truncation has to end with."""
    is_prefix: bool = False
    """Whether the file may show more than `content`, as the snapshot of an open file does."""
    is_deleted: bool = False
    cuts: list[int] = field(default_factory=list)
    """The lengths to which the file was cut; the bytes after them may have been written anew."""
    final_bytes: Callable[[], bytearray] = bytearray
    """Returns the synced bytes that a snapshot must have once its file is no longer written."""

    @property
    def required(self) -> int:
        """Returns the number of bytes that a reader must get, unless it gets an error."""
        if self.damage.may_vanish or (self.damage.is_lost and self.damage.has_lost_volume):
            return 0
        return self.synced if self.damage.is_lost or self.damage.may_shrink else self.flushed

    def allow_cut(self, length: int) -> None:
        """Records a truncation before it is requested, because readers may see it at once."""
        self.cuts.append(length)
        self.flushed, self.synced = min(self.flushed, length), min(self.synced, length)
        self.closed_length = min(self.closed_length, length)

    def close_at(self, length: int) -> str:
        """Accepts the length of the closed file, or returns what is wrong with it."""
        if length < self.required:
            return f"{self.path} was closed with {length} of {self.required} acknowledged bytes"
        if length > len(self.content) or self.truncating_to not in (None, length):
            wanted = len(self.content) if self.truncating_to is None else self.truncating_to
            return f"{self.path} was closed with {length} bytes instead of {wanted}"
        if length < len(self.content):
            self.allow_cut(length)
            del self.content[length:]
        self.flushed = self.closed_length = length
        self.is_closed, self.truncating_to = True, None
        self.damage.may_shrink = self.damage.may_vanish = False
        return ""

    def snapshot(self, path: str) -> FileModel:
        """Returns the model of this file in a snapshot that is taken now."""
        length = self.closed_length
        if self.damage.may_shrink or self.damage.may_vanish:
            length = min(length, self.required)
        synced, cuts_before = self.content[: min(self.synced, self.required)], len(self.cuts)
        return FileModel(
            path,
            self.damage,
            self.content[:length],
            flushed=length,
            synced=min(self.synced, length),
            is_closed=True,
            is_prefix=not self.is_closed,
            final_bytes=lambda: synced[: min(self.cuts[cuts_before:], default=None)],
        )

    def stop_growing(self) -> None:
        """Records that the file of this snapshot has been closed or recovered."""
        if len(final := self.final_bytes()) > len(self.content):
            self.content, self.flushed, self.synced = final, len(final), len(final)


class Reading:
    """One read of a whole file, which begins now."""

    def __init__(self, file: FileModel) -> None:
        self._file = file
        self._required = file.required
        self._cuts_before = len(file.cuts)

    def fault_in(self, data: bytes, *, is_complete: bool) -> str:
        """Returns what is wrong with the bytes that were read. `is_complete`: no error followed."""
        file = self._file
        cuts = file.cuts[self._cuts_before :]
        compared = min([len(file.content) if file.is_prefix else len(data), *cuts])
        if data[:compared] != file.content[: min(compared, len(data))]:
            return f"{len(data)} bytes of {file.path} differ from the {len(file.content)} written"
        required = min(self._required, file.required, *cuts)
        if is_complete and len(data) < required:
            return f"a reader got {len(data)} of {required} acknowledged bytes of {file.path}"
        return ""
