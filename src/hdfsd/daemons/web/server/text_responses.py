"""Driver. Plain-text responses of all daemons."""

from __future__ import annotations

from hdfsd.base.ports.http import HttpResponse

TEXT = {"Content-Type": "text/plain;charset=utf-8"}

OPTIONS = HttpResponse(200, {"Allow": "GET, HEAD, OPTIONS"})
"""The answer to OPTIONS, which Hadoop's clients send first to find out how to authenticate."""


def text(status: int, message: str) -> HttpResponse:
    return HttpResponse(status, TEXT, message.encode())


def text_with_reason(status: int, message: str) -> HttpResponse:
    """Returns a text response that also has the message in its status line, because Hadoop's
    daemons report only that line."""
    reason = " ".join(message.split())[:500] or None
    return HttpResponse(status, TEXT, message.encode(), reason)
