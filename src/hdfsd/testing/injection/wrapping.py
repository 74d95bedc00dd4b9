"""Adapter. Replaces a method of a class with a function that may call the original."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

Wrapper = Callable[..., Any]


def around(owner: type, name: str) -> Callable[[Wrapper], Wrapper]:
    """Returns a decorator. The decorated function gets the original method, then its arguments."""
    original = getattr(owner, name)

    def install(wrapper: Wrapper) -> Wrapper:
        setattr(owner, name, lambda *arguments, **options: wrapper(original, *arguments, **options))
        return wrapper

    return install
