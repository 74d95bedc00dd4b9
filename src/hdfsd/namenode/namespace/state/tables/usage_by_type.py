"""Core. Divides the bytes of files among storage types.

The usage of a tree by storage type depends on the policy above it. The part that does not is kept
as *decided*: files with a policy of their own, or below a directory with one. The rest follows from
two numbers, as all policies have one type for the first replica and one for the others.

Striped files follow only some policies, so their bytes are kept apart until a policy decides them.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from operator import add

from hdfsd.namenode.namespace.state.tables.storage_policy import (
    ORDINAL_OF_TYPE,
    QUOTA_STORAGE_TYPES,
    STORAGE_TYPE_COUNT,
    STRIPING_POLICY_IDS,
)
from hdfsd.protocol.erasure.layout import Amount
from hdfsd.protocol.wire.storage_policies import POLICY_BY_ID

Decided = tuple[int, ...]
"""A decided usage: the bytes of one replica, the bytes of all replicas, the latter by storage
type, and the part of them in striped files that still waits for a policy. It is empty if nothing is
decided."""
_NO_TYPES = (0,) * STORAGE_TYPE_COUNT


def of_striped(space: int) -> Decided:
    """Returns the decided usage of the units of striped files, before any policy."""
    return (0, space, *_NO_TYPES, space) if space else ()


def types_of(decided: Decided) -> tuple[int, ...]:
    return decided[2:-1] or _NO_TYPES


def add_decided(first: Sequence[int], second: Sequence[int], sign: int = 1) -> Decided:
    """Returns first + sign × second."""
    if not second:
        return tuple(first)
    if sign != 1:
        second = [sign * value for value in second]
    total = tuple(map(add, first, second) if first else second)
    return total if any(total) else ()


@cache
def charged_types(policy_id: int) -> tuple[int, int] | None:
    """Returns the ordinals of the types for which the first replica and the other replicas count,
    or None for the unspecified policy."""
    policy = POLICY_BY_ID.get(policy_id)
    if policy is None:
        return None
    types = policy.storage_types
    first, last = ORDINAL_OF_TYPE[types[0]], ORDINAL_OF_TYPE[types[-1]]
    # A replica in memory counts for the type to which it will be saved.
    return first if first in QUOTA_STORAGE_TYPES else last, last


def by_type(policy_id: int, size: int, space: int) -> tuple[int, ...]:
    """Returns the bytes by storage type of files under a policy. They are 0 for the unspecified
    policy."""
    found = [0] * STORAGE_TYPE_COUNT
    add_by_type(found, policy_id, size, space)
    return tuple(found)


def add_by_type(totals: list[Amount], policy_id: int, size: Amount, space: Amount) -> None:
    """Adds the bytes of files under a policy to totals that are indexed by storage type."""
    if (charged := charged_types(policy_id)) is not None:
        first, last = charged
        # With arrays, a sum may need a wider type, so it can't be made in place.
        totals[first] = totals[first] + size
        totals[last] = totals[last] + (space - size)


def decide(policy_id: int, size: int, space: int, decided: Decided) -> Decided:
    """Applies a policy to the part of a usage that was not decided below."""
    if not decided:
        return (size, space, *by_type(policy_id, size, space), 0)
    striped = decided[-1] if policy_id in STRIPING_POLICY_IDS else 0
    rest = by_type(policy_id, size - decided[0], space - decided[1] + striped)
    return add_decided((size, space, *rest, 0), (0, 0, *types_of(decided), 0))
