from __future__ import annotations

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.protocol.erasure.layout import BUILT_IN, Layout
from hdfsd.testing.minicluster.hardware import layout_named, racks_of, volume_types_of
from hdfsd.testing.minicluster.layout import ClusterOptions, ClusterPlan, plan, port_names
from hdfsd.testing.minicluster.site_files import own_site, site_files


def test_racks_by_number_or_by_name() -> None:
    assert racks_of("2", 3) == ["/rack1", "/rack2", "/rack1"]
    assert racks_of("/a, /a,/b/", 3) == ["/a", "/a", "/b"]
    assert racks_of("0", 3) == racks_of(None, 3) == []


def test_types_for_all_or_for_each() -> None:
    assert volume_types_of((), 2, 2) == [("DISK", "DISK")] * 2
    assert volume_types_of(("ssd,DISK",), 2, 1) == [("SSD", "DISK")] * 2
    assert volume_types_of(("SSD", "DISK,ARCHIVE"), 2, 1) == [("SSD",), ("DISK", "ARCHIVE")]


@pytest.mark.parametrize(
    ("options", "error"),
    [
        (ClusterOptions(racks="4"), "only 3 DataNodes"),
        (ClusterOptions(racks="-1"), "is not a rack"),
        (ClusterOptions(racks="/a,/b"), "a rack for each of 3 DataNodes"),
        (ClusterOptions(racks="/a,/b,/c/d"), "same number of levels"),
        (ClusterOptions(racks="2", overrides={"net.topology.script.file.name": "/x"}), "leave out"),
        (ClusterOptions(storage_types=("PROVIDED",)), "write any of DISK"),
        (ClusterOptions(storage_types=("SSD", "DISK")), "once for each of 3"),
        (ClusterOptions(storage_types=("SSD",), volumes=2), "asks for 2 types"),
    ],
)
def test_wrong_options(options: ClusterOptions, error: str) -> None:
    with pytest.raises(ConfigError, match=error):
        options.check()


@pytest.mark.parametrize(("directory", "start"), [("/c", "/c/"), ("/c${x}", "")])
def test_the_files_of_such_a_cluster(directory: str, start: str) -> None:
    options = ClusterOptions(datanodes=2, racks="2", storage_types=("SSD,DISK", "ARCHIVE"))
    made = plan(directory, options, range(1000, 1000 + len(port_names(options))))
    assert ClusterPlan.from_json(made.to_json(), directory) == made
    one, two = (daemon.ports["data"] for daemon in made.of_role("datanode"))
    table = dict(site_files(made))[f"{directory}/conf/topology.table"]
    assert table == f"127.0.0.1:{one} /rack1\n127.0.0.1:{two} /rack2\n"
    named = own_site(made, made.find("nn1"))["net.topology.table.file.name"]
    assert named == f"{start}conf/topology.table"
    data = f"{start and 'file://'}{start}data/dn1"
    volumes = own_site(made, made.find("dn1"))["dfs.datanode.data.dir"]
    assert volumes == f"[SSD]{data}/volume1,{data}/volume2"


def test_policies_by_name() -> None:
    assert [layout_named(layout.name) for layout in BUILT_IN.values()] == [*BUILT_IN.values()]
    assert layout_named(" rs-3-2-4K") == Layout("rs", 3, 2, 4096)
    assert layout_named("RS-10-4") == BUILT_IN[5]


@pytest.mark.parametrize(
    ("name", "cause"),
    [
        ("RS_6_3", "as in RS-6-3-1024k"),
        ("RS-6-3-0k", "may be 0"),
        ("RS-14-3", "at most 16 units"),
        ("XOR-2-2", "only one parity unit"),
    ],
)
def test_impossible_policies(name: str, cause: str) -> None:
    with pytest.raises(ConfigError, match=cause):
        layout_named(name)
