"""Changes an image at random: its bytes, its sections, its records or the fields of a record."""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from typing import Any

from hdfsd.base.ids import ROOT_INODE_ID
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.inodes import DELETED_BLOCK_BYTES
from hdfsd.namenode.image.load import REQUIRED_SECTIONS
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.protocol.wire.messages import fsimage as pb
from simulator.ports.randomness import SimDice
from tests.campaigns.images.namespaces import weighted

SECTIONS = dict.fromkeys(sections.WRITTEN_ORDER, 1) | {
    sections.INODE: 8,
    sections.INODE_DIR: 5,
    sections.SNAPSHOT_DIFF: 8,
    sections.INODE_REFERENCE: 2,
    sections.SNAPSHOT: 3,
}
TEXTS = (b"", b"x", b"y", b"a/b", b"\xff", b"s0")
_WITH_TEXTS = (sections.ERASURE_CODING, sections.INODE, *sections.WRITTEN_ORDER[-3:])
_DIFFS = pb.SnapshotDiffSection


class Damage:
    """Each public method returns the image with one kind of damage. Use an instance only once."""

    def __init__(self, image: bytes, dice: SimDice) -> None:
        reader, self._dice = ImageReader(image, "image"), dice
        self._parts: dict[str, list[Any]] = {n: list(reader.messages(n)) for n in reader.sections}
        self._inodes = self._parts[sections.INODE][1:]
        if dice.chance(0.3):  # Hadoop writes inodes in the order of a hash table.
            dice.shuffle(self._inodes)
            self._parts[sections.INODE][1:] = self._inodes

    def _encoded(self, codec: str = sections.NO_CODEC) -> bytes:
        parts = ((name, map(_record, records)) for name, records in self._parts.items())
        return b"".join(sections.write(parts, codec=codec))

    def _section(self) -> list[Any]:
        present = {name: weight for name, weight in SECTIONS.items() if self._parts.get(name)}
        return self._parts[weighted(present, self._dice)]

    def _index_in(self, records: list[Any]) -> int:
        """Chooses a record. All types of messages are equally likely."""
        kind = self._dice.pick(list(dict.fromkeys(map(type, records))))
        if self._dice.chance(0.5):
            return self._dice.below(len(records))
        return self._dice.pick([at for at, one in enumerate(records) if type(one) is kind])

    def _changed_bytes(self, data: bytes) -> bytes:
        dice, at = self._dice, self._dice.below(len(data))
        flipped = bytes([data[at] ^ 1 << dice.below(8)])
        new = dice.pick((flipped, flipped, flipped, dice.token(1), b"", b"\xff" * 11))
        return data[:at] + new + data[at + 1 :]

    def bytes_of_file(self) -> bytes:
        image = self._encoded(self._dice.pick((sections.NO_CODEC, *sections.ZLIB_WINDOW)))
        length = self._dice.pick((4, 10, self._dice.below(len(image))))
        return image[:length] if self._dice.chance(0.3) else self._changed_bytes(image)

    def bytes_of_record(self) -> bytes:
        records = self._section()
        at = self._index_in(records)
        records[at] = self._changed_bytes(_record(records[at]))
        return self._encoded()

    def summary(self) -> bytes:
        dice = self._dice
        image = self._encoded(dice.pick((sections.NO_CODEC, sections.DEFAULT_CODEC)))
        start = len(image) - 4 - struct.unpack(">i", image[-4:])[0]
        summary = sections.Records(image, start, len(image) - 4, "").take(pb.FileSummary)
        one = dice.pick(summary.sections)
        match dice.below(5):
            case 0:
                summary.sections.remove(one)
            case 1:
                name = dice.pick((one.name, "INODE_SUB", "NEWER"))
                summary.sections.add(name=name, offset=one.offset, length=one.length)
            case 2:
                one.length = max(0, one.length + dice.pick((-9, -1, 1, 9, 1 << 20)))
            case _:
                field = dice.pick(("codec", "ondiskVersion", "layoutVersion"))
                setattr(summary, field, "other" if field == "codec" else 2)
        trailer = sections.delimited(summary)
        return image[:start] + trailer + struct.pack(">i", len(trailer))

    def record(self) -> bytes:
        """Drops, repeats or moves a record. The head of the section may agree with the result."""
        dice, records = self._dice, self._section()
        at = self._index_in(records)
        record = records[at] if dice.chance(0.4) else records.pop(at)
        if dice.chance(0.6):
            records.insert(dice.pick((at, at + 1, dice.below(len(records) + 1))), record)
        if records and isinstance(records[0], pb.INodeSection) and dice.chance(0.7):
            records[0].numInodes = len(records) - 1
        return self._encoded()

    def end_of_section(self) -> bytes:
        """Drops the last records of a section, or all after its head."""
        records = self._section()
        del records[self._dice.pick((1, self._dice.below(len(records)))) :]
        return self._encoded()

    def missing_section(self) -> bytes:
        del self._parts[self._dice.pick([*self._parts, *REQUIRED_SECTIONS])]
        return self._encoded()

    def number_of_inodes(self) -> bytes:
        self._parts[sections.INODE][0].numInodes += self._dice.pick((-1, 1, 1 << 20, 1 << 60))
        return self._encoded()

    def cycle(self) -> bytes:
        """Moves a directory into itself."""
        entries = {one.parent: one.children for one in self._parts[sections.INODE_DIR]}
        places = [(above, one) for above in entries.values() for one in above if one in entries]
        if places:
            above, directory = self._dice.pick(places)
            above.remove(directory)
            entries[directory].append(directory)
        return self._encoded()

    def field(self) -> bytes:
        dice, records = self._dice, self._section()
        record = records[self._index_in(records)]
        message, field = dice.pick(list(_fields(record)))
        others = [getattr(m, f.name) for one in records for m, f in _fields(one) if f is field]
        if field.is_repeated:
            self._change_list(getattr(message, field.name), field, others)
        elif dice.chance(0.15) or field.message_type:
            if message.HasField(field.name) or not field.message_type:
                message.ClearField(field.name)
            else:
                getattr(message, field.name).SetInParent()
        else:
            setattr(message, field.name, self._value(field, getattr(message, field.name), others))
        return self._encoded()

    def _change_list(self, values: Any, field: Any, other_lists: list[Any]) -> None:
        dice, others = self._dice, [one for found in other_lists for one in found]
        if values and dice.chance(0.3):
            del values[dice.below(len(values))]
        elif len(values) > 1 and dice.chance(0.2):
            values.reverse()
        elif not field.message_type:
            values.insert(dice.below(len(values) + 1), self._value(field, 0, others or [0]))
        elif others:
            values.add().CopyFrom(dice.pick(others))

    def _value(self, field: Any, old: Any, others: list[Any]) -> Any:
        """Returns a value that fits the field's type. Those of other records do the most harm."""
        dice = self._dice
        if field.enum_type:
            return dice.pick(field.enum_type.values).number
        if field.type == field.TYPE_BOOL:
            return not old
        if dice.chance(0.4):
            return dice.pick(others)
        if field.type in (field.TYPE_BYTES, field.TYPE_STRING):
            text = dice.pick(TEXTS)
            return text if field.type == field.TYPE_BYTES else text.decode(errors="replace")
        bits = {field.CPPTYPE_UINT64: 64, field.CPPTYPE_INT64: 63, field.CPPTYPE_UINT32: 32}
        end = 1 << bits.get(field.cpp_type, 31)
        ids = (ROOT_INODE_ID, dice.pick(self._inodes).id, dice.pick(self._inodes).id)
        limits = (DELETED_BLOCK_BYTES, end - 1, end // 2, 1 << dice.below(64))
        return dice.pick((0, 1, old + 1, old - 1, *ids, *limits)) % end

    def _all(self, name: str, kind: type) -> list[Any]:
        return [one for one in self._parts.get(name, ()) if isinstance(one, kind)]

    def wrong_inode(self) -> bytes:
        """Gives a record the id of another inode, which may be of another kind."""
        dice, kinds = (
            self._dice,
            (
                (self._inodes, "id"),
                (self._parts[sections.INODE_DIR], "parent"),
                (self._all(sections.SNAPSHOT_DIFF, _DIFFS.DiffEntry), "inodeId"),
                (self._all(sections.SNAPSHOT_DIFF, _DIFFS.DiffEntry)[-1:], "inodeId"),
                (self._parts.get(sections.INODE_REFERENCE), "referredId"),
            ),
        )
        records, field = dice.pick([kind for kind in kinds if kind[0]])
        setattr(dice.pick(records), field, dice.pick(self._inodes).id)
        return self._encoded()

    def inode(self) -> bytes:
        """Gives an inode a slash in its name, another type, or an id longer than any varint."""
        inode = self._dice.pick(self._inodes)
        match self._dice.below(3):
            case 0:
                inode.name += b"/"
            case 1:
                inode.type = inode.type % 3 + 1
            case _:
                inode.id = (1 << 64) - 1
        return self._encoded().replace(
            b"\x10" + b"\xff" * 9 + b"\x01\x1a", b"\x10" + b"\xff" * 10 + b"\x1a"
        )

    def unknown_owner(self) -> bytes:
        diffs = self._all(sections.SNAPSHOT_DIFF, _DIFFS.FileDiff)
        copies = [one.snapshotCopy for one in diffs if one.HasField("snapshotCopy")]
        own = [one.file if one.HasField("file") else one.directory for one in self._inodes]
        self._dice.pick(self._dice.pick((copies or own, own))).permission |= 1 << 60
        return self._encoded()

    def text(self) -> bytes:
        """Makes a text invalid as UTF-8."""
        texts = [
            (message, field.name)
            for record in self._parts.get(self._dice.pick(_WITH_TEXTS), ())
            for message, field in _fields(record)
            if field.type == field.TYPE_STRING and message.HasField(field.name)
        ]
        if texts:
            setattr(*self._dice.pick(texts), "a mark")
        return self._encoded().replace(b"a mark", b"a \xffark")

    def lost_child(self) -> bytes:
        """Removes a child from its directory. It is often a directory with snapshots."""
        entries = self._parts[sections.INODE_DIR]
        places = [(one.children, child) for one in entries for child in one.children]
        roots = {one.root.id for one in self._all(sections.SNAPSHOT, pb.SnapshotSection.Snapshot)}
        likely = [place for place in places if place[1] in roots]
        if places:
            children, child = self._dice.pick(self._dice.pick((likely or places, places)))
            children.remove(child)
        return self._encoded()

    def changed_symlink(self) -> bytes:
        """Lists a symlink as deleted and created, as Hadoop does after a change of its times."""
        links = {one.id: one.name for one in self._inodes if one.HasField("symlink")}
        children = {one.parent: one.children for one in self._parts[sections.INODE_DIR]}
        records, inode_id = self._parts.get(sections.SNAPSHOT_DIFF, []), 0
        for at, record in enumerate(records):
            inode_id = getattr(record, "inodeId", inode_id)
            if isinstance(record, _DIFFS.DirectoryDiff):
                for child in sorted(links.keys() & set(children.get(inode_id, ())))[:1]:
                    record.deletedINode.append(child)
                    record.createdListSize += 1
                    records.insert(at + 1, _DIFFS.CreatedListEntry(name=links[child]))
        return self._encoded()

    def deleted_while_open(self) -> bytes:
        """Gives a deleted file a writer and an open block that is newer than its snapshot."""
        records = self._parts.get(sections.SNAPSHOT_DIFF, [])
        changed = {one.inodeId for one in self._all(sections.SNAPSHOT_DIFF, _DIFFS.DiffEntry)}
        files = {one.id: one.file for one in self._inodes if one.HasField("file")}
        deleted = [
            (inode_id, diff.snapshotId)
            for diff in self._all(sections.SNAPSHOT_DIFF, _DIFFS.DirectoryDiff)
            for inode_id in diff.deletedINode
            if inode_id in files and inode_id not in changed
        ]
        if deleted:
            inode_id, snapshot_id = self._dice.pick(deleted)
            file, kind = files[inode_id], _DIFFS.DiffEntry.FILEDIFF
            length = sum(block.numBytes for block in file.blocks)
            records.append(_DIFFS.DiffEntry(type=kind, inodeId=inode_id, numOfDiff=1))
            records.append(_DIFFS.FileDiff(snapshotId=snapshot_id, fileSize=length))
            file.blocks.add(blockId=1 << 39, genStamp=1001, numBytes=0)
            file.fileUC.clientName, file.fileUC.clientMachine = "writer", "machine"
        return self._encoded()

    def longer_snapshot(self) -> bytes:
        """Gives a diff more bytes than its blocks, as if Hadoop had truncated one in place."""
        diffs = self._all(sections.SNAPSHOT_DIFF, _DIFFS.FileDiff)
        if diffs:
            self._dice.pick([one for one in diffs if one.blocks] or diffs).fileSize += 1 << 20
        return self._encoded()

    def deleted_block(self) -> bytes:
        """Gives a block the length with which Hadoop marks the blocks that it deletes."""
        lists = [one.file.blocks for one in self._inodes]
        lists += [one.blocks for one in self._all(sections.SNAPSHOT_DIFF, _DIFFS.FileDiff)]
        if blocks := [block for found in lists for block in found]:
            self._dice.pick(blocks).numBytes = DELETED_BLOCK_BYTES
        return self._encoded()

    def second_parent(self) -> bytes:
        """Lists an inode or a reference in one more directory, or in another one."""
        dice, entries = self._dice, self._parts[sections.INODE_DIR]
        diffs = self._all(sections.SNAPSHOT_DIFF, _DIFFS.DirectoryDiff)
        lists = [(one.children, one.refChildren) for one in entries]
        lists += [(one.deletedINode, one.deletedINodeRef) for one in diffs]
        filled = [(kind, pair[kind]) for pair in lists for kind in (0, 1) if pair[kind]]
        if filled:
            kind, source = dice.pick(filled)
            at = dice.below(len(source))
            value = source[at] if dice.chance(0.6) else source.pop(at)
            dice.pick(lists)[kind].append(value)
        return self._encoded()


def _record(record: Any) -> bytes:
    if isinstance(record, bytes):
        return record
    data = record.SerializePartialToString()
    size, head = len(data), bytearray()
    while size > 0x7F:
        head.append(size & 0x7F | 0x80)
        size >>= 7
    return bytes((*head, size)) + data


def _fields(message: Any) -> Iterator[tuple[Any, Any]]:
    """Yields the fields of a message and of those inside it, each with its message."""
    for field in message.DESCRIPTOR.fields:
        yield message, field
        if field.message_type and field.is_repeated:
            for inner in getattr(message, field.name)[:2]:
                yield from _fields(inner)
        elif field.message_type and message.HasField(field.name):
            yield from _fields(getattr(message, field.name))


KINDS: dict[Callable[[Damage], bytes], int] = {
    Damage.bytes_of_file: 1,
    Damage.bytes_of_record: 3,
    Damage.summary: 2,
    Damage.record: 4,
    Damage.end_of_section: 2,
    Damage.missing_section: 2,
    Damage.number_of_inodes: 2,
    Damage.cycle: 1,
    Damage.field: 12,
    Damage.wrong_inode: 8,
    Damage.inode: 4,
    Damage.unknown_owner: 4,
    Damage.text: 1,
    Damage.lost_child: 3,
    Damage.changed_symlink: 1,
    Damage.deleted_while_open: 4,
    Damage.longer_snapshot: 1,
    Damage.deleted_block: 1,
    Damage.second_parent: 3,
}
