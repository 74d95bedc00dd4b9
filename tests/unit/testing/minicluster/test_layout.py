"""Which daemons a cluster has, and on which ports."""

from __future__ import annotations

import json

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.testing.minicluster.layout import (
    ClusterOptions,
    ClusterPlan,
    plan,
    port_names,
    standard_ports,
)

DIRECTORY = "/c"


def made(options: ClusterOptions | None = None) -> ClusterPlan:
    options = options or ClusterOptions()
    return plan(DIRECTORY, options, range(20_000, 20_000 + len(port_names(options))))


def test_the_usual_cluster() -> None:
    cluster = made()
    assert [daemon.id for daemon in cluster.daemons] == [
        *("jn1", "jn2", "jn3"),
        *("nn1", "zkfc1", "nn2", "zkfc2"),
        *("dn1", "dn2", "dn3"),
    ]
    ports = [
        port
        for daemon in cluster.daemons
        for name, port in daemon.ports.items()
        if (daemon.role, name) != ("zkfc", "http")
    ]
    # Scripts know these addresses from their --port-base. What came later has the last numbers.
    assert ports == list(range(20_000, 20_021))
    assert [cluster.find(name).ports["http"] for name in ("zkfc1", "zkfc2")] == [20_021, 20_022]
    assert cluster.replication == 3


WRONG = [
    (ClusterOptions(namenodes=1), "2 or more"),
    (ClusterOptions(journalnodes=2), "an odd number"),
    (ClusterOptions(journalnodes=0), "an odd number"),
    (ClusterOptions(datanodes=0), "at least 1"),
    (ClusterOptions(volumes=0), "at least 1"),
]


@pytest.mark.parametrize(("options", "cause"), WRONG)
def test_clusters_that_could_not_work(options: ClusterOptions, cause: str) -> None:
    with pytest.raises(ConfigError, match=cause):
        made(options)


def test_ports_must_suffice() -> None:
    with pytest.raises(ConfigError, match="needs 23 ports"):
        plan(DIRECTORY, ClusterOptions(), range(20))
    with pytest.raises(ConfigError, match="between 1 and 65535"):
        plan(DIRECTORY, ClusterOptions(), range(65_530, 65_553))


@pytest.mark.parametrize(
    "options",
    [
        ClusterOptions(),
        ClusterOptions(namenodes=3, journalnodes=5, datanodes=1, zookeeper="z:2181"),
        ClusterOptions(volumes=2),
        ClusterOptions(overrides={"a.b": "<&>", "dfs.replication": "2"}),
    ],
)
def test_the_plan_survives_its_file(options: ClusterOptions) -> None:
    cluster = made(options)
    assert ClusterPlan.from_json(json.loads(json.dumps(cluster.to_json())), DIRECTORY) == cluster


def test_a_file_of_another_version_is_refused() -> None:
    with pytest.raises(ConfigError, match="format 99"):
        ClusterPlan.from_json(made().to_json() | {"format": 99}, DIRECTORY)


def test_daemons_by_name() -> None:
    cluster = made()
    assert cluster.find("zkfc2").address("rpc") == Address("127.0.0.1", 20_011)
    assert cluster.find("zkfc2").address("data") is None
    with pytest.raises(ConfigError, match="no daemon 'nn9': there are jn1"):
        cluster.find("nn9")


def test_standard_ports_that_would_overlap() -> None:
    with pytest.raises(ConfigError, match="overlap"):
        standard_ports(ClusterOptions(namenodes=50))


def test_the_kdc_gets_the_last_port_and_survives_the_file() -> None:
    plain, secure = made(), made(ClusterOptions(secure=True, protection="integrity,privacy"))
    assert secure.daemons[:-1] == plain.daemons
    assert secure.find("kdc").last_port == 20_000 + len(port_names(plain.options))
    assert ClusterPlan.from_json(secure.to_json(), DIRECTORY) == secure
    assert standard_ports(secure.options)[-1] == 1088


def test_protection_levels_are_checked() -> None:
    with pytest.raises(ConfigError, match="--protection needs --secure"):
        made(ClusterOptions(protection="privacy"))
    with pytest.raises(ConfigError, match="--protection auth: write authentication"):
        made(ClusterOptions(secure=True, protection="auth"))
