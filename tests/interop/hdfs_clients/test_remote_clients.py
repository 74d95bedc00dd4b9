"""Hadoop's client reaches a local cluster in another network namespace."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.interop.hadoop import FS_SHELL, Hadoop, write_conf
from tests.system.machines import Machines
from tests.system.remote_clients import (
    GATEWAY,
    PUBLISHED,
    container_and_client,
    output_on,
    publish_by_nat,
    publish_on_loopback,
    start_cluster,
)

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.usefixtures("network_namespaces")]


@pytest.fixture
def machines(tmp_path: Path, need_program: Callable[[str, str], str]) -> Iterator[Machines]:
    need_program("socat", "socat")
    need_program("nft", "nftables")
    with container_and_client(tmp_path) as made:
        yield made


def test_site_files_of_an_odd_directory_inside_and_through_nat(
    hadoop: Hadoop, machines: Machines, tmp_path: Path
) -> None:
    publish_by_nat(machines, PUBLISHED)
    directory = tmp_path / """a, b ${user.name} $x %2C #"é' &<"""
    start_cluster(machines, directory, GATEWAY)
    put = hadoop.command(directory / "remote-conf", FS_SHELL, "-put", "-", "/f")
    output_on(machines, "client", *put, stdin=b"content")
    cat = hadoop.command(directory / "remote-conf", FS_SHELL, "-cat", "/f", "webhdfs://hdfsd/f")
    assert output_on(machines, "client", *cat) == "contentcontent"
    cat = hadoop.command(directory / "conf", FS_SHELL, "-cat", "/f")
    assert output_on(machines, "container", *cat) == "content"


def test_a_plain_url_through_ports_that_are_published_on_localhost(
    hadoop: Hadoop, machines: Machines, tmp_path: Path
) -> None:
    start_cluster(machines, tmp_path / "cluster", "localhost")
    publish_on_loopback(machines, "container", PUBLISHED)
    url, empty = "hdfs://localhost:8020/f", write_conf(tmp_path / "empty", {}, {})
    put = hadoop.command(empty, FS_SHELL, "-put", "-", url)
    output_on(machines, None, *put, stdin=b"content")
    cat = hadoop.command(empty, FS_SHELL, "-cat", url, "webhdfs://localhost:9870/f")
    assert output_on(machines, None, *cat) == "contentcontent"
