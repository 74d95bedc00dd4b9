from __future__ import annotations

import pytest

from hdfsd.base.errors import InvalidTopology
from hdfsd.namenode.blocks.topology import racks as module
from hdfsd.namenode.blocks.topology.racks import DEFAULT_RACK, Racks, levels_apart, rack_of


def test_slashes_are_normalized() -> None:
    assert rack_of("//dc1//r1/") == "/dc1/r1"


@pytest.mark.parametrize("text", ["r1", "/", "", "/r\x001", "/" + "r" * 300])
def test_other_texts_are_no_racks(text: str) -> None:
    with pytest.raises(ValueError, match="rack"):
        rack_of(text)


@pytest.mark.parametrize(
    ("other", "levels"), [("/a/r1", 0), ("/a/r2", 1), ("/b/r1", 2), (DEFAULT_RACK, 2)]
)
def test_levels_to_the_common_switch(other: str, levels: int) -> None:
    assert levels_apart("/a/r1", other) == levels


def test_an_entry_with_the_port_comes_before_the_address_and_the_name() -> None:
    racks = Racks({"h:1": "/port", "10.0.0.1": "/ip", "h": "/name"})
    assert racks.of_datanode("10.0.0.1", "H", 1) == "/port"
    assert racks.of_datanode("10.0.0.1", "H", 2) == "/ip"
    assert racks.of_datanode("10.0.0.2", "H", 2) == "/name"
    assert racks.of_datanode("10.0.0.2", "g", 2) is None


def test_a_rack_of_another_depth_is_not_cached() -> None:
    racks = Racks({"10.0.0.1": "/dc/r1"})
    with pytest.raises(InvalidTopology, match=r"Failed to add /r2/10.0.0.2: .* such as /dc/r1"):
        racks.add_datanode("10.0.0.2", "/r2")
    assert not racks.knows("10.0.0.2")


def test_the_oldest_client_is_forgotten(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "CLIENTS_MAX", 2)
    racks = Racks()
    for ip in "abc":
        racks.add_client(ip, "/r1")
    assert [racks.of_host(ip) for ip in "abc"] == [DEFAULT_RACK, "/r1", "/r1"]
