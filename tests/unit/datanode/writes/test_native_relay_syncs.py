"""The syncs that the extension makes in a run keep the promises of Python's (P11, R6, R8)."""

from __future__ import annotations

import errno
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import LinkError
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.transfer import waiting_writers
from hdfsd.datanode.writes import native_relay
from hdfsd.datanode.writes.packet_writer import PacketWriter
from hdfsd.protocol.wire.packets import HEARTBEAT_SEQNO, Status
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.support.real.c_libraries import compiled
from tests.support.waiting import wait_for
from tests.unit.datanode.transfer.test_stalled_writes import HOUR_MS, patient_nodes, watching

pytestmark = pytest.mark.usefixtures("extension")
DATA = bytes(range(250)) * 20


@pytest.fixture(autouse=True)
def long_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(native_relay, "RUN_MS_MAX", HOUR_MS)


def hsync(writing: Any, start: int, end: int) -> None:
    writing.send(start, DATA[start:end], sync=True)
    assert not any(writing.ack()[1])


def synced_log(lab: Any, nodes: list[Any], patch: pytest.MonkeyPatch) -> Any:
    """Syncs 700 bytes in two steps. Python can write no packet after the first one."""
    writing = lab.Writing(nodes, lab.block(), client="DFSClient_1")
    hsync(writing, 0, 512)
    patch.delattr(PacketWriter, "write")
    hsync(writing, 512, 700)
    return writing


def files_of(lab: Any, node: Any) -> Any:
    return node.opened(lab.block()).files


def fail_syncs(descriptor: int) -> None:
    """Makes a descriptor accept every write, and fail every sync with EINVAL."""
    with open(os.devnull, "wb") as null:
        os.dup2(null.fileno(), descriptor)


def test_the_first_sync_makes_the_names_durable(lab: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    named = []
    monkeypatch.setattr(Volume, "sync_names", lambda _, replica: named.append(replica.on_disk))
    writing = lab.Writing(patient_nodes(lab), lab.block())
    for start in (0, 100, 512):  # The second packet ends the first run, and another one follows.
        writing.send(start, DATA[start : start + 500])
        writing.ack()
    for end in (1100, 1200):
        hsync(writing, 512, end)
        assert named == [1100] * 3


@pytest.mark.parametrize("place", range(2))
@pytest.mark.parametrize("file", ["data", "meta"])
@pytest.mark.parametrize(
    ("length", "start", "end"), [(800, 512, 900), (1024, 1024, 2048), (800, 800, 800)]
)
def test_a_failed_sync_is_neither_acknowledged_nor_repeated(
    lab: Any,
    monkeypatch: pytest.MonkeyPatch,
    *,
    place: int,
    file: str,
    length: int,
    start: int,
    end: int,
) -> None:
    nodes, errors, block_id = patient_nodes(lab, 2), [], lab.block().block_id
    monkeypatch.setattr(Volume, "report_error", lambda _, error, block: errors.append(error.errno))
    node, writing = nodes[place], synced_log(lab, nodes, monkeypatch)
    writing.send(512, DATA[512:length])
    writing.ack()
    fail_syncs(getattr(files_of(lab, node), file))
    seqno = writing.send(start, DATA[start:end], sync=True)
    assert writing.ack() == (seqno, [Status.SUCCESS] * place + [Status.ERROR])
    assert errors == [errno.EINVAL]
    node.store.open_replicas.stop_writer(block_id)
    replica = node.store.find(block_id)
    assert (replica.state, replica.acked) == (ReplicaState.RWR, length)
    with pytest.raises(OSError, match="an earlier sync"):
        node.volumes[0].sync(replica)


@pytest.mark.parametrize("sync", [False, True])
def test_the_checksum_of_synced_bytes_stays_until_the_new_data_is_durable(
    lab: Any, monkeypatch: pytest.MonkeyPatch, sync: bool
) -> None:
    (node,) = patient_nodes(lab, 1)
    writing = synced_log(lab, [node], monkeypatch)
    fail_syncs(files_of(lab, node).data)
    writing.send(512, DATA[512:900], sync=sync)
    assert writing.ack()[1] == [Status.ERROR]
    (meta,) = node.files("current/rbw/*.meta")
    assert meta.read_bytes() == writing.checksum.meta_header() + writing.checksum.crcs(DATA[:700])


def test_python_knows_what_a_run_has_synced_and_syncs_the_rest_at_the_end(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes, synced = patient_nodes(lab, 1), []
    with monkeypatch.context() as patch:
        writing = synced_log(lab, nodes, patch)
        writing.send(512, DATA[512:])
        writing.ack()
    monkeypatch.setattr(ReplicaFiles, "sync", lambda files: synced.append(files.kept_bytes))
    writing.finish(len(DATA))
    assert synced == [700]


def test_every_sync_of_a_timed_replica_is_measured(lab: Any) -> None:
    (node,), timed = patient_nodes(lab, 1), []
    node.volumes[0].timer_of = lambda path: lambda name, duration_s: timed.append(name)
    writing = lab.Writing([node], lab.block())
    for start in (0, 512, 1024):
        hsync(writing, start, start + 512)
    assert timed.count("sync") == 3


@pytest.mark.skipif(not shutil.which("cc"), reason="there is no C compiler")
def test_all_nodes_sync_at_once_and_a_hanging_sync_is_noticed(
    lab: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    """Only a preloaded library can hold up the extension's syncs, so the test restarts with one."""
    if "SLOW_SYNCS" not in os.environ:
        root = request.config.rootpath
        library = compiled(root / "tests/interop/outages/slow_syncs.c", tmp_path)
        monkeypatch.setenv("LD_PRELOAD", str(library))
        monkeypatch.setenv("SLOW_SYNCS", str(tmp_path / "delay"))
        test = f"{__file__}::{request.node.originalname}"
        options = [f"--basetemp={tmp_path}/inner", test]
        subprocess.run([sys.executable, "-m", "pytest", *options], check=True, cwd=root)
        return
    nodes, delay = patient_nodes(lab), Path(os.environ["SLOW_SYNCS"])
    writing = synced_log(lab, nodes, monkeypatch)
    delay.write_bytes(bytes(HOUR_MS))
    try:
        writing.send(512, DATA[512:], sync=True)
        wait_for("the last node", lambda: files_of(lab, nodes[2]).data_bytes() == len(DATA))
        monkeypatch.setattr(waiting_writers, "INTERVAL_S", 0.01)
        with watching(nodes[0], checks=False):
            assert writing.ack()[0] == HEARTBEAT_SEQNO
        with watching(nodes[0]), pytest.raises(LinkError, match=r"reset by peer|closed"):
            next(ack for ack in iter(writing.ack, None) if ack[0] != HEARTBEAT_SEQNO)
        assert [node.store.find(lab.block().block_id).visible for node in nodes] == [700] * 3
    finally:
        delay.unlink()
