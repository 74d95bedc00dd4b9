"""The file system among its caller's threads, signal handlers, callbacks and greenlets."""

from __future__ import annotations

import errno
import io
import operator
import random
import signal
import subprocess
import sys
import tarfile
import threading
import uuid
import weakref
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from fsspec import Callback

from hdfsd.fsspec import HdfsdFileSystem
from hdfsd.protocol.transfer.stream import Stream
from hdfsd.testing import Cluster
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

MIB = 1 << 20
DATA = random.Random(1).randbytes(5 * MIB)


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster(datanodes=2, journalnodes=1) as started:
        started.fs.pipe_file("/data", DATA, block_size=2 * MIB)
        yield started


@pytest.fixture
def fs(cluster: Cluster) -> Iterator[HdfsdFileSystem]:
    settings = {"dfs.client.max.block.acquire.failures": 1, "dfs.replication": 2}
    with HdfsdFileSystem(
        conf_dir=cluster.conf_dir, settings=settings, skip_instance_cache=True
    ) as made:
        yield made


@pytest.fixture
def top(fs: HdfsdFileSystem) -> str:
    fs.mkdir(path := f"/{uuid.uuid4().hex}")
    return path


def run(cluster: Cluster, *arguments: object) -> str:
    command = [sys.executable, "-P", *map(str, arguments)]
    done = subprocess.run(command, env=cluster.env, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


@pytest.mark.parametrize(("span", "count"), [(50_000, 5000), (len(DATA), 60)])
def test_threads_seek_and_read_one_file_without_a_lock(
    fs: HdfsdFileSystem, span: int, count: int
) -> None:
    def wrong_reads(seed: int) -> int:
        dice, wrong = random.Random(seed), 0
        for _ in range(count):
            start, size = dice.randrange(span), dice.randrange(span >> dice.randrange(2, 12))
            # Like DuckDB, `map` makes both calls with no line of Python between them.
            _, data = map(operator.call, (file.seek, file.read), (start, size))
            wrong += data != DATA[start : start + size]
        return wrong

    interval_s = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    try:
        with fs.open("/data") as file, ThreadPoolExecutor(8) as pool:
            file.read(1)
            assert sum(pool.map(wrong_reads, range(8))) == 0
    finally:
        sys.setswitchinterval(interval_s)


def test_a_dropped_reader_frees_its_buffer_at_once(fs: HdfsdFileSystem) -> None:
    file = fs.open("/data")
    read, cache = file.read, weakref.ref(file.cache)
    del file
    assert read(9) == DATA[:9]
    del read
    assert cache() is None


def test_the_listing_of_a_tar_counts_as_reading_in_order(
    fs: HdfsdFileSystem, top: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hdfsd.client.fs.paused_reads.PAUSE_S_MAX", 600)
    with fs.open(f"{top}/a.tar", "wb") as file, tarfile.open(fileobj=file, mode="w") as tar:
        for number in range(800):
            (member := tarfile.TarInfo(str(number))).size = 30_000
            tar.addfile(member, io.BytesIO(DATA))
    hdfs = fs._clusters.files
    with (
        patch.object(hdfs, "read_range", wraps=hdfs.read_range) as requests,
        fs.open(f"{top}/a.tar") as file,
        tarfile.open(fileobj=file) as tar,
    ):
        assert tar.getnames() == list(map(str, range(800)))
    assert requests.call_count <= 5


def test_an_idle_instance_closes_its_connections_to_datanodes(fs: HdfsdFileSystem) -> None:
    streams, connect = [], Stream.connect

    def noted(*arguments: Any, **options: Any) -> Stream:
        streams.append(stream := connect(*arguments, **options))
        return stream

    with patch.object(Stream, "connect", noted), fs.open("/data") as file:
        assert b"".join(file.read(MIB // 4) for _ in range(5)) == DATA[: 5 * MIB // 4]
        assert fs.cat_ranges(["/data"] * 8, 0, 9) == [DATA[:9]] * 8
        assert streams
        wait_for("closed connections", lambda: all(one.fileno() < 0 for one in streams))
        assert file.read() == DATA[5 * MIB // 4 :]


def test_a_failed_read_costs_a_later_file_no_replica(
    fs: HdfsdFileSystem, cluster: Cluster, top: str
) -> None:
    def replicas() -> set[Path]:
        folders = (Path(folder) for node in cluster.datanodes for folder in node.dirs)
        return {path for folder in folders for path in folder.rglob("blk_*.meta")}

    before = replicas()
    fs.pipe_file(f"{top}/old", b"old", replication=1)
    with fs.open(f"{top}/old") as file:
        fs.pipe_file(f"{top}/old", b"")
        wait_for("the deletion", lambda: replicas() <= before)
        with pytest.raises(OSError, match="Could not obtain block"):
            file.read()
    with fs.open(f"{top}/log", "wb") as log:
        log.write(b"payment")
        log.fsync()
        assert len(replicas() - before) == 2


@pytest.mark.parametrize("paths", ["/data", ["/data", "/missing"]], ids=["one", "many"])
def test_a_signal_handler_makes_calls_and_its_error_ends_a_read(
    fs: HdfsdFileSystem, top: str, paths: Any
) -> None:
    def save(*_: object) -> None:
        fs.pipe_file(f"{top}/saved", fs.cat_file("/data", 0, 5))
        raise TimeoutError("the program's own limit")

    def interrupting(*arguments: Any) -> int:
        patched.stop()
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        handled.wait(60)
        raise ConnectionResetError

    former, handled = signal.signal(signal.SIGUSR1, save), threading.Event()
    (patched := patch("socket.socket.recv_into", interrupting)).start()
    try:
        with pytest.raises(TimeoutError, match="own limit"):
            fs.cat(paths, on_error="return")
    finally:
        handled.set()
        signal.signal(signal.SIGUSR1, former)
        wait_for("the helpers", lambda: "hdfsd files" not in str(threading.enumerate()))
    assert fs.cat_file(f"{top}/saved") == DATA[:5]


class Progress(Callback):
    """A callback that notes the threads that call it and its children."""

    def __init__(self, threads: set[int]) -> None:
        super().__init__()
        self.threads, self.children = threads, []

    def call(self, *_: object) -> None:
        self.threads.add(threading.get_ident())

    def wrap(self, iterable: Any) -> Any:
        return super().wrap(pair for pair in iterable if not pair[0].endswith("skipped"))

    def branched(self, *_: object) -> Progress:
        self.children.append(Progress(self.threads))
        return self.children[-1]


def test_overlapping_copies_fit_a_quota_and_report_in_the_callers_thread(
    fs: HdfsdFileSystem, cluster: Cluster, top: str, tmp_path: Path
) -> None:
    files = {str(number): DATA[number : number + 1000] for number in range(12)}
    for name, data in {**files, "skipped": b""}.items():
        (tmp_path / name).write_bytes(data)
    run(cluster, "-m", "hdfsd", "dfsadmin", "-setSpaceQuota", "3m", top)
    up, down = Progress(set()), Progress(set())
    fs.put(f"{tmp_path}/*", top, callback=up, batch_size=8, block_size=MIB)
    fs.get(f"{top}/*", f"{tmp_path}/back/", callback=down, batch_size=8)
    assert {path.name: path.read_bytes() for path in (tmp_path / "back").iterdir()} == files
    for progress in (up, down):
        assert progress.threads == {threading.get_ident()}
        assert [(one.size, one.value) for one in progress.children] == 12 * [(1000, 1000)]
    with pytest.raises(OSError) as raised:
        fs.pipe({f"{top}/a": b"a", f"{top}/b": b"b"}, batch_size=2, block_size=2 * MIB)
    assert raised.value.errno == errno.EDQUOT


def test_a_command_accepts_the_default_port_after_a_nameservice(cluster: Cluster, top: str) -> None:
    run(cluster, "-m", "hdfsd", "dfs", "-mv", f"{cluster.url}:8020{top}", f"{top}-moved")
    assert cluster.fs.isdir(f"{top}-moved")


def test_greenlets_have_instances_of_their_own_and_leave_a_frozen_datanode(
    cluster: Cluster, top: str
) -> None:
    pids = [node.pid for node in cluster.datanodes]
    assert run(cluster, Path(__file__).with_name("greenlets.py"), top, *pids) == "served\n"
