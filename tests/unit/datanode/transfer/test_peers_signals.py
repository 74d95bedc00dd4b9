"""Signals in acknowledgements, sizes of packets and buffers, and the page cache."""

from __future__ import annotations

import os
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.errors import LinkError
from hdfsd.datanode.data_port.xceiver import LARGE_BUFFERS_MAX
from hdfsd.datanode.disk import replica_files
from hdfsd.protocol.transfer.stream import BUFFER_BYTES, SMALL_BUFFER_BYTES
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import PACKET_BYTES_MAX


def settings(keys: dict[str, str]) -> dict[str, Any]:
    conf = Configuration.parse([], {"fs.defaultFS": "hdfs://127.0.0.1:1", **keys})
    found = DataNodeSettings.from_configuration(conf).transfer
    names: tuple[str, ...] = "packet_bytes_max", "signals_slowness", "congestion_load"
    names += "syncs_behind", "drops_written_pages", "drops_read_pages"
    return {name: getattr(found, name) for name in names}


def test_the_signals_of_every_node_reach_the_writer(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    ecn, slow = {"dfs.pipeline.ecn": "true"}, {"dfs.pipeline.slownode": "true"}
    each = [{}, {**ecn, **slow}, {**ecn, "dfs.pipeline.congestion.ratio": "3"}, slow]
    nodes = [lab.start(**settings(keys)) for keys in each]
    object.__setattr__(nodes[3].peers, "is_slow", lambda: True)
    monkeypatch.setattr(os, "getloadavg", lambda: (2.0 * (os.cpu_count() or 1), 0, 0))
    writing = lab.Writing(nodes, lab.block())
    writing.send(0, b"data")
    ack = writing.stream.message(data_transfer.PipelineAckProto)
    assert list(ack.reply) == [0] * 4
    assert [(flag >> 5 & 3, flag >> 7) for flag in ack.flag] == [(0, 0), (3, 1), (1, 0), (0, 2)]
    writing.finish(4)


def test_the_limit_of_packets_can_be_raised_and_lowered(lab: Any) -> None:
    large = settings({"dfs.data.transfer.max.packet.size": "32m"})
    data = bytes(PACKET_BYTES_MAX)
    lab.write([lab.start(**large)], lab.block(), data, len(data))
    node = lab.start(**settings({"dfs.data.transfer.max.packet.size": "2m"}))
    with pytest.raises(LinkError):
        lab.write([node], lab.block(), data[: 2 << 20], 2 << 20)


@pytest.mark.parametrize("wanted", ["true", "false"])
def test_data_leaves_the_page_cache_on_request(
    lab: Any, monkeypatch: pytest.MonkeyPatch, wanted: str
) -> None:
    ends = "sync.behind.writes", "drop.cache.behind.writes", "drop.cache.behind.reads"
    node = lab.start(**settings({f"dfs.datanode.{end}": wanted for end in ends}))
    monkeypatch.setattr(native, "AVAILABLE", False)  # test_native_relay.py covers its calls.
    calls: list[tuple[int, ...]] = []
    monkeypatch.setattr(os, "posix_fadvise", lambda _, *advice: calls.append(advice))
    monkeypatch.setattr(replica_files, "start_writeback", lambda _, end: calls.append((end,)))
    step, drop = replica_files.WRITEBACK_BYTES, os.POSIX_FADV_DONTNEED
    lab.write([node], lab.block(), bytes(step + 1))
    stream = node.connect()
    for length in (1 << 20, 512, 512):
        lab.read(node, lab.block(), 512, length, stream=stream)
    calls[:] = [call for call in calls if call[-1] != os.POSIX_FADV_WILLNEED]
    assert calls == ([(step,), (0, step, drop), (512, 1 << 20, drop)] if wanted == "true" else [])


def test_many_transfers_get_small_buffers_that_still_take_large_packets(lab: Any) -> None:
    node, data = lab.start(), os.urandom(2 * SMALL_BUFFER_BYTES)
    writings = [lab.Writing([node], lab.block(number)) for number in range(LARGE_BUFFERS_MAX + 1)]
    sizes = [len(stream.buffer) for stream in node.server._connections.admitted]
    assert sizes == [BUFFER_BYTES] * LARGE_BUFFERS_MAX + [SMALL_BUFFER_BYTES]
    writings[-1].send(0, data)
    writings[-1].finish(len(data))
    assert lab.read(node, lab.block(LARGE_BUFFERS_MAX), 0, len(data)).data == data
