"""Core. Caches the results of a pure function whose arguments a client can make large."""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache, wraps
from typing import Any, cast

ENTRIES_MAX = 1024
CHARS_MAX = 2 << 20


def sized_cache[F: Callable[..., Any]](function: F) -> F:
    """Works like `lru_cache` for positional arguments, but starts afresh when the added arguments
    have reached CHARS_MAX characters. Only a miss measures them, so a hit costs nothing extra."""
    chars = 0

    @lru_cache(ENTRIES_MAX)
    @wraps(function)
    def cached(*arguments: object) -> object:
        nonlocal chars
        result = function(*arguments)
        if chars >= CHARS_MAX:
            cached.cache_clear()
            chars = 0
        chars += len(repr(arguments))
        return result

    return cast("F", cached)
