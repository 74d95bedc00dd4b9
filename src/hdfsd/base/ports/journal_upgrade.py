"""Data. The shared edits of a nameservice during an upgrade, a rollback and a finalization.

These requests need no epoch: the NameNode that sends them has recovered the journal, and all others
are stopped. Every node of the journal must take part, so a missing one is an error. The names are
those of Hadoop's JournalManager.
"""

from __future__ import annotations

from typing import Protocol

from hdfsd.base.ids import NamespaceInfo


class JournalUpgrade(Protocol):
    """The steps of an upgrade of the shared edits. Methods raise IOFault, with the reason of each
    node that failed."""

    async def ctime_ms(self) -> int:
        """Returns the time at which the shared edits were created or last upgraded
        (getJournalCTime)."""
        ...

    async def pre_upgrade(self) -> None:
        """Sets the old state aside (doPreUpgrade)."""
        ...

    async def upgrade(self, info: NamespaceInfo) -> None:
        """Makes the new state valid (doUpgrade)."""
        ...

    async def finalize(self) -> None:
        """Deletes the old state (doFinalize)."""
        ...

    async def can_roll_back(self, target_layout_version: int) -> bool:
        """Returns whether there is an old state, of this layout version (canRollBack)."""
        ...

    async def roll_back(self) -> None:
        """Restores the old state (doRollback)."""
        ...

    async def undo_pre_upgrade(self) -> str:
        """Cleans up after an upgrade that failed after `pre_upgrade`. Returns what an administrator
        still has to do, or "" if nothing is left."""
        ...

    async def close(self) -> None: ...
