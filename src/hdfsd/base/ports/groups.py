"""Data. The groups of a user, according to this machine or a directory, and the limits of
their caches."""

from __future__ import annotations

from typing import Protocol

USERS_MAX = 10_000
"""The number of cached users, which limits the memory that invented names can take. Beyond it, the
entry with the oldest answer is removed."""
LOOKUP_TIMEOUT_S = 20.0
"""The wait for a user who is not cached. It is well below a client's own timeout, so that the
client gets the reason."""
EXPIRY_LIFETIMES = 10
"""An entry expires after this many lifetimes without a new answer (Groups.expireAfterWrite)."""
UNKNOWN_GROUPS = "(further groups are unknown)"
"""The last group of an incomplete answer. It is on every blacklist that names groups."""


class LookupTooLong(OSError):
    """The database has given up a lookup at its time limit, so an early retry would fail too."""


class Groups(Protocol):
    async def of(self, user: str) -> tuple[str, ...]:
        """Returns the names of a user's groups from the user database, the primary group first. An
        unknown user has no groups.

        A slow lookup does not block other tasks. Raises OSError.
        """
        ...
