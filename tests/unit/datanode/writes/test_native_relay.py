"""The extension's share of writes and reads, compared with Python's over real sockets."""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import mmap
import os
import random
import socket
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.errors import LinkError
from hdfsd.datanode.data_port import xceiver
from hdfsd.datanode.disk.replica_files import WRITEBACK_BYTES, ReplicaFiles
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.transfer import sender
from hdfsd.datanode.writes import native_relay
from hdfsd.datanode.writes.packet_writer import PacketWriter
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Status, packet_header
from tests.support.waiting import wait_for

pytestmark = pytest.mark.usefixtures("extension")
DATA = random.Random(1).randbytes(12 << 20)
CHECKSUMS = [ChunkChecksum(), ChunkChecksum(), ChunkChecksum(ChecksumType.CRC32, 100)]
FULL_BYTES = 126 * 512
LARGE_SEEDS = (6, 7, 8)


def random_write(lab: Any, nodes: list[Any], block: Any, seed: int) -> list[object]:
    """Writes random packets, and returns all that the writer and readers observe."""
    dice, seen, length = random.Random(seed), list[Any](), 0
    checksum = dice.choice(CHECKSUMS)
    writing = lab.Writing(nodes, block, checksum=checksum)
    for _ in range(15):
        burst, count = b"", dice.choice([1, 1, 1, 2, 5])
        for _ in range(count):
            start = checksum.chunk_start(length)
            offset = dice.choice([*[start] * 8, length, checksum.chunk_start(length // 2)])
            size = dice.choice([*[dice.randrange(1, 3000)] * 12, 0, 1024, 60_000])
            if seed in LARGE_SEEDS:
                size = dice.choice([*[FULL_BYTES] * 8, size, size, 130_001, 300_000])
            data, sync = DATA[offset : offset + size], dice.random() < (0.03 if seed % 3 else 0.4)
            crcs = checksum.crcs(data)
            burst += packet_header(
                offset=offset,
                seqno=writing.seqno,
                data_bytes=size,
                crcs_bytes=len(crcs),
                last=False,
                sync=sync,
            )
            burst += crcs + data
            writing.seqno, length = writing.seqno + 1, max(length, offset + size)
        cut = dice.choice([0, 3, 20, dice.randrange(len(burst))])
        writing.stream.send(burst[:cut])
        writing.stream.send(burst[cut:])
        seen += [writing.stream.message(data_transfer.PipelineAckProto) for _ in range(count)]
        assert [node.store.find(block.block_id).visible for node in nodes] == [length] * len(nodes)
        start = dice.randrange(length + 1)
        seen.append(lab.read(dice.choice(nodes), block, start, length - start))
    if seed % 2:
        writing.send(checksum.chunk_start(length), bytes(600), crcs=checksum.crcs(DATA[:600]))
        # The neighbour of the node that finds the damage leaves the pipeline without a reply.
        with pytest.raises(LinkError) if len(nodes) == 2 else contextlib.nullcontext():
            seen.append(writing.ack())
            assert any(seen[-1][1])
        writing.stream.close()
        return seen
    writing.finish(length)
    for node in nodes:
        node.listener.wait_for(BlockStatus.RECEIVED, block.block_id)
        paths = node.files(f"current/finalized/*/*/blk_{block.block_id}*")
        assert paths[0].read_bytes() == DATA[:length]
        seen.append(paths[1].read_bytes())
        start, with_checksums = dice.randrange(length), dice.random() < 0.7
        seen.append(lab.read(node, block, start, length - start, with_checksums=with_checksums))
    return seen


@pytest.mark.parametrize("count", [1, 2, 3])
def test_random_packets_have_the_same_effects_without_the_extension(
    lab: Any, monkeypatch: pytest.MonkeyPatch, count: int
) -> None:
    nodes = [lab.start() for _ in range(count)]
    monkeypatch.setattr(xceiver, "LARGE_BUFFERS_MAX", 0)  # Some packets exceed a small buffer.
    monkeypatch.setattr(sender, "RUN_PACKETS", 3)
    for seed in (*range(6), *LARGE_SEEDS):
        with monkeypatch.context() as patch:
            patch.setattr(native, "AVAILABLE", False)
            expected = random_write(lab, nodes, lab.block(100 + seed), seed)
        monkeypatch.setattr(native_relay, "RUN_MS_MAX", 2 if seed in (4, 5, 8) else 500)
        assert random_write(lab, nodes, lab.block(200 + seed), seed) == expected


def test_flushed_records_are_visible_although_python_does_not_write_them(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes, write, calls = [lab.start(timeout_ms=600_000) for _ in range(3)], PacketWriter.write, []
    monkeypatch.setattr(native_relay, "RUN_MS_MAX", 60_000)
    monkeypatch.setattr(PacketWriter, "write", lambda *args: calls.append(1) or write(*args))
    writing = lab.Writing(nodes, lab.block())
    for seqno in range(20):
        start, end = seqno * 700 // 512 * 512, (seqno + 1) * 700
        writing.send(start, DATA[start:end])
        assert writing.ack() == (seqno, [0, 0, 0])
        (reported,) = nodes[0].store.replicas(nodes[0].volumes[0].storage_id)
        (in_all,) = nodes[1].store.replicas_by_storage()[nodes[1].volumes[0].storage_id]
        assert reported.visible == in_all.visible == end
        assert nodes[0].volumes[0].used_bytes == end + writing.checksum.meta_bytes(end)
        assert lab.read(nodes[2], lab.block(), 0, end).data == DATA[:end]
    assert not calls


@pytest.mark.parametrize("ending", ["pause", "sync"])
def test_a_stream_of_full_packets_passes_a_narrow_link_without_python(
    lab: Any, monkeypatch: pytest.MonkeyPatch, ending: str
) -> None:
    """The stream is long enough for packets to gather, and no ending may leave one waiting."""
    nodes, write, calls = [lab.start(timeout_ms=600_000) for _ in range(2)], PacketWriter.write, []
    monkeypatch.setattr(native_relay, "RUN_MS_MAX", 60_000)
    monkeypatch.setattr(PacketWriter, "write", lambda *args: calls.append(1) or write(*args))
    writing, count = lab.Writing(nodes, lab.block()), 181
    (successor,) = nodes[0].peers.successors._open
    successor.sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 100_000)
    end, crcs = count * FULL_BYTES, writing.checksum.crcs(DATA)
    for at in range(0, end, FULL_BYTES):
        sync = ending == "sync" and at + FULL_BYTES == end
        writing.send(at, DATA[at : at + FULL_BYTES], sync=sync)
    assert [writing.ack() for _ in range(count)] == [(n, [0, 0]) for n in range(count)]
    assert len(calls) == len(nodes) * (ending == "sync")
    assert [node.store.find(lab.block().block_id).visible for node in nodes] == [end, end]
    writing.finish(end)
    for node in nodes:
        assert lab.read(node, lab.block(), 0, end).crcs == crcs[: end // 128]


@pytest.mark.parametrize("lost", ["data", "meta"])
def test_python_repeats_the_failed_call_of_a_long_read(
    lab: Any, monkeypatch: pytest.MonkeyPatch, lost: str
) -> None:
    node, open_complete, send, repeated = lab.start(), Volume.open_complete, ReplicaFiles.send, []
    lab.write([node], lab.block(), DATA[: 3 << 20])

    def open_and_shorten(volume: Volume, replica: Any) -> Any:
        files = open_complete(volume, replica)
        path = volume.paths_of(replica)[lost == "meta"]
        os.truncate(path, os.path.getsize(path) // 2)
        return files

    monkeypatch.setattr(Volume, "open_complete", open_and_shorten)
    monkeypatch.setattr(
        ReplicaFiles, "send", lambda *args: repeated.append(args[2:]) or send(*args)
    )
    with pytest.raises(LinkError, match="closed the connection"):
        lab.read(node, lab.block(), 0, 3 << 20)
    assert repeated == ([(3 << 19, 1 << 16)] if lost == "data" else [])


def is_cached(descriptor: int) -> bool:
    """Returns whether the first page of a file is in the page cache."""
    with mmap.mmap(descriptor, 1) as page:
        state, address = ctypes.c_ubyte(), ctypes.addressof(ctypes.c_char.from_buffer(page))
        assert ctypes.CDLL(None).mincore(ctypes.c_void_p(address), 1, ctypes.byref(state)) == 0
    return bool(state.value & 1)


@pytest.mark.parametrize("drops", [True, False])
def test_a_run_drops_written_pages_on_request(
    lab: Any, monkeypatch: pytest.MonkeyPatch, drops: bool
) -> None:
    node, piece = lab.start(timeout_ms=600_000, drops_written_pages=drops), 256 << 10
    monkeypatch.setattr(native_relay, "RUN_MS_MAX", 60_000)
    writing = lab.Writing([node], lab.block())
    files = node.opened(lab.block()).files
    for at in range(0, WRITEBACK_BYTES, piece):
        if at == WRITEBACK_BYTES // 2:
            os.fdatasync(files.data)  # Only pages that have reached the disk can be dropped.
        writing.send(at, DATA[:piece])
        writing.ack()
    was_cached = is_cached(files.data)
    files.drop_pages(0, WRITEBACK_BYTES)
    if is_cached(files.data):
        pytest.skip("this file system keeps its files in memory")
    assert was_cached is not drops


def test_a_failed_write_of_a_run_is_refused_and_reported(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes, errors = [lab.start(), lab.start()], []
    monkeypatch.setattr(Volume, "report_error", lambda _, error, block: errors.append(error))
    writing = lab.Writing(nodes, lab.block())
    writing.send(0, DATA[:512])
    assert writing.ack() == (0, [0, 0])
    files = nodes[1].opened(lab.block()).files
    with open(files.path, "rb") as read_only:
        os.dup2(read_only.fileno(), files.meta)
    writing.send(512, DATA[512:1024])
    assert writing.ack() == (1, [0, Status.ERROR])
    assert len(errors) == 1
    assert [node.store.find(lab.block().block_id).visible for node in nodes] == [512, 512]


def test_a_silent_client_is_dropped_after_a_run(lab: Any) -> None:
    writing = lab.Writing([lab.start(timeout_ms=500)], lab.block())
    writing.send(0, DATA[:512])
    assert writing.ack() == (0, [0])
    with pytest.raises(LinkError, match="closed the connection"):
        writing.ack()


def test_a_replica_that_is_deleted_while_it_is_opened_is_not_served(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    node, open_complete = lab.start(), Volume.open_complete
    lab.write([node], lab.block(), DATA[:1000])

    def open_and_delete(*args: Any) -> Any:
        files = open_complete(*args)
        assert files is not None
        asyncio.run(node.store.invalidate([lab.block()]))
        return files

    monkeypatch.setattr(Volume, "open_complete", open_and_delete)
    assert "Replica not found" in lab.read(node, lab.block(), 0, 1000).reply.message


def test_resting_writers_that_flush_together_are_served_by_the_extension(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """There are far more writers than places in the turnstile."""
    node, write, calls = lab.start(timeout_ms=600_000), PacketWriter.write, []
    monkeypatch.setattr(native_relay, "CROWDED_RUN_FACTOR", 2)
    writers = [lab.Writing([node], lab.block(100 + number)) for number in range(60)]
    for seqno in range(3):
        for writing in writers:
            writing.send(512 * seqno, DATA[:512])
        assert all(writing.ack() == (seqno, [0]) for writing in writers)
        monkeypatch.setattr(PacketWriter, "write", lambda *args: calls.append(1) or write(*args))
        wait_for("the writers rest", lambda: not node.store._replicas.growing)
    assert len(calls) < len(writers)  # On a busy machine, a run may end before it has begun.
