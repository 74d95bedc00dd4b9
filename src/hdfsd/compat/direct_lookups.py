"""Adapter. The retired shortcut for look-ups. It always declines, so the proxy makes each call."""

from __future__ import annotations

from typing import Any, NamedTuple

LOOKUPS = ("getFileInfo", "getListing", "getBlockLocations")
CALLS_MIN = 8
PATIENCE_S = 0.25
REST_S = 10.0
RECEIVE_BYTES = 1 << 16


class Detached(NamedTuple):
    address: Any
    socket: Any
    core: Any
    wrapped: Any


def decline(*arguments: object, **options: object) -> None:
    """Returns None, which callers of the shortcut had to expect at any time."""


class DirectLookups:
    __init__ = note_answer = call = close = decline
