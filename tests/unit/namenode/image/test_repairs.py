"""The reports of repairs, and the parts of hdfsd that take an image that needs some."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.base.errors import StorageError
from hdfsd.base.ids import TxId
from hdfsd.io.files.disk import RealDisk
from hdfsd.io.process.forked_writer import ForkingSnapshotWriter
from hdfsd.namenode.image.repairs import REPORTED_MAX, reported
from hdfsd.namenode.secondary.merge import merged
from hdfsd.namenode.storage.image_check import checker
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.tools.backup.history import prove
from tests.support.contradictions import Records, loaded, saved
from tests.support.saved_namespace import INFO, SAVED
from tests.support.snapshot_tree import FIRST, Tree

TXID = TxId(55)
REPAIR = "/a: inode 16386 has 1 children in snapshot 0, not 5; the count is corrected"


def image() -> bytes:
    made = Tree("/a", "/a/x")
    made.snapshot("/a")
    records = Records(saved(made.ns))
    records.diffs[FIRST][0][0].childrenSize = 5
    return records.encoded()


def test_only_the_first_repairs_are_written() -> None:
    lines: list[str] = []
    with reported("fsimage", lines.append) as repaired:
        for number in range(REPORTED_MAX + 7):
            repaired(str(number))
    assert lines[REPORTED_MAX:] == ["repaired while loading fsimage: 7 more contradictions"]


def test_a_checkpoint_needs_no_more_repairs() -> None:
    lines: list[str] = []
    data = b"".join(merged(INFO, "old", image, [], "", warn=lines.append))
    assert lines == [f"repaired while loading old: {REPAIR}"]
    assert loaded(data).snapshots.count == 1


def test_a_backup_is_proved() -> None:
    proof = prove(replace(SAVED, image_txid=TXID, segments=()), lambda _: image(), TXID)
    assert proof.inodes == 3
    assert REPAIR in proof.repairs[0]


@pytest.mark.parametrize("check_later", [False, True])
def test_an_upload_may_need_repairs_but_an_own_image_may_not(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, check_later: bool
) -> None:
    data, dirs, forks = image(), [str(tmp_path)], ForkingSnapshotWriter()
    check = checker(RealDisk(), forks)
    storage = NameStorage(
        disk=RealDisk(),
        image_dirs=dirs,
        edits_dirs=dirs,
        check=check,
        check_received=checker(RealDisk(), forks, is_own=False),
    )

    async def body() -> AsyncIterator[bytes]:
        yield data

    async def story() -> None:
        await storage.format(INFO, "")
        digest = hashlib.md5(data, usedforsecurity=False).hexdigest()
        await storage.receive_image(
            TXID, body(), size=len(data), md5_hex=digest, check_later=check_later
        )
        await storage.drop_unloadable()
        assert storage.last_loaded == TXID
        with pytest.raises(StorageError, match="not 5"):
            await storage.save_image(
                TXID, lambda: iter([data]), forks, before_publishing=lambda: asyncio.sleep(0)
            )

    asyncio.run(story())
    assert REPAIR in caplog.text
