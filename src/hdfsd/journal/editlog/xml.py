"""Core. Converts ops to and from the XML of Hadoop's offline edits viewer (`oev -p xml`).

The output equals Hadoop's byte for byte (the toXml and fromXml methods of FSEditLogOp), except that
OP_ADD also shows its extended attributes and storage policy. Hadoop's reader ignores them, and so
loses the key of an encrypted file. Unlike that reader, this one also restores a truncation within a
block, a key without its bytes, a rename without options, and the two old quota ops.
"""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.ops import OP_CLASSES, EditOp
from hdfsd.journal.editlog.xml_fields import (
    INDENT,
    TYPES,
    Element,
    escape,
    leaf,
    nested,
    number,
    optional,
    parts,
)
from hdfsd.journal.editlog.xml_records import BadXml, OpRecord

_TXID = number("TXID")


def document_start(layout_version: int) -> str:
    """Returns the document up to the first record."""
    return (
        '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>\n'
        f"<EDITS>\n{INDENT}<EDITS_VERSION>{layout_version}</EDITS_VERSION>\n"
    )


def document_record(op: EditOp, txid: int) -> str:
    """Returns one record with its indentation in the document."""
    return "".join(f"{INDENT}{line}\n" for line in record(op, txid))


def document_end(error: str | None = None) -> str:
    """Returns the end of the document. With an error, the XML is not well-formed, as in Hadoop."""
    return "</EDITS>\n" if error is None else f"</EDITS><ERROR>{escape(error)}</ERROR>\n"


def record(op: EditOp, txid: int) -> Iterator[str]:
    """Yields the lines of one RECORD element."""
    data = _TXID.write(txid) + _CONTENTS[op.NAME].write(op)
    yield from nested("RECORD", leaf("OPCODE", op.NAME) + nested("DATA", data))


def read_op(record: OpRecord) -> tuple[EditOp, TxId]:
    """Returns the op of one record and its txid. Raises BadXml."""
    content = _CONTENTS.get(record.opcode)
    if content is None:
        raise BadXml(f"unknown opcode {record.opcode!r}")
    txid = _TXID.read(record.data)
    return content.read(record.data), TxId(txid)


def _content(kind: type[EditOp]) -> Element:
    """Derives the content of an op's DATA element, after the txid, from the op's declaration."""
    elements = {}
    for name, form in kind.FORMS.items():
        make = TYPES[form.type]
        element = make if isinstance(make, Element) else make(form.tag)
        if form.is_extra:
            element = optional(form.tag, element, form.missing, omitted=(form.missing,))
        elif form.optional:
            element = optional(form.tag, element, form.missing)
        elements[name] = element
    return parts(kind, elements, kind.XML_ORDER)


_CONTENTS = {kind.NAME: _content(kind) for kind in OP_CLASSES}
