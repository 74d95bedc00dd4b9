"""Commands use paths exactly as typed, whatever characters their names contain."""

from __future__ import annotations

import contextlib
import http.client
import itertools
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import pytest
from hypothesis import given

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.system.path_names import OurShell, check_name, names, typed

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster("--journalnodes", "1", "--datanodes", "1")


@pytest.fixture(scope="module")
def ours(cluster: MiniCluster) -> Iterator[OurShell]:
    with contextlib.closing(OurShell(cluster.conf_dir)) as shell:
        yield shell


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    found = tmp_path_factory.mktemp("local") / "a#b%41 ?.csv"
    found.write_text("x\n")
    return found


def test_a_hash_or_question_mark_ends_no_path(ours: OurShell, source: Path) -> None:
    ours.make("", ["data", "data#old", "logs", "logs?1"])
    ours("-rm", "-r", f"{ours.uri}/data#old", f"{ours.uri}/logs?1")
    ours("-put", str(source), f"{ours.uri}/part#1.csv")
    ours("-put", str(source), "/")
    assert ours.names("/") == {"data", "logs", "part#1.csv", source.name}


@pytest.mark.soak
def test_any_name(ours: OurShell, source: Path) -> None:
    numbers = itertools.count()

    @given(names)
    def check(name: str) -> None:
        check_name(name, f"/any/{next(numbers)}", ours, [ours], source)

    check()


def test_webhdfs_and_snapshots(ours: OurShell, cluster: MiniCluster) -> None:
    name = "s#1?x%41;y +"
    ours.make("", [name, "s"])
    active = cluster.wait_for_active()
    connection = http.client.HTTPConnection(active["http"], timeout=60)
    with contextlib.closing(connection):
        connection.request("PUT", f"/webhdfs/v1/{quote(name)}?op=ALLOWSNAPSHOT&user.name=root")
        assert connection.getresponse().status == 200
    ours("-createSnapshot", typed(f"{ours.uri}/{name}"), "one")
    listed = cluster.hdfsd("lsSnapshot", f"{ours.uri}/{name}").stdout.decode()
    assert listed.endswith(f" /{name}/.snapshot/one\n")
    directories = cluster.hdfsd("lsSnapshottableDir").stdout.decode().splitlines()
    assert [line.partition(" /")[2] for line in directories] == [name]
