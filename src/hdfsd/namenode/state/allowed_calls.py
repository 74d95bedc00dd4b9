"""Core. Which calls a NameNode accepts in which HA state. Enforces P2, P4.

The category of each method is declared in wire.methods.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum

from hdfsd.base.errors import StandbyError
from hdfsd.protocol.wire.methods import Category
from hdfsd.protocol.wire.services import Method


class HAState(Enum):
    """The HA state of a NameNode. The names are Hadoop's, and the values are used in messages."""

    INITIALIZING = "initializing"
    ACTIVE = "active"
    STANDBY = "standby"
    OBSERVER = "observer"


def category(method: Method) -> Category:
    """Returns the category that Hadoop's `checkOperation` gives a method."""
    return method.facts.category


RULES: Mapping[HAState, frozenset[Category]] = {
    HAState.INITIALIZING: frozenset({Category.UNCHECKED}),
    HAState.ACTIVE: frozenset(Category),
    HAState.STANDBY: frozenset({Category.UNCHECKED}),
    HAState.OBSERVER: frozenset({Category.UNCHECKED, Category.READ}),
}
"""The categories that each state accepts; a standby that allows stale reads accepts READ as
well."""

FAQ = "Visit https://s.apache.org/sbnn-error"


def check_method(method: Method, state: HAState, *, allow_stale_reads: bool) -> None:
    """Raises StandbyError with Hadoop's text if the state does not accept the method
    (StandbyState.checkOperation)."""
    kind = category(method)
    if kind not in RULES[state]:
        if not (allow_stale_reads and state is HAState.STANDBY and kind is Category.READ):
            raise refusal(state, kind)


def refusal(state: HAState, kind: Category) -> StandbyError:
    """Returns the error for a call of this category in a state that does not accept it."""
    return StandbyError(
        f"Operation category {kind.value} is not supported in state {state.value}. {FAQ}"
    )
