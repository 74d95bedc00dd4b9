"""Data. The optional extension in Rust (D19). Use `native.extension` only if `native.AVAILABLE`."""

from __future__ import annotations

__all__ = ["AVAILABLE", "WHY_MISSING", "describe", "extension", "turn_off"]

WHY_MISSING = ""
try:
    import hdfsd.base._native as extension
except ModuleNotFoundError:
    WHY_MISSING = "this installation was built without a Rust compiler"
except ImportError as error:
    WHY_MISSING = str(error)

AVAILABLE = not WHY_MISSING


def turn_off() -> None:
    """Turns the extension off for this process. Call this before the process starts its work."""
    global AVAILABLE, WHY_MISSING
    AVAILABLE, WHY_MISSING = False, WHY_MISSING or "the plain rules are in use"


def describe() -> str:
    if AVAILABLE:
        return "Native extension: present"
    return f"Native extension: missing, so daemons are slower ({WHY_MISSING})"
