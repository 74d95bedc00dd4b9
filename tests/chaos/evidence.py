"""Adapter. Reads the journals after a run: which calls were logged, and do the copies agree?"""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from pathlib import Path

from hdfsd.journal.editlog.codec import iter_ops
from hdfsd.journal.editlog.files import parse_segment
from hdfsd.journal.editlog.receipts import CallReader, Outcome
from hdfsd.journal.editlog.segment import read_header

Copies = dict[str, dict[str, list[Path]]]
"""Segment name → digest of the content → files."""


def finalized_copies(journal_dirs: Iterator[Path]) -> Copies:
    """The copies of every finalized segment."""
    found: Copies = {}
    for directory in journal_dirs:
        for path in sorted(directory.glob("*/current/edits_*-*")):
            segment = parse_segment(path.name)
            if segment is None or segment.last_txid is None:
                continue
            digest = hashlib.sha256(path.read_bytes()).hexdigest()
            found.setdefault(path.name, {}).setdefault(digest, []).append(path)
    return found


def logged_calls(copies: Copies) -> Iterator[tuple[str, int]]:
    """(client id and call id, txid) of each logged call that carries them."""
    for name in sorted(copies):
        path = next(iter(copies[name].values()))[0]
        data = path.read_bytes()
        layout_version, offset = read_header(data, str(path))
        calls = CallReader()
        for op, txid in iter_ops(data, layout_version, offset, str(path)):
            call = calls.completed_by(op, txid)
            if call is not None and call.outcome is Outcome.CHANGED:
                yield f"{call.client_id.hex()}/{call.call_id}", int(txid)
