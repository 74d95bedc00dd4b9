"""Data. The Hadoop features that hdfsd lacks and the calls that need them, for the text of a
refusal."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

FEATURES: Mapping[str, str] = MappingProxyType(
    {
        "the legacy local block reader": "getBlockLocalPathInfo",
    }
)
"""The calls of RPC, WebHDFS and the data port that need each feature."""

_FEATURE_OF = {name: feature for feature, names in FEATURES.items() for name in names.split()}


def is_missing(name: str) -> bool:
    """Returns whether a call needs one of the missing features."""
    return name in _FEATURE_OF


def refusal(name: str) -> str:
    """Returns the message that a call is not implemented, with the feature that it needs."""
    feature = _FEATURE_OF.get(name)
    what = f"{name} needs {feature}, which" if feature else name
    return f"{what} is not implemented in hdfsd; see docs/reference/coverage.md"
