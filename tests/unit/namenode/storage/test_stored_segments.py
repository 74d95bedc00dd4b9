"""Name directories with very many segments, or with a very long one."""

from __future__ import annotations

import asyncio
from pathlib import Path
from unittest.mock import Mock

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import TxId
from hdfsd.io.files.disk import RealDisk
from hdfsd.journal.editlog import files, segment
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.storage.stored_segments import purge_segments
from tests.support.edit_frames import frame
from tests.support.fakes.small_namenode import LivingNameNode, on_virtual_time
from tests.support.sizes import SetSizes


@pytest.mark.parametrize(
    ("first_txid", "extra_max", "kept_txid", "oldest"),
    [(0, 99, 0, 1), (0, 3, 11, 11), (6, 99, 6, 5), (6, 4, 9, 9), (6, 0, 17, 17)],
)
def test_a_purge_in_steps_obeys_both_limits(
    tmp_path: Path,
    set_sizes: SetSizes,
    *,
    first_txid: TxId,
    extra_max: int,
    kept_txid: int,
    oldest: int,
) -> None:
    set_sizes(listed_names_step=3)
    disk, current = RealDisk(), str(tmp_path)
    for first in range(1, 21, 2):
        (tmp_path / files.finalized_name(first, first + 1)).touch()
    assert asyncio.run(purge_segments(disk, current, 17, first_txid, extra_max)) == kept_txid
    assert disk.list(current) == [files.finalized_name(n, n + 1) for n in range(oldest, 21, 2)]


def test_images_are_known_without_a_listing(
    monkeypatch: pytest.MonkeyPatch, set_sizes: SetSizes
) -> None:
    set_sizes(listed_names_step=1)

    async def story(made: LivingNameNode) -> None:
        disk, storage = made.ports.disk, made.storage
        storage.unlock()
        storage.lock()
        await made.lifecycle.start()
        saved = [await made.lifecycle.images.save() for _ in range(3)]
        monkeypatch.setattr(disk, "list", listings := Mock(wraps=disk.list))
        assert [one.txid for one in storage.images()] == [saved[2].txid, saved[1].txid]
        assert not listings.called
        await disk.remove(saved[2].path)
        assert storage.newest_image_txid() == saved[1].txid

    on_virtual_time(story, ha=False)


def test_a_long_segment_is_replayed_in_pieces(tmp_path: Path) -> None:
    disk, edits = RealDisk(), b"".join(frame(txid, bytes(100_000)) for txid in range(1, 101))
    storage = NameStorage(disk=disk, image_dirs=[], edits_dirs=[str(tmp_path)])
    local = LocalEdits(disk=disk, storage=storage, directories_min=1)
    path = tmp_path / "current" / files.finalized_name(1, 100)
    path.parent.mkdir()
    path.write_bytes(segment.header() + edits + b"a torn tail")
    pieces = [data[segment.HEADER_BYTES :] for _, data, _ in local.read_from(TxId(1))]
    assert max(map(len, pieces)) <= segment.PIECE_BYTES
    assert b"".join(pieces) == edits
    assert len(list(local.read_from(TxId(99)))) == 1
    path.rename(path.with_name(files.finalized_name(1, 101)))
    with pytest.raises(CorruptData) as damage:
        list(local.read_from(TxId(1)))
    assert damage.value.offset == segment.HEADER_BYTES + len(edits)
