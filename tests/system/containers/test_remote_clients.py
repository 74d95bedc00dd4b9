"""Clients in another network namespace reach the DataNodes of a local cluster."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from hdfsd.io.site import current_user
from tests.support.real.commands import output_of, run_hdfsd
from tests.system.machines import Machines
from tests.system.remote_clients import (
    GATEWAY,
    PUBLISHED,
    container_and_client,
    curl_round_trip,
    native_round_trip,
    output_on,
    publish_by_nat,
    start_cluster,
)

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("network_namespaces")]


@pytest.fixture
def machines(tmp_path: Path, need_program: Callable[[str, str], str]) -> Iterator[Machines]:
    need_program("curl", "curl")
    need_program("nft", "nftables")
    with container_and_client(tmp_path) as made:
        yield made


def test_a_client_on_the_same_network_needs_only_a_url(machines: Machines, tmp_path: Path) -> None:
    host = machines.hosts["container"]
    start_cluster(machines, tmp_path / "cluster", host)
    native = native_round_trip(f"hdfs://{host}:8020", "/a")
    assert output_on(machines, "client", *native) == "native"
    curl = curl_round_trip(f"{host}:9870", "/b", current_user())
    assert output_on(machines, "client", *curl) == "curl"


def test_a_client_behind_nat_uses_the_advertised_name(machines: Machines, tmp_path: Path) -> None:
    publish_by_nat(machines, PUBLISHED)
    directory = tmp_path / "cluster"
    start_cluster(machines, directory, GATEWAY)

    def inside(*words: str) -> str:
        conf = ("--config", str(directory / "conf"))
        return output_of(run_hdfsd(*conf, *words, network=machines.network("container")))

    curl = curl_round_trip(f"{GATEWAY}:9870", "/b", current_user())
    assert output_on(machines, "client", *curl) == "curl"
    for origin, is_allowed in ((f"http://{GATEWAY}:9870", True), ("http://other.test", False)):
        asked = ("-H", f"Origin: {origin}", "-H", "Access-Control-Request-Method: PUT")
        url = f"http://{GATEWAY}:9864/webhdfs/v1/c?op=CREATE&namenoderpcaddress=hdfsd"
        headers = output_on(machines, "client", "curl", "-si", "-X", "OPTIONS", *asked, url)
        assert ("Access-Control-Allow-Origin" in headers) is is_allowed

    inside("haadmin", "-failover", "nn1", "nn2")
    native = native_round_trip("hdfs://hdfsd", "/a", directory / "remote-conf")
    assert output_on(machines, "client", *native) == "native"
    assert inside("dfs", "-cat", "/a", "/b") == "nativecurl"
    assert "Live_repl=2" in inside("fsck", "/a", "-files", "-blocks")
