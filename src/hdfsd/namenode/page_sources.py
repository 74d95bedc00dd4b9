"""Driver. What the pages of a NameNode show about its work. A BackupNode has the same pages."""

from __future__ import annotations

from collections.abc import Collection
from typing import Protocol

from hdfsd.base.ports.journal import JournalWriter
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.ha.transition import TransitionRecord
from hdfsd.namenode.standby.checkpointer import Checkpointer


class Watched(Protocol):
    """The source of a NameNode's pages, implemented by namenode.ha.lifecycle and backup.server."""

    @property
    def role(self) -> str:
        """The name of the role, as in HdfsServerConstants.NamenodeRole."""
        ...

    @property
    def images(self) -> Images: ...

    @property
    def checkpointer(self) -> Checkpointer | None: ...

    @property
    def writer(self) -> JournalWriter | None: ...

    @property
    def timeline(self) -> Collection[TransitionRecord]: ...

    @property
    def lacked_journals(self) -> str: ...

    @property
    def last_transition_wall_ms(self) -> int: ...
