"""Core. Builds an image from its XML: `oiv -p ReverseXML` (Hadoop's OfflineImageReconstructor).

Unlike Hadoop's tool, it reads every document that `oiv -p XML` writes: images without snapshots,
with cache pools, with several snapshottable directories, and names with any character.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator

from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION
from hdfsd.journal.editlog.xml_records import BadXml, XmlElement
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.packing import StringNumbers
from hdfsd.namenode.image.sections import ONDISK_VERSION, delimited
from hdfsd.namenode.image.string_table import string_records
from hdfsd.namenode.image.viewer import xml_diffs
from hdfsd.namenode.image.viewer.xml_document import ImageDocument, Item
from hdfsd.namenode.image.viewer.xml_elements import INT32, value_of
from hdfsd.namenode.image.viewer.xml_sections import SECTIONS, Section
from hdfsd.protocol.wire.messages import EncodeError, Message

NEEDED = ("NameSection", "INodeSection", "INodeDirectorySection")


def image(pieces: Iterable[bytes], where: str) -> Iterator[bytes]:
    """Yields the image in chunks. Raises CorruptData with the line of the document that is
    wrong."""
    document = ImageDocument(where)
    return sections.write(_Reader(document, document.items(pieces)).sections())


class _Reader:
    def __init__(self, document: ImageDocument, items: Iterator[Item]) -> None:
        self._document = document
        self._items = items
        self._strings = StringNumbers()
        self._line = 1

    def sections(self) -> Iterator[tuple[str, Iterator[bytes]]]:
        """Yields (name, records) of each section, as `sections.write` takes them."""
        try:
            yield from self._sections()
        except (BadXml, EncodeError, UnicodeError) as error:
            raise self._document.damage(str(error), self._line) from error

    def _sections(self) -> Iterator[tuple[str, Iterator[bytes]]]:
        self._version()
        seen: set[str] = set()
        for item in self._items:
            self._line = item.line
            section = SECTIONS.get(item.section)
            if section is None or item.section in seen:
                raise BadXml(f"unknown or duplicate section <{item.section}>")
            seen.add(item.section)
            yield section.name, self._guarded(item, section)
        missing = [tag for tag in NEEDED if tag not in seen]
        if missing:
            raise BadXml(f"the document has no <{missing[0]}>")
        yield sections.STRING_TABLE, string_records(self._strings)

    def _version(self) -> None:
        """Checks the versions. Versions other than ours are refused, as in Hadoop, because their
        XML lacks fields that the image needs."""
        version = XmlElement()
        for item in self._items:
            self._line = item.line
            if item.section != "version":
                raise BadXml(f"<version> must come first, not <{item.section}>")
            if item.element is None:
                break
            version.add(item.tag, item.element)
        for tag, supported in (
            ("onDiskVersion", ONDISK_VERSION),
            ("layoutVersion", NAMENODE_LAYOUT_VERSION),
        ):
            found = value_of(tag, version.text(tag), INT32)
            if found != supported:
                raise BadXml(f"<{tag}> is {found}; only {supported} can be written")

    def _guarded(self, first: Item, section: Section) -> Iterator[bytes]:
        """Yields a section's records and reports errors as CorruptData. They are raised while
        `sections.write` consumes the records, so `sections` can't catch them."""
        try:
            yield from self._records(first, section)
        except (BadXml, EncodeError, UnicodeError) as error:
            raise self._document.damage(f"<{first.section}>: {error}", self._line) from error

    def _content(self, first: Item) -> Iterator[tuple[str, XmlElement]]:
        """Yields the elements of a section up to its end."""
        item: Item | None = first
        while item is not None and item.element is not None:
            self._line = item.line
            yield item.tag, item.element
            item = next(self._items, None)

    def _records(self, first: Item, section: Section) -> Iterator[bytes]:
        if section.name == sections.SNAPSHOT_DIFF:
            for tag, element in self._content(first):
                yield from xml_diffs.entry_records(tag, element, self._strings)
            return
        order = {record.tag: place for place, record in enumerate(section.records)}
        counts: Counter[str] = Counter()
        head = XmlElement()
        head_message: Message | None = None
        last = 0
        for tag, element in self._content(first):
            place = order.get(tag)
            if place is None and head_message is None and section.head is not None:
                head.add(tag, element)
                continue
            if place is None or place < last:
                raise BadXml(f"<{tag}> is unknown or in the wrong place")
            if head_message is None and section.head is not None:
                head_message = self._head(section, head)
                yield delimited(head_message)
            last = place
            record = section.records[place]
            message = record.kind()
            record.fields.read(element, message, self._strings)
            counts[tag] += 1
            yield delimited(message)
        if head_message is None and section.head is not None:
            head_message = self._head(section, head)
            yield delimited(head_message)
        for record in section.records:
            if record.counted_by is not None:
                expected = getattr(head_message, record.counted_by)
                if expected != counts[record.tag]:
                    raise BadXml(
                        f"{counts[record.tag]} elements <{record.tag}>, but {expected} announced"
                    )

    def _head(self, section: Section, node: XmlElement) -> Message:
        assert section.head is not None
        message = section.head()
        section.head_fields.read(node, message, self._strings)
        return message
