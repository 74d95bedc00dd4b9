"""Adapter. A function of `image.columns.encode` that hdfsd itself no longer calls."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.image.columns.decode import Positions
from hdfsd.image.columns.encode import Part, joined, number, size_of, text


def compose(
    before: Sequence[Part], texts: Sequence[bytes], after: Sequence[Part]
) -> tuple[bytes, Positions]:
    """Builds length-delimited messages, each from fields, a text and more fields. Returns the
    joined messages and their sizes."""
    parts = [*before, text(texts), *after]
    return joined([*number(size_of(parts)), *parts])
