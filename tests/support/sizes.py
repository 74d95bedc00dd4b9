"""Changes the default sizes, for tests whose namespaces are made without their settings."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict
from typing import Protocol

from hdfsd.config.sizes import ORDINARY


class SetSizes(Protocol):
    """The type of the fixture `set_sizes`."""

    def __call__(self, **sizes: int) -> None: ...


@contextmanager
def default_sizes(**sizes: int) -> Iterator[None]:
    """Changes the sizes of everything that uses the default ones, also if it exists already."""
    before = asdict(ORDINARY)
    _assign(sizes)
    try:
        yield
    finally:
        _assign(before)


def _assign(sizes: dict[str, int]) -> None:
    for name, value in sizes.items():
        object.__setattr__(ORDINARY, name, value)  # The class is frozen.
