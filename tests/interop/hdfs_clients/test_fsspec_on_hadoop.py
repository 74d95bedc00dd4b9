"""The kept connections of fsspec, and all replacements, work with Hadoop's daemons."""

from __future__ import annotations

import random
from pathlib import Path
from unittest.mock import patch

import pytest

from hdfsd.fsspec import HdfsdFileSystem
from hdfsd.protocol.transfer.stream import Stream
from tests.interop.clusters import running_server
from tests.interop.hadoop import HADOOP, Hadoop
from tests.support.real.replacing import TEAM, Site, through_fsspec, through_shell

pytestmark = pytest.mark.interop


def test_reads_and_listings(hadoop: Hadoop) -> None:
    data = random.Random(1).randbytes(5_000_000)
    files = {f"/d/{number:02}": data[: 999 * number] for number in range(12)}
    with running_server(hadoop, HADOOP) as cluster, HdfsdFileSystem(conf_dir=cluster.conf) as fs:
        fs.pipe(files | {"/large": data}, block_size=2 << 20)
        assert fs.cat("/d/*") == files
        assert [fs.info(name) for name in files] == fs.ls("/d")
        with (
            patch.object(Stream, "connect", wraps=Stream.connect) as connect,
            fs.open("/large") as file,
        ):
            assert b"".join(iter(lambda: file.read(50_000), b"")) == data
            for at in range(7, len(data), 300_001):
                file.seek(at)
                assert file.read(1000) == data[at : at + 1000]
        assert connect.call_count <= 4


@pytest.mark.soak
def test_replacements(hadoop: Hadoop, tmp_path: Path) -> None:
    with (
        running_server(hadoop, HADOOP, TEAM) as cluster,
        HdfsdFileSystem(conf_dir=cluster.conf) as fs,
    ):
        site, places = Site(cluster.conf, tmp_path, fs), (cluster.conf, tmp_path)
        writers = {call: through_fsspec(*places, call) for call in ("put", "transaction", "open")}
        writers["shell"] = through_shell(*places, "")
        writers["web"] = through_shell(*places, f"webhdfs://{cluster.at('nn', 'http')}")
        for name, write in writers.items():
            site.check_access_stays(write, f"/access/{name}")
            if name != "open":
                site.check_refusals_change_nothing(write, f"/quota/{name}")
