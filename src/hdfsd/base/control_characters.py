"""Data. Makes control characters visible, so that a terminal shows a user's text as text."""

from __future__ import annotations

import re

CONTROL = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
"""Matches the C0 and C1 controls except tab and line feed, Unicode's line breaks, and changes of
the text direction."""


def escape_controls(text: str) -> str:
    """Writes each control character as in Python (`\\x1b`, `\\r`). Tabs and line breaks stay."""
    lines = text.replace("\r\n", "\n")
    return CONTROL.sub(lambda found: found[0].encode("unicode_escape").decode(), lines)


def one_line(text: str) -> str:
    """Works like `escape_controls`, and also escapes line breaks."""
    return escape_controls(text.replace("\n", "\\n"))
