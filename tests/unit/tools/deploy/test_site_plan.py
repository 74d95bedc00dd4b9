"""The hosts, files and commands of a planned cluster."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.tools.deploy.roles import roles_of, workers_in
from hdfsd.tools.deploy.site_plan import SitePlan, adapted_unit, commands_of, place, site_files


@pytest.mark.parametrize(
    ("hosts", "datanodes"),
    [("a b c", "a b c"), ("a b c d", "a b c d"), ("a,B, c,d e", "c d e")],
)
def test_namenodes_get_their_own_hosts_if_three_others_remain(hosts: str, datanodes: str) -> None:
    placement = place(hosts.split(" "))
    assert (placement.namenodes, placement.journalnodes) == (("a", "b"), ("a", "b", "c"))
    assert placement.datanodes == tuple(datanodes.split())


@pytest.mark.parametrize(
    ("hosts", "roles", "message"),
    [
        ("a,b", {}, "at least three"),
        ("a,b,A", {}, "a is named twice"),
        ("a,b,c:8020", {}, "without a port"),
        ("a,b,c;reboot", {}, "not a host name"),
        ("a,b,localhost", {}, "can't reach localhost"),
        ("a,b,c,d", {"journalnodes": ["a,b,c,d"]}, "an odd number"),
        ("a,b,c,d", {"datanodes": ["c"]}, "d would have no role"),
        ("", {"namenodes": ["a,b"], "journalnodes": ["a,b,c"]}, "no host is left"),
    ],
)
def test_unusable_hosts_are_refused(hosts: str, roles: dict[str, Any], message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        place([hosts], **roles)


@pytest.mark.parametrize(
    "value",
    [
        {"name": "a"},
        {"name": "x/y"},
        {"user": "hdfs\nExecStart=x"},
        {"storage": "/a,/b"},
        {"conf_dir": "etc"},
        {"program": "/opt/my %i/hdfsd"},
        {"settings": {"key": "\0"}},
    ],
)
def test_values_that_would_change_a_unit_or_a_uri_are_refused(value: dict[str, Any]) -> None:
    with pytest.raises(ConfigError):
        SitePlan(placement=place(["a,b,c"]), **value)


def test_the_files_give_each_host_the_roles_that_its_commands_start() -> None:
    placement = place(["a,b,c,d,e,f"], namenodes=["e,f,a"], datanodes=["a", "d"])
    plan = SitePlan(placement=placement, zookeeper="z:2181", settings={"my.key": "<a> & b"})
    files = site_files(plan)
    assert "zoo.cfg" not in files
    conf = Configuration.parse([(n, t.encode()) for n, t in files.items() if n.endswith(".xml")])
    assert (conf.get("my.key"), conf.get("dfs.replication")) == ("<a> & b", "2")
    commands = list(commands_of(plan, has_units=False))
    for host in placement.hosts:
        words = " ".join(" ".join(one.lines) for one in commands if host in one.hosts).split()
        started = tuple(word.removeprefix("hdfsd@") for word in words if "@" in word)
        assert started == roles_of(conf, workers_in(files["workers"]), host.__eq__)


def test_a_unit_is_adapted_in_one_pass() -> None:
    plan = SitePlan(
        placement=place(["a,b,c"]), user="dfs", conf_dir="/usr/bin/hdfsd.d", program="/etc/hdfsd/x"
    )
    unit = adapted_unit(plan, "User=hdfs /etc/hdfsd /usr/bin/hdfsd")
    assert unit == "User=dfs /usr/bin/hdfsd.d /etc/hdfsd/x"
