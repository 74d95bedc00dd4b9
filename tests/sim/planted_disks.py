"""Bugs in how journals treat torn and damaged files."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.journal.editlog import segment_end
from hdfsd.journal.node import inventory, stored_segments
from hdfsd.journal.node.download import Downloader
from hdfsd.journal.node.inventory_file import InventoryFile
from hdfsd.journal.node.store import JournalStore
from hdfsd.journal.quorum import recovery
from simulator.ports.file_pages import File


async def _do_nothing(*_: Any) -> None:
    pass


def refuse_to_fetch_torn_ends(patch: pytest.MonkeyPatch) -> None:
    """A torn end stays in its file, and the other journals refuse that copy (R3)."""
    honest = Downloader._download

    async def download(self: Downloader, url: str, file: Any) -> Any:
        scanner = await honest(self, url, file)
        if scanner.damage is not None:
            raise IOFault("the copy is torn")
        return scanner

    patch.setattr(stored_segments, "cut_torn_end", _do_nothing)
    patch.setattr(Downloader, "_download", download)


def take_torn_for_damaged(patch: pytest.MonkeyPatch) -> None:
    """A journal with a torn end takes no part in the recovery (R3)."""
    patch.setattr(segment_end, "is_torn", lambda *_: False)


def vote_with_a_damaged_segment(patch: pytest.MonkeyPatch) -> None:
    """A journal presents the ops before the damage as all that it has ever had (R4)."""
    honest = JournalStore.find_end

    async def find_end(self: JournalStore, segment: Any, bytes_per_s: int = 0) -> Any:
        end = await honest(self, segment, bytes_per_s)
        return end if segment.last_txid else replace(end, damage="")

    patch.setattr(JournalStore, "find_end", find_end)


def take_shortened_for_torn(patch: pytest.MonkeyPatch) -> None:
    """A journal presents what is left of a shortened segment as all that it has ever had (R4)."""
    honest = inventory.losses
    patch.setattr(inventory, "losses", lambda *a: (s for s in honest(*a) if "missing" in s.damage))


def take_missing_for_never_written(patch: pytest.MonkeyPatch) -> None:
    """A journal that has lost the file of a segment says that it never had the segment (R4)."""
    honest = inventory.losses
    patch.setattr(inventory, "losses", lambda *a: (s for s in honest(*a) if "short" in s.damage))


def forget_with_a_small_file(patch: pytest.MonkeyPatch) -> None:
    """A journal that has lost the file of an epoch or of a recovery goes on without it (J1, J3)."""
    patch.setattr(InventoryFile, "restore_small_files", _do_nothing)


def believe_every_committed_txid(patch: pytest.MonkeyPatch) -> None:
    """One journal's committed txid stops a writer, whatever the others say (R5)."""
    patch.setattr(recovery, "overclaiming", lambda answers: set())


def trust_the_cache_after_a_failed_sync(patch: pytest.MonkeyPatch) -> None:
    """A journal is reloaded from the page cache, which shows the dropped pages (R6)."""
    patch.setattr(File, "on_device", lambda self: self)
