"""Core. Keeps the extension away from a namespace with a setting that it does not know (D19).

The extension restates some rules of `namespace`. A new setting for such a rule would be ignored
there, so the extension lists the settings that it knows (native/src/namenode/settings.rs).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from typing import Any

from hdfsd.base import native
from hdfsd.base.config.settings.namespace import Limits

_last: tuple[Limits | None, bool] = None, False
"""The settings that were judged last, and the result. They change only by a reconfiguration."""


def may_use_extension(limits: Limits) -> bool:
    """Returns whether the extension exists, and knows every setting that was changed."""
    global _last
    if not native.AVAILABLE:
        return False
    if _last[0] is not limits:
        _last = limits, not any(_unknown_changes(limits, type(limits)()))
    return _last[1]


def _unknown_changes(settings: Any, defaults: Any, prefix: str = "") -> Iterator[str]:
    for field in fields(settings):
        value, default = getattr(settings, field.name), getattr(defaults, field.name)
        if (
            value != default
            and (name := prefix + field.name) not in native.extension.KNOWN_SETTINGS
        ):
            yield from (
                _unknown_changes(value, default, f"{name}.") if is_dataclass(value) else [name]
            )
