"""Our client reads from the files of a real DataNode, and otherwise over TCP."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_reader import FileRanges, Span, read_file
from tests.support.fakes.domain_cluster import DATA, DomainCluster, domain_cluster
from tests.support.waiting import wait_for

MIB = 1 << 20


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[DomainCluster]:
    with domain_cluster(tmp_path) as made:
        yield made


def client_of(cluster: DomainCluster, **changes: Any) -> DataNodes:
    return cluster.client(domain_socket=replace(cluster.settings, **changes), read_rounds_max=1)


def block_file(cluster: DomainCluster) -> Path:
    return cluster.node.files(f"**/blk_{cluster.block.blockId}")[0]


def test_ranges_come_from_the_files(cluster: DomainCluster) -> None:
    client = client_of(cluster)
    file = FileRanges(cluster, print, client, "/f", cluster.file())
    ranges = [(0, len(DATA)), (1, 2), (511, 513), (700, MIB + 600), (MIB + 999, MIB + 5000)]
    for start, end in ranges:
        assert b"".join(file.read(cluster, client, start, end)) == DATA[start:end]
    assert (cluster.count("BlocksGetLocalPathInfo"), cluster.count("BlocksRead")) == (5, 0)


def test_a_corrupt_replica_is_reported_unless_checksums_are_off(cluster: DomainCluster) -> None:
    damaged = DATA[: MIB + 5] + b"damage" + DATA[MIB + 11 :]
    block_file(cluster).write_bytes(damaged)
    assert cluster.read(client_of(cluster, skips_checksums=True)) == damaged
    unverified = read_file(cluster, print, client_of(cluster), "/f", cluster.file(), Span(0, False))
    assert b"".join(unverified) == damaged
    calls: list[Any] = []
    pieces = read_file(
        lambda *call: calls.append(call), print, client_of(cluster), "/f", cluster.file()
    )
    assert next(pieces) == DATA[:MIB]
    with pytest.raises(IOFault, match="Checksum error"):
        next(pieces)
    assert [method for method, _ in calls] == ["reportBadBlocks"]


def test_a_shortened_file_is_never_taken_for_the_end(cluster: DomainCluster) -> None:
    client = client_of(cluster, skips_checksums=True)
    pieces = read_file(cluster, print, client, "/f", cluster.file())
    assert next(pieces) == DATA[:MIB]
    os.truncate(block_file(cluster), MIB + 512)
    with pytest.raises(IOFault, match="Could not obtain block"):
        next(pieces)


def test_an_expired_token_is_renewed(cluster: DomainCluster) -> None:
    cluster.expired_tokens = 1
    assert cluster.read(client_of(cluster)) == DATA
    assert (cluster.count("BlocksGetLocalPathInfo"), cluster.count("BlocksRead")) == (1, 0)


@pytest.mark.parametrize(("disable_ms", "opened"), [(600_000, 0), (0, 1)])
def test_a_failed_socket_is_avoided_for_a_while(
    cluster: DomainCluster, disable_ms: int, opened: int
) -> None:
    client = client_of(cluster, disable_ms=disable_ms)
    os.rename(cluster.path, f"{cluster.path}.away")
    assert cluster.read(client) == DATA
    os.rename(f"{cluster.path}.away", cluster.path)
    assert cluster.read(client) == DATA
    assert cluster.count("BlocksGetLocalPathInfo") == opened
    wait_for("the reads over TCP", lambda: cluster.count("BlocksRead") == 2 - opened)


def test_a_socket_in_an_unprotected_directory_is_not_used(cluster: DomainCluster) -> None:
    Path(cluster.path).parent.chmod(0o1777)
    assert cluster.read(client_of(cluster)) == DATA
    assert cluster.count("BlocksGetLocalPathInfo") == 0
