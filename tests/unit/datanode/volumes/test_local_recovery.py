"""A torn replica offers a recovery its verified bytes, and a damaged one takes no part."""

from __future__ import annotations

import errno
import random
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.datanode.disk.replica_files import examine
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.replica_state import ReplicaState
from simulator.ports.file_pages import File, write_into
from simulator.ports.randomness import SimDice
from tests.unit.datanode.volumes.test_store import ID, broken_off, recover, update

CRC = ChunkChecksum()
DATA = random.Random(3).randbytes(80_000)
SPLIT = 126 * 512
"""The first chunk whose checksum lies in two sectors."""


def files_of(node: Any) -> list[Path]:
    return [Path(path) for path in node.volumes[0].paths_of(node.store.find(ID))]


def flip(path: Path, offset: int, bit: int = 0) -> None:
    content = bytearray(path.read_bytes())
    content[offset] ^= 1 << bit
    path.write_bytes(content)


def after_power_failure(dice: SimDice, checksum: ChunkChecksum, synced: int) -> list[File]:
    """Returns the files of a replica that was synced and then flushed a few times."""
    contents = DATA[:synced], checksum.meta_header() + checksum.crcs(DATA[:synced])
    data, meta = (File(bytearray(content), bytearray(content)) for content in contents)
    end = synced
    for _ in range(4):
        start, end = checksum.chunk_start(end), end + 1 + dice.below(dice.pick((50, 3000)))
        data.unsynced.append((start, DATA[start:end]))
        if start < synced:
            data.sync(data.change_count)
        meta.unsynced.append((checksum.crc_offset(start), checksum.crcs(DATA[start:end])))
    for file in (data, meta):
        file.lose_power(dice)
    return [data, meta]


@pytest.mark.parametrize("chunk_bytes", [512, 100, 4096])
def test_no_power_failure_takes_synced_bytes_or_passes_for_damage(
    tmp_path: Path, chunk_bytes: int
) -> None:
    checksum, paths = (
        ChunkChecksum(bytes_per_checksum=chunk_bytes),
        [tmp_path / "d", tmp_path / "m"],
    )
    for seed in range(300):
        dice = SimDice(f"power {seed}")
        synced = min(SPLIT, 126 * chunk_bytes) - 600 + dice.below(1200)
        for path, file in zip(paths, after_power_failure(dice, checksum, synced), strict=True):
            path.write_bytes(file.data)
        prefix = examine(*map(str, paths))
        assert (prefix.damage, prefix.length >= synced) == ("", True), seed
        assert DATA.startswith(paths[0].read_bytes()[: prefix.length]), seed


@pytest.mark.parametrize("length", [SPLIT + 300, SPLIT + 2000])
def test_a_half_overwritten_checksum_is_completed(lab: Any, length: int) -> None:
    data, meta = files_of(node := broken_off(lab))
    stored = bytearray(CRC.meta_header() + CRC.crcs(DATA[:length]))
    write_into(stored, 511, CRC.crcs(DATA[SPLIT : SPLIT + 100])[:1])
    data.write_bytes(DATA[:length])
    meta.write_bytes(stored)
    node = lab.restart(node)
    update(node, recover(node, lab.block(), 1003).block, 1003, length)
    assert lab.read(node, lab.block(stamp=1003), 0, length).data == DATA[:length]


@pytest.mark.parametrize("restarts", ["never", "before", "after"])
@pytest.mark.parametrize("offset", [100, 4990])
def test_a_damaged_replica_stays_out_and_is_not_cut(lab: Any, restarts: str, offset: int) -> None:
    data, _ = files_of(node := broken_off(lab))
    node = lab.restart(node) if restarts == "before" else node
    flip(data, offset)
    node = lab.restart(node) if restarts == "after" else node
    good = CRC.chunk_start(offset)
    for recovery_id in (1003, 1004):
        with pytest.raises(IOFault, match=f"is corrupt: .* the first {good} bytes of {data} are"):
            recover(node, lab.block(), recovery_id)
    assert data.stat().st_size == 5000
    data.write_bytes(data.read_bytes()[:good])  # The manual names this way out.
    assert recover(lab.restart(node), lab.block(), 1005).on_disk == good


def test_every_flipped_bit_of_a_header_is_damage(lab: Any) -> None:
    data, meta = files_of(broken_off(lab))
    for bit in range(7 * 8):
        flip(meta, *divmod(bit, 8))
        assert examine(str(data), str(meta)).damage, bit
        flip(meta, *divmod(bit, 8))


@pytest.mark.parametrize("left", [DATA[:1024], DATA[:1024] + bytes(3976)], ids=["short", "hole"])
def test_a_finalized_replica_that_was_never_synced_offers_its_prefix(lab: Any, left: bytes) -> None:
    lab.write([node := lab.start()], lab.block(), DATA[:5000])
    files_of(node)[0].write_bytes(left)
    node = lab.restart(node)
    with pytest.raises(IOFault, match="only 1024 of 5000 bytes"):
        recover(node, lab.block(size=5000), 1002)
    offered = recover(node, lab.block(), 1003)
    assert (offered.original, offered.on_disk) == (ReplicaState.RWR, 1024)
    update(node, offered.block, 1003, 1024)
    assert lab.read(node, lab.block(stamp=1003), 0, 1024).data == DATA[:1024]


def test_a_failed_sync_tears_a_replica(lab: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    data, _ = files_of(node := broken_off(lab))

    def drop_pages(descriptor: int) -> None:
        data.write_bytes(data.read_bytes()[:1024].ljust(5000, b"\0"))
        raise OSError(errno.EIO, "from the test")

    offered = recover(node, lab.block(), 1003)
    with monkeypatch.context() as patch:
        patch.setattr("os.fdatasync", drop_pages)
        with pytest.raises(IOFault, match="from the test"):
            update(node, offered.block, 1003, 5000)
    offered = recover(node, lab.block(), 1004)
    assert (offered.original, offered.on_disk) == (ReplicaState.RWR, 1024)
    assert update(node, offered.block, 1004, 1024).state is ReplicaState.FINALIZED


def make_hole(path: Path) -> None:
    with path.open("r+b") as file:
        file.seek(1024)
        file.write(bytes(512))


def test_the_recovery_finds_a_hole_that_the_start_has_not_read(lab: Any) -> None:
    make_hole(files_of(node := broken_off(lab))[0])
    node = lab.restart(node)
    assert (node.store.find(ID).on_disk, node.store.find(ID).visible) == (5000, -1)
    assert recover(node, lab.block(), 1003).on_disk == 1024


@pytest.mark.parametrize("torn", [0, 1])
def test_two_copies_are_ranked_by_their_verified_lengths(lab: Any, torn: int) -> None:
    node = lab.start("DISK", "DISK")
    for number, rbw in enumerate(node.files("current/rbw")):
        data = DATA[: 5000 if number == torn else 3000]
        (rbw / f"blk_{ID}").write_bytes(data)
        (rbw / f"blk_{ID}_1001.meta").write_bytes(CRC.meta_header() + CRC.crcs(data))
    make_hole(node.files(f"current/rbw/blk_{ID}")[torn])
    assert recover(lab.restart(node), lab.block(), 1003).on_disk == 3000


def test_a_replica_offers_no_more_than_it_has_received(lab: Any) -> None:
    lab.write([node := lab.start()], lab.block(), DATA[:1024])
    data, meta = files_of(node)
    data.write_bytes(DATA[:2048])
    meta.write_bytes(CRC.meta_header() + CRC.crcs(DATA[:2048]))
    offered = recover(node, lab.block(), 1003)
    assert (offered.original, offered.on_disk) == (ReplicaState.FINALIZED, 1024)
