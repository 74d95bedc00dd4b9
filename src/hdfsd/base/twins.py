"""Core. Marks the functions whose rule the extension or a batch restates (D19).

The gate compares both on varied input, and fails unless that takes every branch of a marked
function. So a new rule there has to be added to the twin too, or make it decline.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

F = TypeVar("F", bound=Callable[..., object])

TWINS: dict[Callable[..., object], tuple[str, ...]] = {}
"""The twins of each marked function that has been imported."""


def restated_in(*twins: str) -> Callable[[F], F]:
    """Marks a function, and leaves it unchanged. A twin in native/src/namenode is named like
    "writes::rename", one elsewhere like "rpc::client::next_reply" or "crate::frames::valid_frame",
    and a twin in Python by its dotted name below `hdfsd`."""

    def mark(function: F) -> F:
        TWINS[function] = (*twins, *TWINS.get(function, ()))
        return function

    return mark
