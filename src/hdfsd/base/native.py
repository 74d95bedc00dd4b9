"""Data. The optional extension in Rust (D19). Use `native.extension` only if `native.AVAILABLE`."""

from __future__ import annotations

__all__ = ["AVAILABLE", "WHY_MISSING", "extension"]

WHY_MISSING = ""
try:
    import hdfsd.base._native as extension
except ModuleNotFoundError:
    WHY_MISSING = "this installation was built without a Rust compiler"
except ImportError as error:
    WHY_MISSING = str(error)

AVAILABLE = not WHY_MISSING
