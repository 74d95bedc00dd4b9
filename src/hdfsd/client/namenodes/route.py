"""Core. Decides which NameNodes get the next attempt of a call, given the results of earlier calls.

Source: Hadoop's ConfiguredFailoverProxyProvider and RequestHedgingProxyProvider. Numbers are
indexes in the list of NameNodes. Calls overlap: a late failure of a NameNode that is no longer used
changes nothing.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol


class NameNodeRoute(Protocol):
    @property
    def first(self) -> int:
        """Returns the NameNode that is called first: the last one that answered."""
        ...

    def targets(self) -> Sequence[int]:
        """Returns the NameNodes that get the next attempt of a call, all at once."""
        ...

    def answered(self, index: int) -> None:
        """Records that this NameNode accepted a call."""
        ...

    def prefer(self, index: int) -> None:
        """Records that this NameNode has said that it is active."""
        ...

    def failed(self, targets: Sequence[int]) -> None:
        """Records that none of the NameNodes in `targets` accepted the call."""
        ...


class FailoverRoute:
    """Asks one NameNode at a time, and the next one if it is not active."""

    def __init__(self, count: int) -> None:
        self._count = count
        self.first = 0

    def targets(self) -> Sequence[int]:
        return (self.first,)

    def answered(self, index: int) -> None:
        """Does nothing, because this NameNode is already in use."""

    def prefer(self, index: int) -> None:
        self.first = index

    def failed(self, targets: Sequence[int]) -> None:
        if self.first in targets:
            self.first = (self.first + 1) % self._count


class HedgedRoute:
    """Asks all NameNodes at once, then only the first that answers, until it fails; then all others
    at once and, if none of them is active, all again."""

    def __init__(self, count: int) -> None:
        self._count = count
        self._chosen: int | None = None
        self._excluded: int | None = None

    @property
    def first(self) -> int:
        return 0 if self._chosen is None else self._chosen

    def targets(self) -> Sequence[int]:
        if self._chosen is not None:
            return (self._chosen,)
        all_nodes = range(self._count)
        return [index for index in all_nodes if index != self._excluded] or all_nodes

    def answered(self, index: int) -> None:
        self._chosen, self._excluded = index, None

    prefer = answered

    def failed(self, targets: Sequence[int]) -> None:
        if self._chosen is None:
            self._excluded = None
        elif self._chosen in targets:
            self._chosen, self._excluded = None, self._chosen
