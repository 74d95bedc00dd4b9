"""The options and ports of a cluster from one start to the next."""

from __future__ import annotations

import itertools
import random
import socket
from contextlib import closing
from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.testing.minicluster import planning
from hdfsd.testing.minicluster.planning import record_for
from hdfsd.testing.minicluster.processes import free_ports
from hdfsd.testing.minicluster.record import ClusterRecord
from hdfsd.testing.minicluster.reservations import PortReservations
from tests.support.real.ports import cluster_ports


def planned(directory: Path, port_base: int | None = None, **requested: object) -> ClusterRecord:
    with closing(PortReservations()) as held:
        record = record_for(str(directory), requested, port_base, held)
    record.save()
    return record


def test_clusters_that_draw_the_same_ports_get_different_ones(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    base = cluster_ports()[0]
    draws = itertools.chain([base, base, base + 9, base + 10], itertools.repeat(base))
    monkeypatch.setattr(random, "randrange", lambda *_: next(draws))
    with closing(PortReservations()) as first, closing(PortReservations()) as second:
        assert free_ports(10, first)[0] == base
        assert free_ports(10, second)[0] == base + 10
        first.close()
        assert free_ports(10)[0] == base


def test_a_cluster_whose_ports_were_taken_while_it_was_stopped(tmp_path: Path) -> None:
    port = planned(tmp_path, cluster_ports()[0]).plan.find("nn1").ports["rpc"]
    with closing(PortReservations()) as other, closing(PortReservations()) as held:
        assert other.reserve(port)
        with pytest.raises(ConfigError, match=rf"ports in use: {port} \(nn1 rpc\): "):
            planned(tmp_path)
        moved = record_for(str(tmp_path), {}, None, held, may_move=True)
        assert moved.readdressed
        assert port != moved.plan.find("nn1").ports["rpc"] in held


def test_more_ports_than_exist(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="no 15014 free ports"):
        planned(tmp_path, datanodes=5000)


def test_the_election_is_formatted_again_only_for_new_addresses(tmp_path: Path) -> None:
    first = planned(tmp_path, cluster_ports()[0])
    assert planned(tmp_path) == first
    assert planned(tmp_path, cluster_ports()[0]).readdressed
    assert planned(tmp_path).readdressed  # No launcher has done it yet.


def test_addresses_are_kept_until_they_are_given_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(planning, "_ports", lambda *_: list(range(1, 24)))
    monkeypatch.setattr(socket, "gethostname", lambda: "localhost")
    assert planned(tmp_path, bind="0.0.0.0").plan.options.advertise == "localhost"
    changed = planned(tmp_path, advertise="127.0.0.1", standard_ports=True).plan.options
    assert (changed.bind, changed.advertise) == ("0.0.0.0", "127.0.0.1")
    assert planned(tmp_path).plan.options == changed
    private = planned(tmp_path, 20_000, bind="127.0.0.1").plan.options
    assert (private.advertise, private.standard_ports) == (None, False)


def test_an_address_of_another_machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(planning, "is_local_host", lambda host: False)
    with pytest.raises(ConfigError, match="this machine has no such address"):
        planned(tmp_path, bind="192.0.2.1")


def test_a_policy_decides_the_default_number_of_datanodes(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="at least 10 DataNodes, and 14 for all of its parity"):
        planned(tmp_path, erasure_coding="RS-10-4-1024k", datanodes=9)
    assert planned(tmp_path, erasure_coding="RS-3-2-1024k").plan.options.datanodes == 5
    assert planned(tmp_path).plan.options.erasure_coding is None
    assert planned(tmp_path, erasure_coding="XOR-2-1-1024k").plan.options.datanodes == 5
    with pytest.raises(ConfigError, match=r"at least 6 DataNodes, .*: the cluster has 5"):
        planned(tmp_path, erasure_coding="RS-6-3-1024k")
