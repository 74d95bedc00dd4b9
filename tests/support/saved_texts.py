"""Data. A text as editors on other systems save it."""

from __future__ import annotations

SAVED_FORMS = [
    ("utf-8", "", "\r"),
    ("utf-8", "\ufeff", "\r\n"),
    ("utf-16-le", "\ufeff", "\r\n"),
    ("utf-16-be", "\ufeff", "\r"),
]
"""Encoding, byte order mark and line end."""


def saved(document: bytes, form: tuple[str, str, str]) -> bytes:
    """Converts a document in UTF-8 with line feeds. Its XML declaration stays as it is."""
    encoding, mark, line_end = form
    return (mark + document.decode().replace("\n", line_end)).encode(encoding)
