"""Data. Marks partially implemented handlers; docs/reference/coverage.md is generated from these
marks."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

_MARK = "__hdfsd_missing__"


def partial[F: Callable[..., Any]](missing: str) -> Callable[[F], F]:
    """Marks a handler with what it lacks: `@partial("storage policies are ignored")`."""

    def mark(handler: F) -> F:
        setattr(handler, _MARK, missing)
        return handler

    return mark


def missing_of(handler: Callable[..., Any]) -> str | None:
    """Returns the missing part of a handler, or None if it is complete."""
    missing: str | None = getattr(handler, _MARK, None)
    return missing
