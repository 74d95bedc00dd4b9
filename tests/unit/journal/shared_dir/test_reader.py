"""A reader of a shared directory with many segments lists it only when it has changed."""

from __future__ import annotations

import asyncio
from pathlib import Path
from unittest.mock import Mock

import pytest

from hdfsd.base.ids import TxId
from hdfsd.base.ports.shared_files import Names
from hdfsd.journal.editlog import files, segment
from tests.support.edit_frames import deletions
from tests.unit.journal.shared_dir.test_writer import INFO, HereFiles, Rig


@pytest.mark.parametrize("is_hadoop", [False, True])
def test_a_listing_serves_until_the_open_segment_ends(tmp_path: Path, is_hadoop: bool) -> None:
    rig, watched = Rig(tmp_path), Mock(wraps=HereFiles())

    def store(first: int, last: int) -> None:
        path = rig.current / files.finalized_name(first, last)
        path.write_bytes(segment.header() + deletions(first, last))

    async def story() -> None:
        writer, reader = rig.journal(), rig.journal(files=watched, late_ms=3_600_000)
        await writer.format(INFO)
        for old in range(1, 121):
            store(old, old)
        assert await writer.recover() == 120
        await writer.start_segment(TxId(121))
        for txid in map(TxId, range(1, 125)):
            if txid > 120:
                assert not (await reader.edits(txid)).count
                await writer.write(txid, 1, deletions(txid, txid))
            assert (await reader.edits(txid)).data == deletions(txid, txid)
        steps = [step for call in watched.run.call_args_list for step in call.args]
        assert sum(isinstance(step, Names) for step in steps) == 1
        if is_hadoop:  # Hadoop's NameNode records no end.
            (rig.current / files.inprogress_name(121)).unlink()
            store(121, 125)
        else:
            await writer.finalize_segment(TxId(121), TxId(124))
            await writer.start_segment(TxId(125))
            await writer.write(TxId(125), 1, deletions(125, 125))
        assert (await reader.edits(TxId(125))).data == deletions(125, 125)
        await writer.close()

    asyncio.run(story())
