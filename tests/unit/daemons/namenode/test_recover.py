"""A repair maps the copies of a segment, and finds the edits after damage in them."""

from __future__ import annotations

import mmap
from pathlib import Path

import pytest

from hdfsd.base.errors import StorageError
from hdfsd.base.ids import TxId
from hdfsd.daemons.namenode.recover import _from_directories, _spooled
from hdfsd.journal.editlog import files
from hdfsd.journal.quorum.whole_segments import fetch_copies, finalized_segments
from hdfsd.namenode.edits.edit_recovery import Edit, read_segment
from tests.support.real.journal_rig import Rig, play, write


def test_damaged_copies_are_mapped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    first, last = TxId(1), TxId(3)

    async def story(rig: Rig) -> None:
        await rig.stop(2)
        journal = await rig.writer()
        await write(journal, first, last)
        await journal.finalize_segment(first, last)
        for index, offset in enumerate((20, 37)):  # Each copy loses another transaction.
            path = rig.current(index) / files.finalized_name(first, last)
            data = path.read_bytes()
            path.write_bytes(data[:offset] + b"x" + data[offset + 1 :])
        channels, http = journal.channels, rig.world.http_client
        nodes = (await finalized_segments(channels, first))[first, last]
        roots = [str(rig.current(index).parent) for index in range(2)]
        (local,) = _from_directories(rig.world.disk, roots, first, unfinished=False)
        for copies in (local.copies, await fetch_copies(channels, http, first, nodes, _spooled)):
            assert all(isinstance(content, mmap.mmap) for _, content in copies)
            found = read_segment(copies, next_txid=first, last_txid=last)
            assert [one.txid if isinstance(one, Edit) else one for one in found] == [1, 2, 3]
        monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "missing"))
        with pytest.raises(StorageError, match="TMPDIR"):
            await fetch_copies(channels, http, first, nodes, _spooled)

    play(tmp_path, story)
